package deploy

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/worker/operator"
)

type releasePushCommand struct {
	From     string   `required:"" type:"path" placeholder:"DIR" help:"Folder that release build wrote."`
	Registry string   `required:"" placeholder:"HOST" help:"Registry, as in example.azurecr.io or ghcr.io/acme; az acr login or docker login comes before."`
	Sign     bool     `help:"Add a signature and a signed SBOM to each image, with KESITA_SIGNING_KEY. Production needs them."`
	Programs []string `arg:"" optional:"" help:"Names of the programs. Default: all that were built."`
}

// Run implements kong's command.
func (c releasePushCommand) Run(ctx context.Context, s *operator.Session) error {
	built, err := readBuild(c.From)
	if err != nil {
		return operator.Refused(err)
	}
	if len(c.Programs) > 0 {
		maps.DeleteFunc(built.Images, func(name string, _ image.Built) bool { return !slices.Contains(c.Programs, name) })
		for _, name := range c.Programs {
			if _, is := built.Images[name]; !is {
				return operator.Refused(fmt.Errorf("%s was not built", name))
			}
		}
	}
	var key ed25519.PrivateKey
	if c.Sign {
		if key, err = signingKey(s); err != nil {
			return err
		}
	}
	pushed, err := built.push(ctx, s, c.From, c.Registry, key)
	if err != nil {
		return err
	}
	return s.Print(pushedRelease{Version: built.Version, Revision: built.Revision, Images: pushed})
}

func readBuild(folder string) (built builtRelease, err error) {
	text, err := os.ReadFile(filepath.Join(folder, "images.json"))
	if err != nil {
		return built, fmt.Errorf("no build: %w; kesita release build --out makes one", err)
	}
	if err := json.Unmarshal(text, &built); err != nil {
		return built, fmt.Errorf("read images.json: %w", err)
	}
	return built, nil
}

// push brings the images from their folder to a registry, signs them unless key is nil, and returns their references.
func (r builtRelease) push(ctx context.Context, s *operator.Session, folder, registry string, key ed25519.PrivateKey) (map[string]string, error) {
	step(s, "push %s to %s", slices.Sorted(maps.Keys(r.Images)), registry)
	pushed, err := image.Push(ctx, folder, r.Images, registry)
	if errors.Is(err, image.ErrRegistry) {
		return nil, operator.Refused(err)
	}
	if err != nil || key == nil {
		return pushed, err
	}
	for _, reference := range pushed {
		if err := image.Sign(ctx, folder, reference, key); err != nil {
			return nil, err
		}
	}
	return pushed, nil
}

// pushedRelease says where each image is.
type pushedRelease struct {
	Version  string            `json:"version"`
	Revision string            `json:"revision"`
	Images   map[string]string `json:"images"`
}

func (r pushedRelease) WriteText(out io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(r.Images)) {
		_, _ = fmt.Fprintf(out, "%s\t%s\n", name, r.Images[name])
	}
}
