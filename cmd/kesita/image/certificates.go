package image

import (
	"debug/buildinfo"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// addRootCertificates gives Mozilla's root certificates to the image whose files are in the folder root, unless its recipe has added
// a list or its program has one built in.
//
// Package coordination cannot build them into every program instead: Go panics if two packages set fallback roots, and an application
// may set its own.
func addRootCertificates(root string) error {
	file := filepath.Join(root, "etc", "ssl", "certs", "ca-certificates.crt")
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if hasBuiltInRoots(filepath.Join(root, "service")) {
		return nil
	}
	var list []byte
	for certificate := range bundle.Roots() {
		if certificate.Constraint == nil { // a file cannot express that an authority is trusted only in part
			list = append(list, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate})...)
		}
	}
	// The modes are set explicitly, because the digest must not depend on this machine's umask.
	err := os.MkdirAll(filepath.Dir(file), 0o755)
	for folder := filepath.Dir(file); folder != root; folder = filepath.Dir(folder) {
		err = errors.Join(err, os.Chmod(folder, 0o755))
	}
	return errors.Join(err, os.WriteFile(file, list, 0o644), os.Chmod(file, 0o644))
}

func hasBuiltInRoots(program string) bool {
	info, err := buildinfo.ReadFile(program)
	return err == nil && slices.ContainsFunc(info.Deps, func(m *debug.Module) bool { return m.Path == "golang.org/x/crypto/x509roots/fallback" })
}
