//go:build integration

package terraform_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/providers/mirror"
)

// source is the tree, seen from here.
const source = "../../.."

// bench is a copy of the configurations, in which Terraform may leave what it likes.
type bench struct {
	folder, cli string
	// terraformWith are further variables of Terraform's environment.
	terraformWith []string
}

// newBench provides only the providers that need no build.
func newBench(t *testing.T) bench {
	t.Helper()
	var prebuilt []string
	for _, provider := range mirror.Providers() {
		if provider.Package == "" {
			prebuilt = append(prebuilt, provider.Name)
		}
	}
	cli, err := mirror.Prepare(t.Context(), os.Stderr, prebuilt...)
	require.NoError(t, err)
	b := bench{folder: t.TempDir(), cli: cli}
	for _, top := range []string{"modules", "infra", "environments", "examples"} {
		for _, name := range files(t, top, "") {
			b.write(t, name, read(t, name))
		}
	}
	return b
}

func (b bench) write(t *testing.T, name, text string) {
	t.Helper()
	place := filepath.Join(b.folder, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(place), 0o700))
	require.NoError(t, os.WriteFile(place, []byte(text), 0o600))
}

// read is a file of the tree, or what test/nemesis/mutants has put in its place.
func read(t *testing.T, name string) string {
	t.Helper()
	if mutant := os.Getenv("MUTANT_FILES"); mutant != "" {
		if text, err := os.ReadFile(filepath.Join(mutant, name)); err == nil {
			return string(text)
		}
	}
	text, err := os.ReadFile(filepath.Join(source, name))
	require.NoError(t, err)
	return string(text)
}

// files are the files below a folder of the tree that belong to it, by their names from the root.
func files(t *testing.T, folder, suffix string) []string {
	t.Helper()
	list := exec.CommandContext(t.Context(), "git", "ls-files", "--cached", "--others", "--exclude-standard", "--", folder)
	list.Dir = source
	out, err := list.Output()
	require.NoError(t, err)
	var found []string
	for name := range strings.SplitSeq(strings.TrimSpace(string(out)), "\n") {
		if _, err := os.Stat(filepath.Join(source, name)); err == nil && strings.HasSuffix(name, suffix) {
			found = append(found, name)
		}
	}
	return found
}

// folders are those that hold a configuration.
func folders(t *testing.T, tops ...string) []string {
	t.Helper()
	var found []string
	for _, top := range tops {
		for _, name := range files(t, top, ".tf") {
			found = append(found, filepath.Dir(name))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// modules are the folders of reusable modules; compositions are what is made of them.
func modules(t *testing.T) []string {
	t.Helper()
	return folders(t, "modules")
}

func compositions(t *testing.T) []string { t.Helper(); return folders(t, "infra") }

// azureEnvironments are the environments that are applied to Azure.
func azureEnvironments() []string { return []string{"environments/staging", "environments/production"} }

// tested are the folders whose tests run here. environments/local needs an engine for the rest of its tests; test/scenario/containers runs them.
func tested(t *testing.T) []string {
	t.Helper()
	return slices.Concat(modules(t), compositions(t))
}

func (b bench) environment() []string {
	return append([]string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + b.folder, "TF_CLI_CONFIG_FILE=" + b.cli, "TF_IN_AUTOMATION=1", "CHECKPOINT_DISABLE=1", "GOGC=400",
	}, b.terraformWith...)
}

// terraform runs Terraform in a folder of the copy, with the mirror and without what the machine is configured with.
func (b bench) terraform(ctx context.Context, folder string, args ...string) (out string, err error) {
	command := exec.CommandContext(ctx, "terraform", args...)
	command.Dir = filepath.Join(b.folder, folder)
	command.Env = b.environment()
	var both bytes.Buffer
	command.Stdout, command.Stderr = &both, &both
	err = command.Run()
	return both.String(), err
}

func (b bench) initialise(t *testing.T, folder string) {
	t.Helper()
	out, err := b.terraform(t.Context(), folder, "init", "-backend=false", "-input=false", "-no-color")
	require.NoError(t, err, out)
}
