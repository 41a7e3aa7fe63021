//go:build integration

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
)

// Together, these packages would more than double the time of a first make demo.
func TestBuild_LeavesOutLargePackagesThatTheDemoDoesNotUse(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "version", "-m", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "-tags=kesita_demo\n", "the list below must be that of the program that make demo builds")

	out, err = exec.CommandContext(t.Context(), "go", "list", "-tags=kesita_demo", "-deps", ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
	packages := strings.Fields(string(out))
	require.Contains(t, packages, "github.com/kesita/platform/worker/app")
	for _, large := range []string{
		"github.com/Azure/azure-sdk-for-go/sdk/storage/",
		"github.com/apache/arrow-go",
		"github.com/google/go-containerregistry",
		"github.com/hashicorp/terraform-",
		"github.com/openai/",
		"go.opentelemetry.io/otel/exporters/",
	} {
		for _, path := range packages {
			require.False(t, strings.HasPrefix(path, large), "the demo links %s; README.md says how to leave a package out", path)
		}
	}
}

func TestBuild_ASettingOfAnOmittedFeatureIsRefused(t *testing.T) {
	t.Parallel()
	database := "postgres:///none?host=" + t.TempDir() // the setting is refused before any connection is made
	for name, c := range map[string]struct {
		args, environ []string
		says          string
	}{
		"Azure": {
			[]string{"worker", "corpus"},
			[]string{"DATABASE_URL=" + database, "HTTP_ADDRESS=127.0.0.1:0", "BLOB_URL=azblob://box"},
			"azblob buckets are not compiled in",
		},
		"OTLP": {
			[]string{"kesita", "console", "--address", "127.0.0.1:0"},
			[]string{"PRODUCT_DATABASE_URL=" + database, "OTEL_METRICS_EXPORTER=otlp"},
			"OTEL_METRICS_EXPORTER is set, but the demo is built without the OTLP exporters",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			command := exec.CommandContext(ctx, program, c.args...)
			command.Env = c.environ
			out, err := command.CombinedOutput()
			require.Error(t, err)
			require.Contains(t, string(out), c.says)
			require.Equal(t, coordination.ExitConfiguration, command.ProcessState.ExitCode())
		})
	}
}

func TestBuild_CountsOnlyWhatItCompilesAndShowsErrors(t *testing.T) {
	t.Parallel()
	module := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(module, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(module, name), []byte(text), 0o600))
	}
	build := func() (string, error) {
		command := exec.CommandContext(t.Context(), "bash", "build.sh", "demo", "program")
		command.Dir = module
		out, err := command.CombinedOutput()
		return string(out), err
	}
	script, err := os.ReadFile("build.sh")
	require.NoError(t, err)
	write("build.sh", string(script))
	write("go.mod", "module example.org/small\n")
	write("main.go", "package main\n\nimport \"example.org/small/word\"\n\nfunc main() { println(word.Text) }\n")
	write("word/word.go", fmt.Sprintf("package word\n\nconst Text = %q\n", rand.Text())) // so that no cache has it

	out, err := build()
	require.NoError(t, err, out)
	require.Equal(t, "Compiling package 1 of 2\nCompiling package 2 of 2\n", out)
	require.FileExists(t, filepath.Join(module, "program"))

	out, err = build()
	require.NoError(t, err, out)
	require.Empty(t, out)

	write("word/word.go", "package word\n\nconst Text = missing\n")
	out, err = build()
	require.Error(t, err)
	require.Contains(t, out, "word.go:3:14: undefined: missing")
}
