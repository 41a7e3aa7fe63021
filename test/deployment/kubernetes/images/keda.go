package images

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// KEDA is the role of the image with KEDA's operator, metrics server and admission webhooks. It is also the name of the subfolder in
// which the Builder leaves KEDA's own manifests, under config.
const KEDA = "keda"

const (
	kedaModule = "github.com/kedacore/keda/v2"
	// kedaPins is the Go module that pins KEDA's version.
	kedaPins = "test/tools/keda"
)

// Autoscaling builds the images of make autoscaling.
func (b Builder) Autoscaling(ctx context.Context) (Set, error) {
	set, err := b.Fixtures(ctx)
	if err != nil {
		return nil, err
	}
	if err := b.addShop(ctx, set); err != nil {
		return nil, err
	}
	if set[KEDA], err = b.keda(ctx); err != nil {
		return nil, fmt.Errorf("build KEDA: %w", err)
	}
	return set, nil
}

func (b Builder) keda(ctx context.Context) (Image, error) {
	defer b.Begin("compiling KEDA, which is slow the first time")()
	pins, folder := filepath.Join(b.Root, kedaPins), filepath.Join(b.Folder, KEDA)
	if err := goBuild(ctx, pins, "-gcflags=all=-dwarf=false", "-o", folder+"/", "tool"); err != nil {
		return Image{}, err
	}
	list := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", kedaModule)
	list.Dir = pins
	source, err := list.Output()
	if err != nil {
		return Image{}, fmt.Errorf("find its source: %w", err)
	}
	if err := os.CopyFS(filepath.Join(folder, "config"), os.DirFS(filepath.Join(strings.TrimSpace(string(source)), "config"))); err != nil {
		return Image{}, fmt.Errorf("copy its manifests: %w", err)
	}
	// The manifests start the programs by these paths.
	content, err := files{
		"/keda":                    filepath.Join(folder, "operator"),
		"/keda-adapter":            filepath.Join(folder, "adapter"),
		"/keda-admission-webhooks": filepath.Join(folder, "webhooks"),
	}.image("/keda")
	return Image{KEDA, content}, err
}
