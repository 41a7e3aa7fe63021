// Package root reads a Terraform root from which staging has been applied.
package root

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/caarlos0/env/v11"
	"github.com/gruntwork-io/terratest/modules/logger"
	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/internal/tfprogram"
)

// FoundationFile holds the variable foundation of a root that does not write it in HCL.
const FoundationFile = "foundation.auto.tfvars.json"

// Root is an initialized Terraform root with its outputs.
type Root struct {
	Options *terraform.Options
	// Apps is the output of that name.
	Apps map[string]App

	namespace json.RawMessage
}

// App describes the workers of a service. ID is set on Azure, and Selector on Kubernetes.
type App struct{ ID, Name, Selector string }

// WithDefaults returns a copy of the options that locks the state, logs nothing unless it has a
// logger, and takes the backend's configuration from backend.hcl unless it has another.
func WithDefaults(given *terraform.Options) *terraform.Options {
	options := *given
	options.NoColor, options.Lock = true, true
	options.Logger = cmp.Or(options.Logger, logger.Discard)
	options.TerraformBinary = cmp.Or(options.TerraformBinary, tfprogram.For(options.TerraformDir))
	options.EnvVars = map[string]string{}
	maps.Copy(options.EnvVars, given.EnvVars)
	if _, err := os.Stat(filepath.Join(options.TerraformDir, "backend.hcl")); err == nil && len(options.BackendConfig)+len(options.ExtraArgs.Init) == 0 {
		options.ExtraArgs.Init = []string{"-backend-config=backend.hcl"}
	}
	return &options
}

// Open initializes a root, and reads its outputs.
func Open(t *testing.T, options *terraform.Options) *Root {
	terraform.InitContext(t, t.Context(), options)
	return Read(t, options)
}

// Read reads the outputs of an initialized root.
func Read(t *testing.T, options *terraform.Options) *Root {
	quiet := *options
	quiet.Logger = logger.Discard // other outputs may be secret
	text, err := terraform.OutputJSONContextE(t, t.Context(), &quiet, "")
	require.NoError(t, err)
	var outputs struct {
		Apps      struct{ Value map[string]App }
		Namespace struct{ Value json.RawMessage }
	}
	const advice = `apply staging first, with: output "apps" { value = module.workers.apps }`
	require.NoError(t, json.Unmarshal([]byte(text), &outputs), advice)
	require.NotEmpty(t, outputs.Apps.Value, advice)
	return &Root{Options: options, Apps: outputs.Apps.Value, namespace: outputs.Namespace.Value}
}

// Services returns the names of the deployed services, in order.
func (r *Root) Services() []string { return slices.Sorted(maps.Keys(r.Apps)) }

// Choose returns the service of this name, or the only one if the name is empty.
func (r *Root) Choose(t *testing.T, name string) string {
	if name == "" && len(r.Apps) == 1 {
		return r.Services()[0]
	}
	require.Contains(t, r.Services(), name, "set Service to one of the root's services")
	return name
}

// OnAzure reports whether the workers are Container Apps.
func (r *Root) OnAzure() bool { return r.Apps[r.Services()[0]].ID != "" }

// Environ returns the environment variables that Terraform gets.
func (r *Root) Environ() map[string]string {
	environ := env.ToMap(os.Environ())
	maps.Copy(environ, r.Options.EnvVars)
	return environ
}

// Namespace returns the output of that name, or else what the FoundationFile says. The UID may be empty.
func (r *Root) Namespace(t *testing.T) release.Namespace {
	var output release.Namespace
	if json.Unmarshal(r.namespace, &output) == nil && output.Name != "" {
		return output
	}
	var file struct {
		Foundation struct{ Namespace release.Namespace }
	}
	if text, err := os.ReadFile(filepath.Join(r.Options.TerraformDir, FoundationFile)); err == nil {
		require.NoError(t, json.Unmarshal(text, &file), FoundationFile)
	}
	require.NotEmpty(t, file.Foundation.Namespace.Name, `apply staging with: output "namespace" { value = module.workers.namespace }`)
	return file.Foundation.Namespace
}

// RequireEmptyPlan requires that an apply would change nothing.
func RequireEmptyPlan(t *testing.T, options *terraform.Options) {
	args := append([]string{"plan", "-input=false", "-detailed-exitcode"}, options.ExtraArgs.Plan...)
	plan, err := terraform.RunTerraformCommandContextE(t, t.Context(), options, terraform.FormatArgs(options, args...)...)
	require.NoError(t, err, "the plan is not empty:\n%s", plan)
}
