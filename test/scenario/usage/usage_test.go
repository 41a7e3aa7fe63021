//go:build nightly

// Package usage_test uses the demo as a person does: it runs the commands that the demo prints, interrupts it, and leaves while
// it still writes.
package usage_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/harness/leak"
)

const (
	patience = 4 * time.Minute
	poll     = 20 * time.Millisecond
)

// program is the path of the program; TestMain builds it as make demo does.
//
//policy:allow the tests of this package share one build
var program string

func TestMain(m *testing.M) {
	folder, err := os.MkdirTemp("", "usage-")
	if err != nil {
		panic(err)
	}
	program = filepath.Join(folder, "scenario")
	if out, err := exec.Command("bash", "../build.sh", "demo", program).CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, out))
	}
	if err := os.WriteFile(filepath.Join(folder, "browser"), []byte("#!/bin/sh\necho \"$1\" >>\"$0.opened\"\n"), 0o700); err != nil {
		panic(err)
	}
	code := m.Run()
	_ = os.RemoveAll(folder) // a temporary folder
	os.Exit(code)
}

// stage is taken by one run at a time: a worker that gets no processor for seconds ends itself.
//
//policy:allow see above
var stage sync.Mutex

// demo is one run, with a temporary folder of its own.
type demo struct {
	process   *child.Process
	temporary string
	output    child.Buffer
}

func (d *demo) said() string { return d.output.String() }

// start starts the program; its output goes to out, or else is kept.
func start(t *testing.T, out io.Writer, args ...string) *demo {
	t.Helper()
	stage.Lock()
	t.Cleanup(stage.Unlock)
	d := &demo{}
	if out == nil {
		out = &d.output
	}
	var err error
	d.temporary, err = os.MkdirTemp("", "demo-") // not t.TempDir: the account that runs PostgreSQL for root must reach it
	require.NoError(t, err)
	require.NoError(t, os.Chmod(d.temporary, 0o755))
	t.Cleanup(func() { _ = os.RemoveAll(d.temporary) })
	// Twice the demo's own timing: a machine that runs other tests, too, can keep it.
	command := exec.Command(program, append([]string{"demo", "--timing", "0.2"}, args...)...)
	command.Env = append(os.Environ(), "TMPDIR="+d.temporary, "BROWSER="+filepath.Join(filepath.Dir(program), "browser"))
	command.Stdout, command.Stderr = out, out
	d.process = child.Start(t, command)
	return d
}

// await waits until the program has said something.
func (d *demo) await(t *testing.T, pattern string) []string {
	t.Helper()
	expression := regexp.MustCompile(pattern)
	require.Eventually(t, func() bool { return !d.process.Running() || expression.MatchString(d.said()) }, patience, poll)
	found := expression.FindStringSubmatch(d.said())
	require.NotNil(t, found, "%s in\n%s", pattern, d.said())
	return found
}

// end waits for the exit status, and makes sure that nothing is left: no process, and no file but those named.
func (d *demo) end(t *testing.T) int {
	t.Helper()
	status := d.process.Wait()
	running, err := exec.Command("ps", "-eo", "args").Output()
	require.NoError(t, err)
	require.NotContains(t, string(running), d.temporary, "a server is left")
	require.NotContains(t, string(running), program, "a worker is left")
	return status
}

func (d *demo) left(t *testing.T) []string {
	t.Helper()
	left, err := filepath.Glob(filepath.Join(d.temporary, "*"))
	require.NoError(t, err)
	return left
}

// command is what the demo prints below a label.
func (d *demo) command(t *testing.T, label string) string {
	t.Helper()
	return d.await(t, `(?m)^  `+label+`\n    (.+)$`)[1]
}

// shell runs a command in a shell that has read the environment file.
func (d *demo) shell(t *testing.T, line string) string {
	t.Helper()
	shell := exec.CommandContext(t.Context(), "sh", "-eu", "-c", d.command(t, "in another shell, first")+"\n"+line)
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")}
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s\n%s", line, out)
	return string(out)
}

