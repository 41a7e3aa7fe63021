//go:build infrastructure

// Package release_test runs the commands of the GitHub workflows, as they stand there, in a repository of its own: with git, a registry,
// and the real provider against the stand-in. Only gh, az and aws are scripts that note what they were asked.
package release_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/deployment/providers/mirror"
	"github.com/kesita/platform/test/deployment/release/actions"
)

const (
	source          = "../../.."
	production      = "environments/production/workers"
	stagingDatabase = "/subscriptions/1/resourceGroups/kesita-staging/providers/Microsoft.DBforPostgreSQL/flexibleServers/kesita-staging"
)

// TestMain: under the name kesita this test binary is kesita.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kesita" {
		os.Exit(command.Main(context.Background(), os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

var read, write = actions.Read, actions.Write

// pipeline is a repository whose staging is a name and nothing else: a job that planned it would fail.
type pipeline struct {
	*actions.Repository
	site *staging.Site
}

// newPipeline makes what does not depend on the platform.
func newPipeline(t *testing.T, platform, provider string) *pipeline {
	self, err := os.Executable()
	require.NoError(t, err)
	p := &pipeline{Repository: actions.New(t, source, self, platform)}
	providers, err := mirror.Prepare(t.Context(), os.Stderr, provider)
	require.NoError(t, err)
	p.Env = append(p.Env, "TF_CLI_CONFIG_FILE="+providers, "TF_CLI_ARGS_apply=-parallelism=50")
	p.Copy(t, "Dockerfile")
	write(t, "module example.com/programs\n", p.Root, "go.mod")
	for _, name := range append(staging.Services(), "kesita", "provider") { // small ones: cmd/kesita/image tests the real ones
		write(t, "package main\n\nfunc main() {}\n", p.Root, "cmd", name, "main.go")
	}
	return p
}

// prepare makes a repository that deploys to the simulation of Azure. It leaves PLATFORM unset.
func prepare(t *testing.T) *pipeline {
	p, cloud := newPipeline(t, "", "azurerm"), azure.Start(t, azure.Options{})
	p.Env = append(cloud.Env(), p.Env...)
	var err error
	p.site, err = staging.PrepareEnvironment(t.Context(), cloud, source, p.Root, "production", nil)
	require.NoError(t, err)
	p.lay(t)
	write(t, `path = "`+p.Kept+`/state"`, p.Root, production, "backend.hcl")
	write(t, `{"foundation": {"database": {"resource_id": "`+stagingDatabase+`"}}}`, p.Root, "environments/staging/workers/foundation.auto.tfvars.json")
	write(t, "#!/bin/sh\n", p.Kept, "bin/az")
	p.Begin(t)
	return p
}
