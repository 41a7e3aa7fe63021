//go:build integration

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/test/harness/sequence"
)

// program is the path of the program; TestMain builds it as make demo does.
//
//policy:allow the tests of this package share one build
var program string

func TestMain(m *testing.M) {
	folder, err := os.MkdirTemp("", "scenario-")
	if err != nil {
		panic(err)
	}
	program = filepath.Join(folder, "demo")
	if out, err := exec.Command("bash", "build.sh", "demo", program).CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, out))
	}
	code := m.Run()
	_ = os.RemoveAll(folder) // a temporary folder
	os.Exit(code)
}

// demo runs the program with a temporary folder of its own, and returns what it left there.
func demo(t *testing.T, args ...string) (code int, out string, left []string) {
	t.Helper()
	temporary, err := os.MkdirTemp("", "scenario-") // not t.TempDir: the account that runs PostgreSQL for root must reach it
	require.NoError(t, err)
	require.NoError(t, os.Chmod(temporary, 0o755))
	t.Cleanup(func() { _ = os.RemoveAll(temporary) })
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	process := exec.CommandContext(ctx, program, append([]string{"demo"}, args...)...)
	process.Env = append(os.Environ(), "TMPDIR="+temporary)
	said, err := process.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		require.NoError(t, err)
	}
	left, err = filepath.Glob(filepath.Join(temporary, "*"))
	require.NoError(t, err)
	return process.ProcessState.ExitCode(), string(said), left
}

// Documents are worked on while a worker of each service is lost; those that cannot be read are refused by name, and nobody logs
// what is in one of them.
func TestADemoLosesWorkersAndNothingElse(t *testing.T) {
	t.Parallel()
	folder, logs := t.TempDir(), t.TempDir()
	const good = "good & größer.md"
	text := "# Light\n\nThe prism parts the light. The light is white, not " + leak.Secret() + "."
	require.NoError(t, os.WriteFile(filepath.Join(folder, good), []byte(text), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "second.txt"), []byte("A second prism."), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "noise.bin"), bytes.Repeat([]byte{0, 0xff, 7}, 1000), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "empty.txt"), nil, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "huge.txt"), nil, 0o600))
	require.NoError(t, os.Truncate(filepath.Join(folder, "huge.txt"), 200<<20))
	require.NoError(t, syscall.Mkfifo(filepath.Join(folder, "pipe.txt"), 0o600))

	// Twice the demo's own timing: a machine that runs other tests, too, can keep it.
	code, out, left := demo(t, "--docs", folder, "--logs", logs, "--timing", "0.2")
	require.Equal(t, coordination.ExitClean, code, out)
	require.Empty(t, left)
	for _, told := range []string{
		`killed product-[12] in the middle of [1-9]`, `froze corpus-[12] in the middle of [1-9]`, `Every rule held\.`,
		`(?s)waits for its user.*froze corpus.*killed product.*the user answers.*is in the old library`,
		`resumed +product-`, `resumed +corpus-`, `«`, `noise\.bin +corpus +document_is_binary`, `empty\.txt +corpus +document_has_no_text`,
		`huge\.txt +corpus +document_too_large`, `pipe\.txt +product +not a file`,
		`(?s)misfit order-1 orders-v1 .*misfit order-3 .*orders-v2 is refused.*fits order-1 `, `order-3 +reserve on orders-v1, ship on orders-v3`,
	} {
		require.Regexp(t, told, out)
	}
	for _, name := range []string{"product-1", "product-2", "corpus-1", "corpus-2"} {
		log, err := os.ReadFile(filepath.Join(logs, name+".log"))
		require.NoError(t, err)
		leak.Check(t, name, string(log), "")
	}
	require.FileExists(t, filepath.Join(logs, "postgresql.log"))
	sequence.Compare(t, "kill or early kill", timing.Production().Scale(0.2), takeover(t, out, "killed"))
	sequence.Compare(t, "freeze or early freeze", timing.Production().Scale(0.2), takeover(t, out, "frozen"))
}

// takeover is what a demo printed of the worker that it lost, in the words of the recovery page.
func takeover(t *testing.T, out, how string) (story []sequence.Event) {
	t.Helper()
	_, rows, found := strings.Cut(out, "in seconds since it was "+how+"\n")
	require.True(t, found)
	rows, _, _ = strings.Cut(rows, "\n\n")
	lost, kinds := "", map[string]string{"lease revoked": "revoked", "reenqueued": "reenqueued", "resumed": "resumed", "finished": "finished"}
	for _, row := range regexp.MustCompile(`(?m)^ +([+-][\d.]+) +(\S+(?: \S+)*) {2,}(\S+)(?: +last renewed at ([+-][\d.]+) s)?`).FindAllStringSubmatch(rows, -1) {
		at, kind := row[1], kinds[row[2]]
		if row[4] != "" {
			at, kind, lost = row[4], "renewed", row[3]
		}
		if kind != "" {
			seconds, err := strconv.ParseFloat(at, 64)
			require.NoError(t, err)
			story = append(story, sequence.Event{Seconds: seconds, Kind: kind, Who: row[3], Of: lost})
		}
	}
	return story
}

func TestInputThatCannotBeUsedIsRefusedBeforeAnythingStarts(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	file := filepath.Join(folder, "file.txt")
	require.NoError(t, os.WriteFile(file, []byte("text"), 0o600))
	garbage := filepath.Join(folder, "garbage")
	require.NoError(t, os.MkdirAll(filepath.Join(garbage, ".git"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(garbage, ".git", "config"), []byte("text"), 0o600))
	for name, test := range map[string]struct{ flag, value, says string }{
		"missing folder":      {"--docs", filepath.Join(folder, "nowhere"), "no such file or directory"},
		"a file":              {"--docs", file, "not a directory"},
		"only hidden files":   {"--docs", garbage, "DOCS has no document that can be read"},
		"unknown timing":      {"--timing", "slow", "TIMING is not understood"},
		"nothing can be read": {"--docs", unreadable(t), `noise\.bin: `},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, out, left := demo(t, test.flag, test.value)
			require.Equal(t, coordination.ExitUsage, code, out)
			require.Regexp(t, test.says, out)
			require.NotContains(t, out, "PostgreSQL")
			require.Empty(t, left)
		})
	}
}

func unreadable(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "noise.bin"), bytes.Repeat([]byte{0, 0xff, 7}, 1000), 0o600))
	return folder
}

func TestNamesAndTextsOfOthersStayOnTheirLine(t *testing.T) {
	t.Parallel()
	require.Equal(t, "two lines?[2J", printable("two\nlines\x1b[2J"))
}

func TestAnUnknownTextIsSearchedForTheLongWordThatItUsesMost(t *testing.T) {
	t.Parallel()
	require.Equal(t, "prisms", query("The light of the sun: the prisms part it, and the prisms join it."))
	require.Equal(t, "a", query("a"))
}
