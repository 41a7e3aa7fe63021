// Package oci reads, copies and signs images that are in a registry, whoever built them.
package oci

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// Image is an image in a registry, or an index of images for several platforms.
type Image struct {
	At         name.Digest
	descriptor *remote.Descriptor
}

// Login returns the options of a request with this machine's login, as docker login wrote it.
func Login(ctx context.Context) []remote.Option {
	return []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
}

// Open finds an image by its tag or digest. The reference must name the registry.
func Open(ctx context.Context, reference string) (Image, error) {
	parsed, err := name.ParseReference(reference, name.StrictValidation)
	if err != nil {
		return Image{}, fmt.Errorf("%q is not an image: write REGISTRY/NAME:TAG or REGISTRY/NAME@sha256:HEX, without https://", reference)
	}
	descriptor, err := remote.Get(parsed, Login(ctx)...)
	if err != nil {
		return Image{}, fmt.Errorf("find %s: %w", reference, err)
	}
	return Image{parsed.Context().Digest(descriptor.Digest.String()), descriptor}, nil
}

// ReleaseTag is the tag that keeps an image from a registry's clean-up, which deletes images without one.
// It is not sha256-HEX, which the OCI specification reserves for the list of an image's referrers.
func ReleaseTag(at name.Digest) name.Tag { return at.Tag("release-" + hash(at)) }

func hash(at name.Digest) string { return strings.TrimPrefix(at.DigestStr(), "sha256:") }

// CopyTo brings the image with all its platforms into a repository, under its ReleaseTag. It sends nothing that is there already.
func (i Image) CopyTo(ctx context.Context, repository name.Repository) error {
	tag := ReleaseTag(repository.Digest(i.At.DigestStr()))
	if err := remote.Push(tag, i.descriptor, Login(ctx)...); err != nil {
		return fmt.Errorf("push %s: %w", tag, err)
	}
	return nil
}

// Created returns when the image was built, or zero if it does not say. Reproducible builds give a date in 1970 or 1980.
func (i Image) Created() time.Time {
	all, err := i.platforms()
	if err != nil || all[0].config.Created.Year() <= 1980 {
		return time.Time{}
	}
	return all[0].config.Created.UTC()
}

// platform is the image for one processor architecture.
type platform struct {
	image  v1.Image
	config *v1.ConfigFile
}

// platforms returns the images for Linux, of which there is at least one. An index may also list attestations.
func (i Image) platforms() (linux []platform, err error) {
	images, err := i.images()
	if err != nil {
		return nil, err
	}
	for _, image := range images {
		config, err := image.ConfigFile()
		if err != nil {
			return nil, err
		}
		if config.OS == "linux" {
			linux = append(linux, platform{image, config})
		}
	}
	if len(linux) == 0 {
		return nil, errors.New("it is not an image for Linux")
	}
	return linux, nil
}

func (i Image) images() ([]v1.Image, error) {
	if !i.descriptor.MediaType.IsIndex() {
		image, err := i.descriptor.Image()
		return []v1.Image{image}, err
	}
	index, err := i.descriptor.ImageIndex()
	if err != nil {
		return nil, err
	}
	return partial.FindImages(index, func(d v1.Descriptor) bool { return d.Platform == nil || d.Platform.OS == "linux" })
}
