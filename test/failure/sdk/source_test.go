//go:build nightly

package sdk_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const sdk = "github.com/dbos-inc/dbos-transact-golang"

// change replaces a text of the SDK's chaos tests that stands there a number of times.
type change struct {
	old, new string
	times    int
}

// module is where the release that this repository links has its source.
func module(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(command(t, ".", nil, "go", "list", "-m", "-f", "{{.Dir}}", sdk))
}

// compile makes a program of the SDK's tests and returns its path.
func compile(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "tests")
	command(t, module(t), nil, "go", "test", "-c", "-vet=off", "-ldflags=-s", "-o", program, "./dbos")
	return program
}

func command(t *testing.T, dir string, environment []string, name string, args ...string) string {
	t.Helper()
	var out, complaint bytes.Buffer
	c := exec.CommandContext(t.Context(), name, args...)
	c.Dir, c.Stdout, c.Stderr = dir, &out, &complaint
	c.Env = append(os.Environ(), append(environment, "GOFLAGS=-mod=readonly")...)
	require.NoError(t, c.Run(), "%s %v: %s%s", name, args, out.String(), complaint.String())
	return out.String()
}

// entry is one line of tests.txt: a package, a top-level test, and why it is left out, or empty.
type entry struct{ folder, test, out string }

func list(t *testing.T) []entry {
	t.Helper()
	text, err := os.ReadFile("tests.txt")
	require.NoError(t, err)
	var entries []entry
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		head, out, left := strings.Cut(line, " out: ")
		fields := strings.Fields(head)
		require.Len(t, fields, 2, line)
		require.Equal(t, left, out != "", line)
		entries = append(entries, entry{fields[0], fields[1], out})
	}
	return entries
}

// chosen are the tests of a folder that are run.
func chosen(t *testing.T, folder string) []string {
	t.Helper()
	var names []string
	for _, e := range list(t) {
		if e.folder == folder && e.out == "" {
			names = append(names, e.test)
		}
	}
	require.NotEmpty(t, names)
	return names
}

// Every test that the SDK has is on the list, and nothing else is.
func TestTheListNamesEveryTestOfTheSDK(t *testing.T) {
	t.Parallel()
	dir := module(t)
	var has, lists []string
	for _, folder := range []string{"dbos", "chaos_tests"} {
		files, err := filepath.Glob(filepath.Join(dir, folder, "*_test.go"))
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(filepath.Clean(file))
			require.NoError(t, err)
			for _, match := range regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`).FindAllStringSubmatch(string(text), -1) {
				has = append(has, folder+" "+match[1])
			}
		}
	}
	for _, e := range list(t) {
		if !strings.Contains(e.test, "/") {
			lists = append(lists, e.folder+" "+e.test)
		}
	}
	require.ElementsMatch(t, has, lists)
}

// event is one line of go test -json.
type event struct{ Action, Test, Output string }

// result is what one run of tests came to.
type result struct {
	passed, skipped, failed []string
	said                    map[string]string
}

func resultOf(output string) result {
	r := result{said: map[string]string{}}
	for line := range strings.Lines(output) {
		var e event
		if json.Unmarshal([]byte(line), &e) != nil || e.Test == "" {
			continue
		}
		r.said[e.Test] += e.Output
		switch e.Action {
		case "pass":
			r.passed = append(r.passed, e.Test)
		case "skip":
			r.skipped = append(r.skipped, e.Test)
		case "fail":
			r.failed = append(r.failed, e.Test)
		}
	}
	return r
}

// left are the tests that did not pass: they failed, or did not run.
func (r result) left(tests []string) []string {
	return slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return slices.Contains(r.passed, name) })
}

// unlisted are what was skipped, but for the parts that the list names.
func (r result) unlisted(t *testing.T) []string {
	t.Helper()
	named := list(t)
	return slices.DeleteFunc(slices.Clone(r.skipped), func(name string) bool {
		return slices.ContainsFunc(named, func(e entry) bool { return e.out != "" && e.test == name })
	})
}

// complaints are the ends of what failed tests said.
func (r result) complaints() string {
	var all strings.Builder
	for _, name := range r.failed {
		text := r.said[name]
		fmt.Fprintf(&all, "%s: %s\n", name, text[max(0, len(text)-4000):])
	}
	return all.String()
}

// blamesAGuard reports whether a test that failed met one of Kesita's error codes or a deadlock, which a guard's lock could cause.
func (r result) blamesAGuard() bool {
	code := regexp.MustCompile(`SQLSTATE (KF|40P01)`)
	return slices.ContainsFunc(r.failed, func(name string) bool { return code.MatchString(r.said[name]) })
}

func TestOnlyARefusalOrADeadlockInAFailedTestBlamesAGuard(t *testing.T) {
	t.Parallel()
	ended := func(action, output string) result {
		return resultOf(fmt.Sprintf(`{"Action":"output","Test":"TestA","Output":%q}`+"\n"+`{"Action":%q,"Test":"TestA"}`, output, action))
	}
	require.True(t, ended("fail", "ERROR: refused (SQLSTATE KF001)").blamesAGuard())
	require.True(t, ended("fail", "ERROR: deadlock detected (SQLSTATE 40P01)").blamesAGuard())
	require.False(t, ended("fail", "expected CANCELLED, got PENDING").blamesAGuard())
	require.False(t, ended("pass", "ERROR: deadlock detected (SQLSTATE 40P01)").blamesAGuard())
}

// Without this a broken reader of results would let everything pass.
func TestAFailedASkippedAndAMissingTestAreNoticed(t *testing.T) {
	t.Parallel()
	r := resultOf(`{"Action":"pass","Test":"TestA"}
{"Action":"output","Test":"TestB","Output":"why"}
{"Action":"fail","Test":"TestB"}
{"Action":"skip","Test":"TestA/part"}
{"Action":"skip","Test":"TestSteps/ConflictingRunDisarmsDurableCancel"}
`)
	require.Equal(t, []string{"TestB", "TestC"}, r.left([]string{"TestA", "TestB", "TestC"}))
	require.Equal(t, []string{"TestA/part"}, r.unlisted(t))
	require.Contains(t, r.complaints(), "why")
}
