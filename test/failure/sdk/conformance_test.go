//go:build nightly

package sdk_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

// The SDK's tests are the specification of its API. Here they get their contexts from
// coordination.NewContext, in adopted databases. To run one of them, use -run 'ThroughNewContext//TestSleep$'.
//
// Many of these tests assert a speed or depend on fixed sleeps, so they can fail on a busy machine
// even with plain DBOS. They first run side by side, and one that fails there gets two more tries
// alone. For the same reason this test is not parallel to the others in this package.
func TestTheSDKsOwnTestsPassThroughNewContext(t *testing.T) {
	s, tests := newSuite(t)
	var mu sync.Mutex
	var failed []sdkTest
	t.Run("together", func(t *testing.T) {
		for _, test := range tests {
			t.Run(test.name, func(t *testing.T) {
				t.Parallel()
				if err := s.run(t, test); err != nil {
					t.Log("will be tried again alone:", err)
					mu.Lock()
					defer mu.Unlock()
					failed = append(failed, test)
				}
			})
		}
	})
	t.Run("alone", func(t *testing.T) {
		for _, test := range failed {
			t.Run(test.name, func(t *testing.T) {
				if s.run(t, test) != nil {
					require.NoError(t, s.run(t, test), "repeat it with -run 'ThroughNewContext//^%s$', because the group \"alone\" is empty by itself", test.name)
				}
			})
		}
	})
}

// suite runs the SDK's tests, each in a new database.
type suite struct {
	program string
	server  *postgres.Server
	// skip is the pattern for -test.skip that matches the exceptions.
	skip      string
	databases atomic.Int64
}

// newSuite returns the suite, and the tests that must pass. Its server has the database "adopted",
// which is copied for each test that uses the default application name of the SDK's tests.
func newSuite(t *testing.T) (*suite, []sdkTest) {
	t.Helper()
	program, tests := compileThroughNewContext(t)
	server, err := postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{"max_connections": "400"}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.WithoutCancel(t.Context()))) })
	execute(t, server, "create database adopted")
	_, err = migrate.Adopt(t.Context(), server.AdminURL("adopted"), migrate.Adoption{Application: "test-app"})
	require.NoError(t, err)
	excepted := exceptions(t)
	tests = slices.DeleteFunc(tests, func(test sdkTest) bool { return slices.Contains(excepted, test.name) })
	return &suite{program: program, server: server, skip: exactly(excepted)}, tests
}

// run returns an error, with the end of the test's output, unless the test passed through Kesita.
func (s *suite) run(t *testing.T, test sdkTest) error {
	t.Helper()
	database, template := fmt.Sprint("conformance_", s.databases.Add(1)), "adopted"
	if test.namesApplications {
		template = "template1" // the first application that the test opens adopts it
	}
	execute(t, s.server, "create database "+database+" template "+template)
	defer execute(t, s.server, "drop database if exists "+database+" with (force)")
	c := exec.CommandContext(t.Context(), s.program, "-test.v", "-test.timeout=5m", "-test.run", "^"+test.name+"$", "-test.skip", s.skip)
	c.Dir, c.SysProcAttr = t.TempDir(), diesWithItsParent()
	c.Env = append(os.Environ(), "DBOS_SYSTEM_DATABASE_URL="+s.server.AdminURL(database))
	output, err := c.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, essentials(string(output)))
	}
	for _, want := range []string{"--- PASS: " + test.name + " (", "opened by coordination.NewContext"} {
		if !strings.Contains(string(output), want) {
			return fmt.Errorf("the output lacks %q:\n%s", want, essentials(string(output)))
		}
	}
	return nil
}

// essentials returns the end of a test's output, without routine log lines and passed subtests.
func essentials(output string) string {
	text := regexp.MustCompile(`(?m)^(.*level=INFO.*|=== .*|\s*--- PASS.*)\n`).ReplaceAllString(output, "")
	return text[max(0, len(text)-12000):]
}

// exceptions returns the names in exceptions.txt.
func exceptions(t *testing.T) (names []string) {
	t.Helper()
	text, err := os.ReadFile("exceptions.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, reason, _ := strings.Cut(line, ": ")
		require.NotEmpty(t, reason, line)
		names = append(names, name)
	}
	return names
}

// exactly returns the pattern for -test.skip that matches these tests and no others.
func exactly(names []string) string {
	patterns := []string{"^$"}
	for _, name := range names {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return strings.Join(patterns, "|")
}
