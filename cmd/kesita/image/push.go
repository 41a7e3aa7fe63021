package image

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
)

// Push brings built images from their folder to a registry, each by its digest into the repository of its program, and
// returns where they are. Before it sends anything it refuses an archive that is not what was built. The login is the
// machine's: what az acr login or docker login wrote. What the registry has already is not sent again. registry is HOST or HOST/PATH.
//
// Each image also gets the tag release-HEX, where HEX is its digest, because a registry's clean-up deletes images without a tag.
func Push(ctx context.Context, folder string, built map[string]Built, registry string) (map[string]string, error) {
	host, below, err := oci.ParseRegistry(registry)
	if err != nil {
		return nil, err
	}
	images := map[string]v1.Image{}
	for program, one := range built {
		if images[program], err = open(folder, program, one.Digest); err != nil {
			return nil, err
		}
	}
	pushed := map[string]string{}
	for _, program := range slices.Sorted(maps.Keys(images)) {
		to := host.Repo(below, program).Digest(built[program].Digest)
		if err := remote.Write(oci.ReleaseTag(to), images[program], oci.Login(ctx)...); err != nil {
			return nil, fmt.Errorf("push %s: %w", to, err)
		}
		pushed[program] = to.String()
	}
	return pushed, nil
}

// ErrRegistry says that a text does not name a registry.
var ErrRegistry = oci.ErrRegistry

// Program reads the program out of a built image.
func Program(folder, program, digest string) (content []byte, err error) {
	image, err := open(folder, program, digest)
	if err != nil {
		return nil, err
	}
	all := mutate.Extract(image)
	defer func() { err = errors.Join(err, all.Close()) }()
	for files := tar.NewReader(all); ; {
		header, err := files.Next()
		if err != nil {
			return nil, fmt.Errorf("look for the program in the image of %s: %w", program, err)
		}
		if header.Name == "service" {
			return io.ReadAll(files)
		}
	}
}

// open reads an image from its archive. The digest is computed of what lies there now.
func open(folder, program, digest string) (v1.Image, error) {
	if err := checkName(program); err != nil {
		return nil, err
	}
	image, err := load(folder, program, digest)
	if err != nil {
		return nil, fmt.Errorf("read image of %s: %w", program, err)
	}
	found, err := image.Digest()
	if err != nil {
		return nil, fmt.Errorf("read image of %s: %w", program, err)
	}
	if found.String() != digest {
		return nil, fmt.Errorf("image of %s: it has the digest %s, and %s was built", program, found, digest)
	}
	return image, nil
}

// load reads the archive of a program, unless an OCI layout beside it lists the digest. The first release wrote both, and only the
// layout keeps the media types on which its digests depend.
func load(folder, program, digest string) (v1.Image, error) {
	hash, err := v1.NewHash(digest)
	if err != nil {
		return nil, err
	}
	image, err := layout.Path(filepath.Join(folder, program)).Image(hash)
	if err != nil {
		return tarball.ImageFromPath(archive(folder, program), nil)
	}
	return image, validate.Image(image)
}
