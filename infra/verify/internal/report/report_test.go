//go:build integration

package report_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/report"
)

func shell(t *testing.T, script string) string {
	said, err := exec.CommandContext(t.Context(), "sh", "-euc", script).CombinedOutput()
	require.NoError(t, err, "%s", said)
	return strings.TrimSpace(string(said))
}

func TestBegin_DeletesTheReportAtTheRootOfTheModule(t *testing.T) {
	module := t.TempDir()
	t.Chdir(module)
	shell(t, "mkdir -p .release deploy/staging; touch go.mod .release/report.json")
	t.Chdir(filepath.Join(module, "deploy", "staging"))
	file := report.Begin(t, "")
	require.Equal(t, filepath.Join(module, ".release", "report.json"), file)
	require.NoFileExists(t, file)
}

func TestRevision_IgnoresTheFilesThatAReleaseWrites(t *testing.T) {
	t.Chdir(t.TempDir())
	const write = `for file in release.auto.tfvars.json evidence.json namespace.json .terraform.lock.hcl ../../.release/report.json; do
		echo x >>deploy/staging/$file; done; `
	commit := shell(t, "mkdir -p .release deploy/staging; touch go.mod deploy/staging/main.tf; "+write+
		"git init -q -b main; git add -f .; git -c user.name=a -c user.email=a@example.com commit -qm first; git rev-parse HEAD")
	shell(t, write)
	require.Equal(t, commit, report.Revision(t, "deploy/staging"))
	shell(t, "echo x >deploy/staging/main.tf")
	require.Equal(t, commit+"-dirty", report.Revision(t, "deploy/staging"))
}

func TestReport_IsOfARunThatHappenedAndPassed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "report.json")
	t.Setenv("REPORT", file)
	run := func() string {
		said, _ := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "./testdata/team").CombinedOutput()
		text, err := os.ReadFile(file)
		require.NoError(t, err, "%s", said)
		require.NoError(t, os.Remove(file))
		return string(text)
	}
	require.NotContains(t, run(), "false")
	require.NotContains(t, run(), "false") // a cached result would write no report
	t.Setenv("FAIL", "afterwards")
	require.Contains(t, run(), `"TestStaging": false`)
}

func TestNotDeployed_NamesWhatWasBuiltAndDoesNotRun(t *testing.T) {
	require.Equal(t, []string{"seed"}, report.NotDeployed(release.Digests{"shop": "a", "seed": "b"}, release.Digests{"shop": "c"}))
}

func TestRevision_IsTheApplicationsWhenTheTestHasItsOwnModule(t *testing.T) {
	t.Chdir(t.TempDir())
	commit := shell(t, "mkdir -p deploy/staging; touch go.mod main.go deploy/staging/go.mod; "+
		"git init -q -b main; git add .; git -c user.name=a -c user.email=a@example.com commit -qm first; git rev-parse HEAD")
	t.Chdir("deploy/staging")
	report.Write(t, report.Begin(t, "../../.release/report.json"), release.Evidence{})
	require.Empty(t, shell(t, "git status --porcelain"))
	require.Equal(t, commit, report.Revision(t, "."))
	shell(t, "echo x >../../main.go")
	require.Equal(t, commit+"-dirty", report.Revision(t, "."))
}
