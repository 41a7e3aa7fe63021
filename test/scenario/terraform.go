//go:build !kesita_demo

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/hashicorp/terraform-exec/tfexec"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/test/deployment/providers/mirror"
)

// made is what environments/local puts out.
type made struct {
	databases map[string]map[string]string
	provider  string
	console   string
	workers   map[string]string
}

// terraform is the folder of a copy of environments/local: state and providers never lie in the source tree.
func (c *containers) terraform() string { return filepath.Join(c.State, "terraform") }

func (c *containers) apply(ctx context.Context, variables map[string]any) (made, error) {
	var found made
	files, _ := filepath.Glob(filepath.Join(c.Source, "environments", "local", "*.tf")) // the pattern is good
	for _, file := range files {
		if err := copyFile(file, filepath.Join(c.terraform(), filepath.Base(file))); err != nil {
			return found, fmt.Errorf("copy configuration: %w", err)
		}
	}
	values, err := json.Marshal(variables)
	if err == nil {
		err = os.WriteFile(filepath.Join(c.terraform(), "terraform.tfvars.json"), values, 0o600)
	}
	if err != nil {
		return found, fmt.Errorf("write variables: %w", err)
	}
	tool, err := openTerraform(ctx, c.terraform())
	if err != nil {
		return found, err
	}
	if err := tool.Init(ctx); err != nil {
		return found, err
	}
	if err := tool.Apply(ctx); err != nil {
		return found, err
	}
	outputs, err := tool.Output(ctx)
	if err != nil {
		return found, err
	}
	for name, value := range map[string]any{"database_urls": &found.databases, "provider": &found.provider, "console": &found.console, "workers": &found.workers} {
		if err := json.Unmarshal(outputs[name].Value, value); err != nil {
			return found, fmt.Errorf("read output %s: %w", name, err)
		}
	}
	return found, nil
}

// openTerraform finds the provider in the public registry or in the mirror, unless the user's own configuration says where
// it is.
func openTerraform(ctx context.Context, folder string) (*tfexec.Terraform, error) {
	program, err := exec.LookPath("terraform")
	if err != nil {
		return nil, fmt.Errorf("find terraform: %w", err)
	}
	tool, err := tfexec.NewTerraform(folder, program)
	if err != nil {
		return nil, err
	}
	environ := map[string]string{"CHECKPOINT_DISABLE": "1"}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); !strings.HasPrefix(name, "TF_") || name == "TF_CLI_CONFIG_FILE" {
			environ[name] = value
		}
	}
	if _, err := os.Stat(environ["TF_CLI_CONFIG_FILE"]); err != nil {
		if environ["TF_CLI_CONFIG_FILE"], err = mirror.Prepare(ctx, os.Stderr, "docker"); err != nil {
			return nil, err
		}
	}
	err = tool.SetEnv(environ)
	return tool, err
}

// images builds the images of this tree, and returns their IDs by the names that environments/local has for them.
func (c *containers) images(ctx context.Context) (map[string]string, error) {
	from, err := image.ReadSource(ctx, c.Source, "", "")
	if err != nil {
		return nil, err
	}
	folder := filepath.Join(c.State, "images")
	built, err := image.Build(ctx, image.Options{Source: from, Platform: "linux/" + runtime.GOARCH, Folder: folder})
	if err != nil {
		return nil, err
	}
	references := map[string]string{}
	if references["postgres"], err = c.engine.Postgres(ctx); err != nil {
		return nil, err
	}
	for name, one := range built {
		if _, err := c.engine.Docker(ctx, "load", "--quiet", "--input", filepath.Join(folder, name+".tar")); err != nil {
			return nil, err
		}
		references[name] = one.Reference
	}
	ids := map[string]string{}
	for name, reference := range references {
		if ids[name], err = c.engine.ImageID(ctx, reference); err != nil {
			return nil, err
		}
	}
	return ids, nil
}
