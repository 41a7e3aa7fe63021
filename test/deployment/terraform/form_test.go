package terraform_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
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

func TestEveryVariableHasATypeAndEveryOutputAMeaning(t *testing.T) {
	t.Parallel()
	for _, folder := range folders(t, "modules", "infra", "environments") {
		for _, name := range files(t, folder, ".tf") {
			for _, variable := range blocks(t, name, "variable") {
				require.Contains(t, variable.Body.Attributes, "type", "%s: variable %s", name, variable.Labels[0])
				require.Contains(t, variable.Body.Attributes, "description", "%s: variable %s", name, variable.Labels[0])
			}
			for _, output := range blocks(t, name, "output") {
				require.Contains(t, output.Body.Attributes, "description", "%s: output %s", name, output.Labels[0])
			}
		}
	}
}

// A reader finds what must be written before what may be.
func TestRequiredInputsComeFirst(t *testing.T) {
	t.Parallel()
	for _, folder := range tested(t) {
		optional := false
		for _, variable := range blocks(t, folder+"/variables.tf", "variable") {
			_, has := variable.Body.Attributes["default"]
			require.True(t, has || !optional, "%s: variable %s", folder, variable.Labels[0])
			optional = has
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

// A refusal says what is wrong and what to write instead: who reads it wants to go on.
func TestEveryRefusalSaysWhatToWriteInstead(t *testing.T) {
	t.Parallel()
	for _, folder := range slices.Concat(modules(t), compositions(t), folders(t, "environments")) {
		for _, name := range files(t, folder, ".tf") {
			for _, variable := range blocks(t, name, "variable") {
				for _, nested := range variable.Body.Blocks {
					if nested.Type != "validation" {
						continue
					}
					span := nested.Body.Attributes["error_message"].Expr.Range()
					text := read(t, name)[span.Start.Byte:span.End.Byte]
					require.Regexp(t, `(?i)\b(write|give|make|name|leave|keep|set|count|end|promote)\b`, text, "%s: variable %s", name, variable.Labels[0])
				}
			}
		}
	}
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
func TestAReleaseHoldsDigestsOnly(t *testing.T) {
	t.Parallel()
	for _, environment := range files(t, "environments", "/release.auto.tfvars.json") {
		text, err := os.ReadFile(filepath.Join(source, environment))
		require.NoError(t, err)
		var held struct {
			Release struct {
				Images map[string]struct {
					Digest string `json:"digest"`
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
