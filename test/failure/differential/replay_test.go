//go:build integration

package differential_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
)

const interpreter = "github.com/kesita/platform/test/failure/differential/interpreter"

// rebuild returns the path of an interpreter with harmless changes, after which its functions have other lines and addresses.
func rebuild(t *testing.T) string {
	t.Helper()
	const addition = "\nfunc init() { defer func() { _ = os.Getenv(\"A FURTHER STRING\") }() }\n\n"
	return buildEdited(t, "interpret.go", func(source string) string {
		edited := strings.Replace(strings.ReplaceAll(source, "{\n", "{\n// a comment\n"), "\n// forever ", addition+"// forever ", 1)
		require.Contains(t, edited, addition)
		return edited
	})
}

// buildEdited returns the path of an interpreter in which one file is edited.
func buildEdited(t *testing.T, file string, edit func(source string) string) string {
	t.Helper()
	original, err := filepath.Abs(filepath.Join("interpreter", file))
	require.NoError(t, err)
	source, err := os.ReadFile(original)
	require.NoError(t, err)
	edited := edit(string(source))
	require.NotEqual(t, string(source), edited)
	dir := t.TempDir()
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{original: filepath.Join(dir, "edited.go")}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "edited.go"), []byte(edited), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600))
	binary := filepath.Join(dir, "rebuilt")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, interpreter).CombinedOutput()
	require.NoError(t, err, string(out))
	return binary
}

// checkReplays runs the replay check beside the processes, with their binary and with the rebuilt one.
func (w *world) checkReplays() {
	allFit := regexp.MustCompile(`(?m)^replay check with version \S+: fits \d+$`)
	same := func(environ []string) *harness.Worker { return harness.StartProgram(w.t, interpreter, environ) }
	for _, start := range []starter{same, w.starter(w.rebuilt, "rebuilt")} {
		check := w.replay("check", start)
		assert.Zero(w.t, check.ExitCode(w.t))
		assert.Regexp(w.t, allFit, check.Logs())
		assert.NotContains(w.t, check.Logs(), "no worker has recorded")
	}
}

type starter func(environ []string) *harness.Worker

func (w *world) starter(binary, version string) starter {
	return func(environ []string) *harness.Worker {
		return harness.StartBinary(w.t, binary, append(environ, "VERSION="+version))
	}
}

// replay runs a process with this KESITA_REPLAY, and returns it when it has exited.
func (w *world) replay(mode string, start starter) *harness.Worker {
	server := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		var note program.Note
		if json.NewDecoder(request.Body).Decode(&note) == nil { // or the check has exited
			assert.NotEqual(w.t, program.Begins, note.Moment, "the check runs %s", note.Op)
			assert.False(w.t, w.pretends(note), "in the check, a deferred call of %s sees a success", note.Workflow)
			_, _ = fmt.Fprint(response, "{}")
		}
	}))
	defer server.Close()
	environ := []string{"DATABASE_URL=" + w.replicas[0].url, "TEST_URL=" + server.URL, "KESITA=1", "KESITA_REPLAY=" + mode}
	const tries = 3 // a busy machine can make a connection time out
	check := start(environ)
	for try := 1; check.ExitCode(w.t) != 0 && try < tries && strings.Contains(check.Logs(), "failed to connect"); try++ {
		check = start(environ)
	}
	return check
}

// pretends reports whether a deferred call has seen neither an error nor the output of the whole workflow.
func (h *history) pretends(n program.Note) bool {
	return n.Moment == program.Succeeds && n.Output != h.workflows[n.Workflow].Output()
}