func TestTheCommandsOfADemoThatStaysUpWork(t *testing.T) {
	t.Parallel()
	logs := t.TempDir()
	d := start(t, nil, "--keep", "--logs", logs)
	d.await(t, `Still running`)
	require.Contains(t, d.said(), "Every rule held.")

	address := d.command(t, "the console, in a browser")
	page := d.shell(t, "curl -sf "+address)
	require.Contains(t, page, "product-run")
	require.Regexp(t, `of product (was|were)\s+put back when \w+ had no connection left`, page)
	// In the demo's timing, the frozen worker's lease expires at about the time at which its silence counts.
	require.Regexp(t, `of corpus (was|were)\s+put back when (the lease of \w+ had expired|.*had fallen silent)`, page)
	opened, err := os.ReadFile(filepath.Join(filepath.Dir(program), "browser.opened"))
	require.NoError(t, err)
	require.Contains(t, string(opened), address)

	require.Contains(t, d.shell(t, d.command(t, "submit a text")), "done")
	require.Contains(t, d.shell(t, d.command(t, "index one of the documents")), "done")
	require.Contains(t, d.shell(t, d.command(t, "search")), "«")
	leases := d.shell(t, d.command(t, "look at the leases"))
	require.Equal(t, 4, strings.Count(leases, " active "), leases)
	d.shell(t, d.command(t, `is all well\?`))
	require.Contains(t, d.shell(t, d.command(t, `is it ready\?`)), "ready")
	require.FileExists(t, strings.Trim(strings.TrimPrefix(d.command(t, "watch its log"), "tail -f "), "'"))

	d.shell(t, d.command(t, "kill corpus-2"))
	d.await(t, `corpus-2 ended \(signal: killed\) and is started again`)
	d.shell(t, d.command(t, "freeze product-1 past its lease"))
	d.await(t, `(?s)corpus-2 ended.*product-1 ended \(exit status 75\) and is started again`)

	environment, err := os.ReadFile(strings.Trim(strings.TrimPrefix(d.command(t, "in another shell, first"), ". "), "'"))
	require.NoError(t, err)
	d.process.Signal(t, syscall.SIGINT)
	require.Equal(t, coordination.ExitClean, d.end(t), d.said())
	require.Empty(t, d.left(t))
	passwords := regexp.MustCompile(`://\w+:([^@]+)@`).FindAllStringSubmatch(string(environment), -1)
	require.Len(t, passwords, 8)
	files, err := filepath.Glob(filepath.Join(logs, "*"))
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, password := range passwords {
			require.Empty(t, leak.Secrets(string(text), password[1]), file)
		}
	}
}

// Whenever it is told to end, it leaves nothing: no process, no folder, also when it is told twice.
func TestAnInterruptLeavesNothing(t *testing.T) {
	t.Parallel()
	for stage, mark := range map[string]string{
		"WhileTheDatabaseIsMade": "PostgreSQL", "WhileWorkAndWorkersAreThere": "submitted", "WhileAPeerWaits": "froze",
	} {
		t.Run(stage, func(t *testing.T) {
			t.Parallel()
			d := start(t, nil)
			d.await(t, mark)
			d.process.Signal(t, syscall.SIGINT)
			_ = syscall.Kill(d.process.PID(), syscall.SIGINT) // it may be gone already
			require.Equal(t, 130, d.end(t), d.said())
			require.Empty(t, d.left(t))
		})
	}
}

// A peer that dies too is started again and the work is done, but that is not how it should be.
func TestABrokenRuleEndsWithStatusOneAndKeepsTheLogs(t *testing.T) {
	t.Parallel()
	d := start(t, nil)
	d.await(t, `killed product-`)
	running, err := exec.Command("ps", "-eo", "pid,args").Output()
	require.NoError(t, err)
	peer := regexp.MustCompile(`(\d+) `+program+` worker product`).FindAllSubmatch(running, -1)
	require.Len(t, peer, 1)
	pid, err := strconv.Atoi(string(peer[0][1]))
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	require.Equal(t, 1, d.end(t), d.said())
	require.Contains(t, d.said(), "Broken: no other worker ended")
	logs := d.await(t, `Logs of every process: (.+)`)[1]
	require.Equal(t, []string{logs}, d.left(t))
	require.FileExists(t, filepath.Join(logs, "product-1.log"))
	require.FileExists(t, filepath.Join(logs, "postgresql.log"))
}

// `make demo | head`: it goes on to its end, and leaves nothing.
func TestADemoWhoseReaderLeftCleansUp(t *testing.T) {
	t.Parallel()
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	d := start(t, writer)
	require.NoError(t, writer.Close())
	_, err = reader.Read(make([]byte, 1))
	require.NoError(t, err)
	require.NoError(t, reader.Close())
	require.Equal(t, coordination.ExitClean, d.end(t))
	require.Empty(t, d.left(t))
}
