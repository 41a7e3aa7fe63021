package event_test

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
)

// deciders are the files that choose the reason of an operation's line at run time; everywhere else both stand in the call.
func deciders() map[event.Operation][]string {
	verdicts := []string{
		"../open.go", "../services.go", "../transport.go", "../monitor/queues.go", "../workflow/register.go", "../workflow/panic.go", "../workflow/step.go",
	}
	return map[event.Operation][]string{
		event.Startup:           {"../errors.go"},
		event.Watchdog:          verdicts,
		event.Readiness:         append([]string{"../health.go", "../monitor/readiness.go"}, verdicts...), // an ended worker's is its verdict
		event.Shutdown:          {"../stop.go"},
		event.Recovery:          {"../recovery/takeover.go", "../monitor/stuck_work.go"},
		event.RecoveryExhausted: {"../recovery/quarantine.go"},
		event.Stray:             {"../recovery/claims.go"},
		event.Workflow:          {"../log.go", "../workflow/step.go"},
	}
}

// A line that the catalog has and no code writes is an alert that never calls.
func TestEveryLineOfTheCatalogIsWrittenSomewhere(t *testing.T) {
	t.Parallel()
	names := declared(t)
	pairs := written(t, names)
	for _, line := range event.Catalog() {
		if pairs[string(line.Operation)+" "+string(line.Reason)] != "" {
			continue
		}
		require.True(t, slices.ContainsFunc(deciders()[line.Operation], func(file string) bool { return decides(t, file, line.Reason, names) }),
			"no code writes %s %s", line.Operation, line.Reason)
	}
}

// decides reports whether a file names a reason.
func decides(t *testing.T, file string, reason event.Reason, names map[string]string) bool {
	t.Helper()
	source, err := os.ReadFile(file)
	require.NoError(t, err)
	return slices.ContainsFunc(regexp.MustCompile(`event\.(\w+)`).FindAllStringSubmatch(string(source), -1), func(found []string) bool {
		return names[found[1]] == string(reason)
	})
}
