//go:build infrastructure

// Package terraform_test applies small configurations to the stand-in with the real
// provider, so that what the stand-in answers is what the provider understands.
package terraform_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/terraform-exec/tfexec"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/providers/mirror"
)

// prepare makes a copy of a configuration and initialises it.
func prepare(t *testing.T, cloud *azure.Cloud, source string) *tfexec.Terraform {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "configuration")
	require.NoError(t, os.CopyFS(folder, os.DirFS(source)))
	return initialise(t, cloud, folder)
}

// initialise makes Terraform ready in a folder that is the test's own.
func initialise(t *testing.T, cloud *azure.Cloud, folder string) *tfexec.Terraform {
	t.Helper()
	terraform, err := tfexec.NewTerraform(folder, "terraform")
	require.NoError(t, err)
	configuration, err := mirror.Prepare(t.Context(), os.Stderr, "azurerm")
	require.NoError(t, err)
	environment := map[string]string{"TF_CLI_CONFIG_FILE": configuration, "PATH": os.Getenv("PATH"), "HOME": t.TempDir()}
	for _, pair := range cloud.Env() {
		name, value, _ := bytes.Cut([]byte(pair), []byte("="))
		environment[string(name)] = string(value)
	}
	require.NoError(t, terraform.SetEnv(environment))
	require.NoError(t, terraform.Init(t.Context()))
	return terraform
}

// requireNoChange plans and finds that nothing is to be done.
func requireNoChange(t *testing.T, terraform *tfexec.Terraform, options ...tfexec.PlanOption) {
	t.Helper()
	plan := filepath.Join(t.TempDir(), "plan")
	changes, err := terraform.Plan(t.Context(), append(options, tfexec.Out(plan))...)
	require.NoError(t, err)
	if changes {
		text, err := terraform.ShowPlanFileRaw(t.Context(), plan)
		require.NoError(t, err)
		t.Fatalf("the plan is not empty:\n%s", text)
	}
}
