package oci

import (
	"archive/tar"
	"bytes"
	"debug/buildinfo"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"runtime/debug"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

const (
	kesitaModule = "github.com/kesita/platform"
	passwords    = "/etc/passwd"
)

// file is what is remembered of an entry in an image.
type file struct {
	*tar.Header
	// text is the content of a script, or of /etc/passwd.
	text string
	// loader is the dynamic linker that a program needs.
	loader string
	// build is set for a Go program.
	build *debug.BuildInfo
	// hasKesita and hasCommands say whether a program links the library and the operator's commands.
	hasKesita, hasCommands bool
}

// files are the entries of an image by their absolute paths. They are never written to the disk.
type files map[string]file

func readFiles(image v1.Image) (files, error) {
	flattened := mutate.Extract(image)
	defer func() { _ = flattened.Close() }() // it is only read
	all := files{}
	for archive := tar.NewReader(flattened); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			// An error of a layer arrives only after the end of the archive.
			if _, err = io.Copy(io.Discard, flattened); err == nil {
				return all, nil
			}
		}
		if err == nil {
			header.Name = path.Clean("/" + header.Name)
			if _, hidden := all[header.Name]; !hidden { // the top layer comes first
				all[header.Name], err = readFile(header, archive)
			}
		}
		if err != nil {
			return nil, fmt.Errorf("read its files: %w", err)
		}
	}
}

func readFile(header *tar.Header, from io.Reader) (file, error) {
	const largestProgram, largestText = 1 << 30, 1 << 20
	f := file{Header: header}
	if header.Typeflag != tar.TypeReg || header.Size > largestProgram || header.Mode&0o111 == 0 && header.Name != passwords {
		return f, nil
	}
	content := make([]byte, header.Size)
	if _, err := io.ReadFull(from, content); err != nil {
		return f, err
	}
	if header.Name == passwords || bytes.HasPrefix(content, []byte("#!")) {
		f.text = string(content[:min(len(content), largestText)])
	} else if program, err := elf.NewFile(bytes.NewReader(content)); err == nil {
		for _, segment := range program.Progs {
			if segment.Type == elf.PT_INTERP {
				loader, _ := io.ReadAll(segment.Open()) // from memory
				f.loader = strings.TrimRight(string(loader), "\x00")
			}
		}
		f.build, _ = buildinfo.Read(bytes.NewReader(content)) // other programs have none
		// The names of functions are also in a stripped program, and in one from Bazel, which lists no modules.
		f.hasKesita = bytes.Contains(content, []byte(kesitaModule+"/coordination"))
		f.hasCommands = bytes.Contains(content, []byte(kesitaModule+"/worker/operator."))
	}
	return f, nil
}

// resolve returns the entry at an absolute path, and follows the links on the way.
func (all files) resolve(name string) (file, bool) {
	const mostLinks = 40 // as in Linux
	at, rest := "/", strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(at, rest[0])
		rest = rest[1:]
		entry, found := all[next]
		if !found || entry.Linkname == "" { // an archive need not list its folders
			at = next
			continue
		}
		if links++; links > mostLinks {
			return file{}, false
		}
		if entry.Typeflag == tar.TypeLink || path.IsAbs(entry.Linkname) {
			at = "/"
		}
		rest = append(strings.Split(entry.Linkname, "/"), rest...)
	}
	entry, found := all[at]
	return entry, found
}

// programs returns the paths of the programs that link Kesita.
func (all files) programs() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return !all[name].hasKesita })
}
