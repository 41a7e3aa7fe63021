//go:build integration

package terraform_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// What a module is made of is found in it; an environment only says which modules, with which values.
func TestResourcesStandInModulesOnly(t *testing.T) {
	t.Parallel()
	for _, name := range append(files(t, "examples", ".tf"), files(t, "environments", ".tf")...) {
		if !strings.HasPrefix(name, "environments/local/") {
			require.Empty(t, blocks(t, name, "resource"), "%s holds a resource", name)
		}
	}
	for _, folder := range append(modules(t), compositions(t)...) {
		for _, name := range files(t, folder, ".tf") {
			if filepath.Dir(name) == folder {
				require.Empty(t, blocks(t, name, "provider"), "%s configures a provider: that is the environment's", name)
			}
		}
	}
}

// What a new user copies is what the environments run, with other values.
func TestTheEnvironmentsAreMadeOfTheExample(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"foundation", "workers"} {
		for _, folder := range append(azureEnvironments(), "examples/complete") {
			name := folder + "/" + state + "/main.tf"
			require.Len(t, blocks(t, name, "module"), 1, name)
			require.Contains(t, read(t, name), `source = "../../../infra/`+state+`"`)
		}
	}
}

func TestTheConsoleWaitsAsAWorkerDoes(t *testing.T) {
	t.Parallel()
	require.Equal(t, read(t, workerService+"/ready.tf"), read(t, "modules/console/ready.tf"))
}

// What a machine made for itself stays on that machine.
func TestNoMirrorOrStateIsCommitted(t *testing.T) {
	t.Parallel()
	for _, name := range files(t, ".", "") {
		require.NotContains(t, name, ".terraform/", "%s", name)
		require.NotContains(t, name, ".tfstate", "%s", name)
		require.NotRegexp(t, `(^|/)terraform-provider-[^/]*$`, name)
	}
}

// A promotion changes one file, and nothing else can hide in it.
func TestAReleaseHoldsOnlyItsImages(t *testing.T) {
	t.Parallel()
	for _, environment := range files(t, "environments", "/release.auto.tfvars.json") {
		text, err := os.ReadFile(filepath.Join(source, environment))
		require.NoError(t, err)
		var held struct {
			Release struct {
				Images map[string]struct {
					Digest        string `json:"digest"`
					Command, Args []string
					User          int
				} `json:"images"`
			} `json:"release"`
		}
		decoder := json.NewDecoder(strings.NewReader(string(text)))
		decoder.DisallowUnknownFields()
		require.NoError(t, decoder.Decode(&held), environment)
		for name, image := range held.Release.Images {
			require.Regexp(t, `^sha256:[0-9a-f]{64}$`, image.Digest, "%s: %s", environment, name)
		}
	}
}
