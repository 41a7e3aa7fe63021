//go:build nightly

package sdk_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sdkTest is a top-level test of the SDK that gets its context from Kesita.
type sdkTest struct {
	name string
	// namesApplications is set if the test chooses application names instead of using the default.
	namesApplications bool
}

// compileThroughNewContext builds the SDK's tests so that they call coordination.NewContext.
// It changes only test files, in a copy of the release that the go command selects. `make newest`
// selects another release through GOFLAGS.
func compileThroughNewContext(t *testing.T) (program string, tests []sdkTest) {
	t.Helper()
	source, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", sdk).Output()
	require.NoError(t, err)
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	dir := t.TempDir()
	own := filepath.Join(dir, "sdk")
	require.NoError(t, os.CopyFS(own, os.DirFS(strings.TrimSpace(string(source)))))
	files, err := filepath.Glob(filepath.Join(own, "dbos", "*_test.go"))
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		adapted, found := adapt(string(text))
		tests = append(tests, found...)
		require.NoError(t, os.WriteFile(file, []byte(adapted), 0o600))
	}
	require.Greater(t, len(tests), 150)
	for _, name := range []string{"hook_test.go", "open_test.go"} {
		text, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(own, "dbos", "kesita_"+name), text, 0o600))
	}
	// In a workspace, the SDK's tests can import Kesita while Kesita imports the copy.
	workspace := []string{"GOWORK=" + filepath.Join(dir, "go.work")}
	command(t, dir, workspace, "go", "work", "init", own, root)
	program = filepath.Join(dir, "tests")
	// Of the GOFLAGS of `make newest`, only the overlay that admits a new release applies: a workspace allows no -modfile.
	overlay := regexp.MustCompile(`-overlay=[^']+`).FindAllString(os.Getenv("GOFLAGS"), 1)
	command(t, own, workspace, "go", slices.Concat([]string{"test", "-c", "-vet=off", "-ldflags=-s", "-o", program}, overlay, []string{"./dbos"})...)
	return program, tests
}

// selfOpening lists the tests that call NewContext themselves and are run too. The remaining ones are
// about SQLite, Conductor, the SDK's migrations, its enterprise features, its admin server, its
// client, executor IDs or pools that the caller supplies. A name may exist in only one release.
func selfOpening() []string {
	return []string{
		"TestConcurrentLaunchOnlyStartsOnce", "TestConcurrentShutdownDoesNotWaitTwice", "TestContext", "TestLifecycleRequiresRootContext",
		"TestLocalWaitersAreWokenWithoutTheDatabase", "TestLogger", "TestPatching", "TestRunWorkflowBeforeLaunchFails",
		"TestWorkflowPanicIsRecovered",
	}
}

// adapt routes one of the SDK's test files through the hooks in testdata, and returns the tests in
// it that then use Kesita.
func adapt(text string) (adapted string, tests []sdkTest) {
	function := regexp.MustCompile(`(?ms)^func (\w+)\(t \*testing\.T[^\n]*\{$.*?\n\}`)
	adapted = function.ReplaceAllStringFunc(text, func(body string) string {
		switch name := function.FindStringSubmatch(body)[1]; {
		case name == "setupDBOS":
			return strings.ReplaceAll(body, " NewContext(", " OpenForTest(")
		case name == "TestRecvStepConflict":
			// It cancels a workflow that it takes to be waiting, but Recv may still be recording its deadline. The lease check widens that gap.
			tests = append(tests, sdkTest{name: name})
			const waiting = "return sysDB.RecvNotifier.WaiterCount(payload) == 1"
			return strings.ReplaceAll(body, waiting, "steps, _ := GetWorkflowSteps(dbosCtx, workflowID); "+waiting+" && len(steps) == 1")
		case slices.Contains(selfOpening(), name):
			tests = append(tests, sdkTest{name: name})
			return strings.ReplaceAll(body, " NewContext(", " openInTheTestsDatabase(")
		case strings.HasPrefix(name, "Test") && strings.Contains(body, "setupDBOS("):
			tests = append(tests, sdkTest{name: name, namesApplications: strings.Contains(body, "appName:")})
		}
		return body
	})
	// One test uses DBOS__VMID to get two executors. NewContext refuses that variable, and gives each
	// context an ID of its own.
	adapted = regexp.MustCompile(`os\.Setenv\("DBOS__VMID", "worker\d"\)`).ReplaceAllString(adapted, "")
	adapted = regexp.MustCompile(`assert\.Equal\(t, "worker\d", `).ReplaceAllString(adapted, "assert.NotEmpty(t, ")
	// Another writes a pending workflow without an executor through the SDK's internals, and then its outcome. A worker records
	// outcomes only for its own claims.
	const unclaimed = `Name: "fenced", Status: WorkflowStatusPending,`
	adapted = strings.ReplaceAll(adapted, unclaimed, unclaimed+" ExecutorID: dbosCtx.GetExecutorID(),")
	return strings.ReplaceAll(adapted, "recoverPendingWorkflows(", "recoverForTest("), tests
}
