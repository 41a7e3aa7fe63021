package images

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/release"
)

// Build returns the path of build number 1, 2 or 3 in the folder of a Builder.
func Build(folder string, number int) string {
	return filepath.Join(folder, "builds", strconv.Itoa(number))
}

// Pipeline builds the images of make pipeline. It also writes the program kesita into the folder, and three builds that kesita release
// push can read. The second has another image of product, and the third of product and kesita, which also migrates.
func (b Builder) Pipeline(ctx context.Context) (Set, error) {
	set, err := b.bundled(ctx)
	if err != nil {
		return nil, err
	}
	if err := b.extract(".", set["kesita"]); err != nil {
		return nil, err
	}
	for i, changed := range [][]string{nil, {"product"}, {"product", "kesita"}} {
		number := strconv.Itoa(i + 1)
		build := Set{"product": set["product"], "corpus": set["corpus"], "kesita": set["kesita"]}
		for _, name := range changed {
			if build[name], err = set[name].with("BUILD=" + number); err != nil {
				return nil, fmt.Errorf("make another image of %s: %w", name, err)
			}
			set[name+"-"+number] = build[name]
		}
		if err := build.WriteBuild(Build(b.Folder, i+1)); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// WriteBuild writes the images to a folder that kesita release push can read. Their roles must be the names of their programs.
func (s Set) WriteBuild(folder string) error {
	digests, err := s.Digests()
	if err != nil {
		return err
	}
	built := map[string]image.Built{}
	for name, one := range s {
		index, err := layout.Write(filepath.Join(folder, name), empty.Index)
		if err == nil {
			err = index.AppendImage(one.Content)
		}
		if err != nil {
			return fmt.Errorf("write the image of %s: %w", name, err)
		}
		built[name] = image.Built{Digest: digests[name]}
	}
	list, err := json.Marshal(map[string]any{"images": built})
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(folder, "images.json"), list, 0o600), release.Digests(digests).Write(folder))
}
