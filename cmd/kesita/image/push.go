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
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// Push brings built images from their folder to a registry, each by its digest into the repository of its program, and
// returns where they are. Before it sends anything it refuses an archive that is not what was built. The login is the
// machine's: what az acr login or docker login wrote. What the registry has already is not sent again. registry is HOST or HOST/PATH.
//
// Each image also gets the tag release-HEX, where HEX is its digest, because a registry's clean-up deletes images without a tag.
func Push(ctx context.Context, folder string, built map[string]Built, registry string) (map[string]string, error) {
	host, below, err := parseRegistry(registry)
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
		// Not sha256-HEX: the OCI specification reserves that tag for the list of an image's referrers.
		if err := remote.Write(to.Tag("release-"+hash(to)), images[program], login(ctx)...); err != nil {
			return nil, fmt.Errorf("push %s: %w", to, err)
		}
		pushed[program] = to.String()
	}
	return pushed, nil
}

// ErrRegistry says that a text does not name a registry.
var ErrRegistry = errors.New("write HOST or HOST/PATH, in lower case and without https://")

// parseRegistry splits HOST/PATH. The path may be missing.
func parseRegistry(registry string) (host name.Registry, below string, err error) {
	authority, below, hasPath := strings.Cut(strings.TrimSuffix(registry, "/"), "/")
	host, err = name.NewRegistry(authority, name.StrictValidation)
	if err != nil || hasPath && slices.ContainsFunc(strings.Split(below, "/"), func(part string) bool { return !repositoryName.MatchString(part) }) {
		return name.Registry{}, "", fmt.Errorf("registry %q: %w", registry, ErrRegistry)
	}
	return host, below, nil
}

func login(ctx context.Context) []remote.Option {
	return []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
}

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
