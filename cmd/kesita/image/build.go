// Package image makes the container images of a Go module's programs for kesita release build, and applications do not need it. It
// follows the module's Dockerfile, or a default one, without a container engine: the same source tree, version and Go release give the
// same digest on every machine. An image holds one static program, which is its first process, and an empty /tmp. A program that
// links worker/app or worker/operator has root certificates and time zones built in. Any other gets a file of root certificates.
package image

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// Options say what Build makes.
type Options struct {
	Source Source
	// Platform is linux/amd64, which Azure Container Apps needs, or linux/arm64.
	Platform string
	// Programs are names of programs of the source tree; none means all. A main package in cmd/NAME is the program NAME, and one
	// in the root has the last element of the module's path as its name.
	Programs []string
	// Folder takes the archives. It is made if it is not there.
	Folder string
	// IgnoreDockerfile builds with the default recipe, although the source tree has a Dockerfile.
	IgnoreDockerfile bool
}

// Built is one image. Its archive, for docker load and for Push, is the file NAME.tar in the folder of the build.
type Built struct {
	// Digest is what a registry will call it.
	Digest string `json:"digest"`
	// Reference is what an engine calls it after docker load.
	Reference string `json:"reference"`
}

// Build makes images. The result has them by the name of their program. It returns an error that matches ErrNoProgram, before it
// compiles anything, if the source tree lacks a program that was asked for, or has none.
func Build(ctx context.Context, o Options) (map[string]Built, error) {
	recipe, err := o.readRecipe()
	if err != nil {
		return nil, err
	}
	packages, err := choosePrograms(o.Source.Folder, o.Programs)
	if err != nil {
		return nil, err
	}
	roots, err := os.MkdirTemp("", "kesita-image-")
	if err != nil {
		return nil, fmt.Errorf("make temporary folder: %w", err)
	}
	defer func() { _ = os.RemoveAll(roots) }() // the result does not depend on it
	if err := os.MkdirAll(o.Folder, 0o755); err != nil {
		return nil, fmt.Errorf("make folder for images: %w", err)
	}
	built := map[string]Built{}
	for _, program := range slices.Sorted(maps.Keys(packages)) {
		if built[program], err = o.build(ctx, recipe, program, packages[program], filepath.Join(roots, program)); err != nil {
			return nil, fmt.Errorf("image of %s: %w", program, err)
		}
	}
	return built, nil
}

// build writes the archive of one image, whose files are made in the folder root.
func (o Options) build(ctx context.Context, recipe []instruction, program, mainPackage, root string) (Built, error) {
	reference, err := name.NewTag("kesita/" + program + ":" + tagOf(o.Source.Version))
	if err != nil {
		return Built{}, err
	}
	config, err := o.follow(ctx, recipe, map[string]string{
		"PROGRAM": program, "PACKAGE": mainPackage, "VERSION": o.Source.Version, "REVISION": o.Source.Revision, "IMAGE": root,
	})
	if err != nil {
		return Built{}, err
	}
	if err := addRootCertificates(root); err != nil {
		return Built{}, fmt.Errorf("add root certificates: %w", err)
	}
	files, err := o.pack(os.DirFS(root))
	if err != nil {
		return Built{}, fmt.Errorf("archive files: %w", err)
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil }, tarball.WithCompressedCaching)
	if err != nil {
		return Built{}, fmt.Errorf("make layer: %w", err)
	}
	system, architecture, _ := strings.Cut(o.Platform, "/")
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: system, Architecture: architecture, Created: v1.Time{Time: o.Source.Time}, RootFS: v1.RootFS{Type: "layers"}, Config: config,
	})
	if err != nil {
		return Built{}, fmt.Errorf("configure: %w", err)
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		return Built{}, fmt.Errorf("add layer: %w", err)
	}
	digest, err := image.Digest()
	if err != nil {
		return Built{}, fmt.Errorf("compute digest: %w", err)
	}
	if err := tarball.WriteToFile(archive(o.Folder, program), reference, image); err != nil {
		return Built{}, fmt.Errorf("write archive: %w", err)
	}
	return Built{Digest: digest.String(), Reference: reference.String()}, nil
}

var notInTag = regexp.MustCompile(`[^\w.-]`)

// tagOf makes an image's tag of a version such as (devel), api/v1.2.0 or v1.2.0+5.
func tagOf(version string) string {
	const longest = 128
	tag := "v" + notInTag.ReplaceAllString(strings.Trim(version, "()"), "-")
	return tag[:min(len(tag), longest)]
}

func archive(folder, program string) string { return filepath.Join(folder, program+".tar") }
