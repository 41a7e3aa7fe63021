package timing_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
)

const page = "../../docs/internals.md"

// Only the tables of limits and sums are generated. When they change, correct the times in the rest of the page, in architecture.md
// and in failure-modes.md too.
//
//go:generate env UPDATE_PAGES=1 go test -run TestInternals_ListTheLimitsOfTheCode .
func TestInternals_ListTheLimitsOfTheCode(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(page)
	require.NoError(t, err)
	current := withTable(t, string(content), "limits", limitsTable())
	current = withTable(t, current, "sums", sumsTable(t))
	if os.Getenv("UPDATE_PAGES") != "" {
		require.NoError(t, os.WriteFile(page, []byte(current), 0o644))
		return
	}
	require.Equal(t, current, string(content), "stale: run go generate ./coordination/timing")
}

// withTable replaces the text between the marks of this name.
func withTable(t *testing.T, text, name, table string) string {
	t.Helper()
	begin, end := "<!-- "+name+": begin -->\n", "<!-- "+name+": end -->"
	before, rest, found := strings.Cut(text, begin)
	require.True(t, found, "%s has no line %s", page, begin)
	_, after, found := strings.Cut(rest, end)
	require.True(t, found, "%s has no line %s", page, end)
	return before + begin + table + end + after
}

type limit struct {
	name    string
	value   time.Duration
	meaning string
}

func limits() []limit {
	p := timing.Production()
	return []limit{
		{"lease", p.Lease, "how long a lease is valid after a renewal"},
		{"look", timing.Look, "the time between two polls of the peers"},
		{"silence", timing.Silence, "how long a worker may begin no statement, unless `KESITA_SILENCE_TIME` is set"},
		{"renew", p.Renew, "the time between two renewals"},
		{"renew attempt", p.RenewAttempt, "the timeout of one renewal, once it has a connection"},
		{"lease check", p.LeaseCheck, "the timeout of the lease check before a step or an outbound call"},
		{"scan", p.Scan, "the time between two scans for expired leases"},
		{"canary", p.Probe, "the time between two canaries"},
		{"canary poll", p.ProbePoll(), "the polling interval of the canary's private queue"},
		{"queue poll", p.QueuePoll, "the longest time between two polls of a queue; a notification normally starts work much sooner"},
		{"monitor", p.Monitor, "the time between two checks for stalled queues"},
		{"summary", p.Summary, "the time between two checks for stuck work, and between two summary lines in the log"},
		{"watchdog", p.Watchdog, "how long a worker may go without a successful renewal, scan or canary"},
		{"forced exit", p.ForcedExit, "the time from the watchdog's decision to the end of the process"},
		{"drain", p.Drain(), "how long a stopping worker lets its steps finish, unless `KESITA_DRAIN_TIME` is set"},
		{"shutdown", p.Shutdown, "the time allowed for an orderly stop, including the default drain"},
		{"startup cap", p.StartupCap, "the longest pause between two attempts to start"},
		{"transaction", p.Transaction, "how long a transaction of Kesita's own pools may write, and how long a lost worker's transaction may hold up its takeover"},
		{"idle in transaction", p.IdleInTransaction, "how long a transaction of Kesita's own pools may be idle"},
		{"connect", p.Connect, "the timeout for opening a connection, for each address of the URL"},
		{"silent peer", p.SilentPeer, "how long the other end of a TCP connection may fail to acknowledge"},
		{"claim backoff", p.ClaimBackoff, "the SDK's longest pause after conflicting polls"},
		{"claim jitter", p.BacklogStall(0) - p.ClaimBackoff - 2*p.Monitor, "the most that the SDK adds to that pause at random"},
		{"unrun claim", p.UnrunClaim, "how long a claimed workflow may go without running before it returns to its queue"},
		{"claim check", p.UnrunClaim / 3, "the time between two checks for such workflows"},
		{"hung workflow", p.HungWorkflow, "how long a workflow may spend between two steps before it is reported"},
		{"probation", p.Probation, "how long held workflows must run without a crash before the next group returns"},
		{"step execute", p.StepExecute, "the time budget of one step"},
		{"step cooperate", p.StepCooperate, "how long a cancelled step has to return"},
	}
}

func limitsTable() string {
	var table strings.Builder
	table.WriteString("| limit | time | meaning |\n| --- | --- | --- |\n")
	for _, l := range limits() {
		fmt.Fprintf(&table, "| %s | %g s | %s |\n", l.name, l.value.Seconds(), l.meaning)
	}
	return table.String()
}

func sumsTable(t *testing.T) string {
	t.Helper()
	known := limits()
	var table strings.Builder
	table.WriteString("| case | time | sum of limits |\n| --- | --- | --- |\n")
	for _, row := range []struct{ what, terms string }{
		{"a background task that keeps failing", "watchdog + forced exit"},
		{"a claimed workflow that does not run", "unrun claim + claim check"},
		{"a workflow that hangs between steps", "hung workflow + summary"},
		{"a stalled or blocked queue", "claim backoff + claim jitter + monitor + monitor"},
		{"a stranded version, an unknown owner or a missing ID", "summary + summary"},
		{"an overdue takeover", "scan + queue poll + transaction + summary + summary"},
	} {
		var total time.Duration
		for name := range strings.SplitSeq(row.terms, " + ") {
			i := slices.IndexFunc(known, func(l limit) bool { return l.name == name })
			require.GreaterOrEqual(t, i, 0, "no limit is called %q", name)
			total += known[i].value
		}
		fmt.Fprintf(&table, "| %s | %g s | %s |\n", row.what, total.Seconds(), row.terms)
	}
	return table.String()
}
