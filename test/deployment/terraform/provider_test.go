//go:build integration

package terraform_test

import (
	"bufio"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/tools"
	"github.com/kesita/platform/test/harness/child"
)

// prebuiltAzurerm is the release that test/setup.sh installs. conda-forge does not have the pinned one, whose build takes too long for CI.
const prebuiltAzurerm = "4.74.0"

// needsPinnedAzurerm reports whether a folder uses arguments that the prebuilt release lacks.
func needsPinnedAzurerm(folder string) bool {
	return slices.Contains([]string{"modules/environment", "modules/network", "modules/registry", "infra/foundation"}, folder)
}

func usesAzurerm(t *testing.T, folder string) bool {
	t.Helper()
	return strings.Contains(read(t, folder+"/versions.tf"), "hashicorp/azurerm")
}

// withPrebuiltAzurerm serves that release; Terraform does not check the version of a provider that is running already. On a machine
// without conda-forge, it serves the one from Terraform's registry. The variables are the provider's environment.
func (b bench) withPrebuiltAzurerm(t *testing.T, variables ...string) bench {
	t.Helper()
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	folder := cmp.Or(os.Getenv(tools.Variable), filepath.Join(cache, "kesita", "tools"))
	programs, err := filepath.Glob(filepath.Join(folder, "azurerm-"+prebuiltAzurerm, "plugins/*/hashicorp/azurerm/*/*/terraform-provider-*"))
	require.NoError(t, err)
	if len(programs) == 0 {
		t.Logf("make setup has not installed azurerm %s, so Terraform looks for the provider", prebuiltAzurerm)
		programs = []string{b.installProvider(t, "modules/registry", "azurerm")}
	}
	return b.serve(t, programs[0], "-debuggable", variables...)
}

// installProvider initialises a folder, and returns the program of one of its providers.
func (b bench) installProvider(t *testing.T, folder, name string) string {
	t.Helper()
	b.initialise(t, folder)
	programs, err := filepath.Glob(filepath.Join(b.folder, folder, ".terraform/providers/*/hashicorp", name, "*/*/terraform-provider-*"))
	require.NoError(t, err)
	require.Len(t, programs, 1)
	return programs[0]
}

// serve starts a provider once, for all commands. Terraform would start it several times for each run, which is most of their time.
func (b bench) serve(t *testing.T, program, debugFlag string, variables ...string) bench {
	t.Helper()
	provider := exec.CommandContext(t.Context(), program, debugFlag)
	provider.Env = append([]string{"TF_LOG_SDK=off", "GOGC=400"}, variables...)
	provider.Cancel = func() error { return provider.Process.Signal(os.Interrupt) } // so that it removes its socket
	provider.WaitDelay = time.Minute
	said, err := provider.StdoutPipe()
	require.NoError(t, err)
	running := child.Start(t, provider)
	t.Cleanup(func() { running.Wait() }) // the interrupt ends it, before child would kill it
	for lines := bufio.NewScanner(said); lines.Scan(); {
		if _, address, found := strings.Cut(lines.Text(), "TF_REATTACH_PROVIDERS="); found {
			b.terraformWith = append(b.terraformWith, "TF_REATTACH_PROVIDERS="+strings.Trim(address, "'"))
			return b
		}
	}
	t.Fatal("the provider did not say where it listens")
	return b
}
