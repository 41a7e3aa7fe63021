package deploy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/worker/operator"
)

// This file reads and writes the files of a Terraform root.

// releasedImage is an image in a release.File. How it starts is kept beside its digest, so that a rollback restores both.
type releasedImage struct {
	Digest string `json:"digest"`
	oci.Start
}

// releasedImages are those of a root, by their names.
type releasedImages map[string]releasedImage

type releaseFile struct {
	Release struct {
		Images releasedImages `json:"images"`
	} `json:"release"`
}

// readImages returns none if the root has no release.File.
func readImages(root string) (releasedImages, error) {
	var file releaseFile
	if err := readJSON(filepath.Join(root, release.File), &file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if file.Release.Images == nil {
		return releasedImages{}, nil
	}
	return file.Release.Images, nil
}

func (r releasedImages) digests() release.Digests {
	digests := release.Digests{}
	for name, one := range r {
		digests[name] = one.Digest
	}
	return digests
}

// staged says whether release stage has written one of the images.
func (r releasedImages) staged() bool {
	for _, one := range r {
		if one.Command != nil {
			return true
		}
	}
	return false
}

var keepsCommand = regexp.MustCompile(`\b(command|any)\b`)

// write refuses a root whose variable has room only for digests, because Terraform would silently drop the rest.
func (r releasedImages) write(root string) error {
	for _, declared := range expressions(root, "variable", "release", "type") {
		if r.staged() && !keepsCommand.MatchString(declared) {
			return fmt.Errorf(`the variable "release" of %s cannot hold the image's command; write type = any there, which leaves the check to the module`, root)
		}
	}
	var file releaseFile
	file.Release.Images = r
	return writeJSON(filepath.Join(root, release.File), file)
}

// expressions returns the source text of an attribute in a root's blocks of a kind. An empty label stands for all.
func expressions(root, kind, label, attribute string) (found []string) {
	names, _ := fs.Glob(os.DirFS(root), "*.tf")
	for _, name := range names {
		text, _ := os.ReadFile(filepath.Join(root, name)) // Terraform reports what is wrong with its files
		file, _ := hclsyntax.ParseConfig(text, name, hcl.InitialPos)
		body, _ := file.Body.(*hclsyntax.Body)
		for _, block := range body.Blocks {
			if block.Type != kind || label != "" && strings.Join(block.Labels, ".") != label || block.Body == nil {
				continue
			}
			if value := block.Body.Attributes[attribute]; value != nil {
				found = append(found, string(value.Expr.Range().SliceBytes(text)))
			}
		}
	}
	return found
}

// signedEvidence returns what a root's evidence says, or nothing. It checks no signature, so it may only cause warnings and refusals.
func signedEvidence(root string) (evidence release.Evidence) {
	var envelope struct {
		Payload []byte `json:"payload"`
	}
	if readJSON(filepath.Join(root, release.EvidenceFile), &envelope) != nil || json.Unmarshal(envelope.Payload, &evidence) != nil {
		return release.Evidence{}
	}
	return evidence
}

// warnIfUnverified is for a command that writes images straight into production's root.
func warnIfUnverified(s *operator.Session, root string, digests release.Digests) {
	for name, tested := range signedEvidence(root).Digests {
		if digests[name] != tested {
			step(s, "warning: %s now names an image without evidence. terraform apply deploys it, and promote refuses every plan "+
				"until you promote a verified release (docs/kubernetes.md#an-urgent-fix)", root)
			return
		}
	}
}

func readJSON(file string, value any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), value); err != nil {
		return fmt.Errorf("read %s: %w", file, err)
	}
	return nil
}

func writeJSON(file string, value any) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

// backUp returns a function that gives files of a folder their present content again, and removes those that do not exist now.
func backUp(folder string, names ...string) (restore func() error, err error) {
	contents := map[string][]byte{}
	for _, name := range names {
		file := filepath.Join(folder, name)
		if contents[file], err = os.ReadFile(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return func() (err error) {
		for file, content := range contents {
			if content == nil {
				err = errors.Join(err, removeIfPresent(file))
			} else {
				err = errors.Join(err, os.WriteFile(file, content, 0o644))
			}
		}
		return err
	}, nil
}

func removeIfPresent(file string) error {
	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// requireRoot refuses a folder that is not a Terraform root. flag is the flag that names it.
func requireRoot(flag, folder string) error {
	files, _ := os.ReadDir(folder) // a folder that cannot be read has no files
	for _, file := range files {
		for _, pattern := range []string{"*.tf", "*.tf.json"} {
			if matches, _ := filepath.Match(pattern, file.Name()); matches {
				return nil
			}
		}
	}
	return operator.Refused(fmt.Errorf("%s has no Terraform files; name the root with %s, or create it with kesita init", folder, flag))
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
