package images

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// The roles of the further images of examples/shop. The image of the role shop has the version shop-v1.
const (
	// ShopRebuilt is another image of the same code and version.
	ShopRebuilt = "shop-rebuilt"
	// ShopNext has the same code, and the version shop-v2.
	ShopNext = "shop-next"
	// ShopRenamed has the version shop-v3, in which the step charge is named pay.
	ShopRenamed = "shop-renamed"
)

const shopModule = "examples/shop"

// addShop adds the images of the shop. Those that differ only in a variable share one program, which saves compiling and loading it.
func (b Builder) addShop(ctx context.Context, set Set) (err error) {
	if set["shop"], err = b.release(ctx, shopModule, "shop"); err != nil {
		return err
	}
	renamed, err := b.renameStep(ctx)
	if err != nil {
		return err
	}
	for role, variant := range map[string]struct {
		base     Image
		variable string
	}{
		ShopRebuilt: {set["shop"], "BUILD=2"},
		ShopNext:    {set["shop"], "DBOS__APPVERSION=shop-v2"},
		ShopRenamed: {renamed, "DBOS__APPVERSION=shop-v3"},
	} {
		if set[role], err = variant.base.with(variant.variable); err != nil {
			return fmt.Errorf("make the image %s: %w", role, err)
		}
	}
	return nil
}

// with returns a copy of the image that has one more variable.
func (i Image) with(variable string) (Image, error) {
	file, err := i.Content.ConfigFile()
	if err != nil {
		return Image{}, err
	}
	config := file.Config
	config.Env = append(slices.Clone(config.Env), variable)
	i.Content, err = mutate.Config(i.Content, config)
	return i, err
}

// renameStep builds the shop from a source in which one step has another name. The checkout stays as it is.
func (b Builder) renameStep(ctx context.Context) (Image, error) {
	defer b.Begin("compiling " + shopModule + " with a renamed step")()
	original, err := filepath.Abs(filepath.Join(b.Root, shopModule, "workflows.go"))
	if err != nil {
		return Image{}, err
	}
	source, err := os.ReadFile(original)
	if err != nil {
		return Image{}, err
	}
	before, after, found := strings.Cut(string(source), `WithStepName("charge")`)
	if !found {
		return Image{}, fmt.Errorf("%s has no step named charge", original)
	}
	changed, overlay, program := filepath.Join(b.Folder, "workflows.go"), filepath.Join(b.Folder, "overlay.json"), filepath.Join(b.Folder, ShopRenamed)
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {original: changed}})
	if err != nil {
		return Image{}, err
	}
	if err := errors.Join(os.WriteFile(changed, []byte(before+`WithStepName("pay")`+after), 0o600), os.WriteFile(overlay, replace, 0o600)); err != nil {
		return Image{}, err
	}
	if err := goBuild(ctx, filepath.Dir(original), "-overlay", overlay, "-o", program, "."); err != nil {
		return Image{}, err
	}
	content, err := files{"/service": program}.image("/service")
	return Image{"shop", content}, err
}
