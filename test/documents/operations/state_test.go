//go:build nightly

package operations_test

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/documents/operations"
)

func noContext() context.Context { return context.Background() }

// What stands in a workflow's own data or in another program's output calls for nothing, however much it looks like a
// line of ours.
func TestTextInsideOfALineCallsForNothing(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	planted := line(slog.LevelError, event.RecoveryExhausted, event.AttemptsExhausted, slog.String("workflow_id", "planted"))
	for _, shape := range operations.Shapes() {
		for _, text := range []string{
			line(slog.LevelInfo, event.Startup, event.Started, slog.String("input", planted)),
			line(slog.LevelInfo, event.Startup, event.Started, slog.Any("input", map[string]string{"operation": "workflow_recovery_exhausted"})),
			"panic: " + planted, "said " + planted, `["operation", "workflow_recovery_exhausted"]`, "workflow_recovery_exhausted attempts_exhausted", "",
			`{"message":"{\"operation\":\"workflow_recovery_exhausted\",\"reason\":\"attempts_exhausted\"}"}`,
		} {
			require.Empty(t, fire(t, rules, shape, text), "%s: %s", shape.Name, text)
		}
	}
}

// Two windows that overlap see one line twice; it is one call for each workflow, and the mute covers the second.
func TestOneQuarantinedWorkflowIsOneCallAndTwoAreTwo(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	shape := operations.Shapes()[0]
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	lines := healthy(now.Add(10 * time.Minute))
	lines = append(lines, healthy(now)...)
	for _, id := range []string{"one", "one", "two"} {
		lines = append(lines, operations.Console{
			At: now.Add(-time.Minute), App: "ca-product", Replica: "r1",
			Line: line(slog.LevelError, event.RecoveryExhausted, event.AttemptsExhausted, slog.String("workflow_id", id)),
		})
	}
	for _, c := range []struct {
		later time.Duration
		want  []string
	}{{0, []string{"ca-product one", "ca-product two"}}, {5 * time.Minute, []string{"ca-product one", "ca-product two"}}, {10 * time.Minute, nil}} {
		require.Equal(t, c.want, rules.Fired(t, shape, now.Add(c.later), lines)["workflow_recovery_exhausted"], "%s later", c.later)
	}
	second := 5 * time.Minute
	require.GreaterOrEqual(t, time.Duration(rules.Alerts["workflow_recovery_exhausted"].Mute)*time.Minute, second)
}

// One service that falls silent is missed, whatever the other one writes; and one replica is too few.
func TestSilenceAndALoneReplicaAreSeenForEachService(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	for _, shape := range operations.Shapes() {
		fired := func(keep func(operations.Console) bool) map[string][]string {
			var lines []operations.Console
			for _, l := range healthy(now) {
				if keep(l) {
					lines = append(lines, l)
				}
			}
			return rules.Fired(t, shape, now, lines)
		}
		require.Empty(t, fired(func(operations.Console) bool { return true }), "%s: all is well", shape.Name)
		require.Equal(t, map[string][]string{"coordination_absent/product": {""}},
			fired(func(l operations.Console) bool { return l.App != "ca-product" }))
		require.Equal(t, map[string][]string{"live_replicas/corpus": {""}},
			fired(func(l operations.Console) bool { return l.App != "ca-corpus" || l.Replica != "r1" }))
		require.Empty(t, fired(func(l operations.Console) bool {
			return l.App != "ca-corpus" || l.Replica != "r1" && now.Sub(l.At) < 5*time.Minute
		}), "%s: one replica reports before the other when a service starts", shape.Name)
		require.Equal(t, map[string][]string{"coordination_absent/product": {""}, "coordination_absent/corpus": {""}},
			fired(func(operations.Console) bool { return false }), "a full quota is not health")
	}
}

// A worker that is unready and lives on is told of; one that turned ready again, or that ended, is not.
func TestALivingWorkerThatStaysUnreadyIsToldOf(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	type turn struct {
		minute float64
		text   string
	}
	lost := func(at float64) turn {
		return turn{at, line(slog.LevelWarn, event.Readiness, event.DatabaseDown)}
	}
	ready := func(at float64) turn { return turn{at, line(slog.LevelInfo, event.Readiness, event.Ready)} }
	alive := func(at float64) turn { return turn{at, line(slog.LevelInfo, event.Coordination, event.LeaseActive)} }
	for _, shape := range operations.Shapes() {
		for name, c := range map[string]struct {
			turns []turn
			fires bool
		}{
			"unready for long":                 {[]turn{ready(-60), lost(-30), alive(-1)}, true},
			"ready again":                      {[]turn{ready(-60), lost(-30), ready(-20), alive(-1)}, false},
			"unready again":                    {[]turn{lost(-30), ready(-20), lost(-10), alive(-1)}, true},
			"ended soon after":                 {[]turn{alive(-31), lost(-30), alive(-29)}, false},
			"unready for a moment":             {[]turn{lost(-1.5), alive(-0.5)}, false},
			"never ready, but also never lost": {[]turn{alive(-30), alive(-1)}, false},
		} {
			lines := healthy(now)
			for _, turn := range c.turns {
				at := now.Add(time.Duration(turn.minute * float64(time.Minute)))
				lines = append(lines, operations.Console{At: at, App: "ca-product", Replica: "r9", Line: turn.text})
			}
			fired := rules.Fired(t, shape, now, lines)
			require.Equal(t, c.fires, fired["dbos_readiness"] != nil, "%s: %s", shape.Name, name)
		}
	}
}

// A database that is away is one call, whoever ends for it and whatever each of them noticed first, and whenever the rules
// look. What is no sign of an outage calls beside it, and so does a worker that is cut off alone.
func TestOneOutageIsOneCall(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	shape := operations.Shapes()[0]
	rules.Only("database_unavailable", "executor_watchdog")
	began := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	at := func(app string, second int, level slog.Level, operation event.Operation, reason event.Reason) operations.Console {
		return operations.Console{At: began.Add(time.Duration(second) * time.Second), App: app, Replica: "r1", Line: line(level, operation, reason)}
	}
	unanswered := func(app string) (lines []operations.Console) {
		for _, second := range []int{5, 15, 30} {
			lines = append(lines, at(app, second, slog.LevelWarn, event.Coordination, event.RenewalFailed))
		}
		return lines
	}
	ended := func(app string, reason event.Reason) operations.Console {
		return at(app, 45, slog.LevelError, event.Watchdog, reason)
	}
	outage := slices.Concat(unanswered("ca-product"), unanswered("ca-product"), unanswered("ca-corpus"), unanswered("ca-corpus"), []operations.Console{
		ended("ca-product", event.RenewalStalled), ended("ca-product", event.ProbeStalled), ended("ca-corpus", event.ScanStalled), ended("ca-corpus", event.RenewalStalled),
	})
	for name, c := range map[string]struct {
		lines []operations.Console
		calls map[string][]string
	}{
		"everybody's database": {outage, map[string][]string{"database_unavailable": {""}}},
		"and a panic": {
			append(slices.Clone(outage), ended("ca-corpus", event.Panicked)),
			map[string][]string{"database_unavailable": {""}, "executor_watchdog": {"ca-corpus workflow_panicked"}},
		},
		"one worker's way": {
			append(unanswered("ca-product"), ended("ca-product", event.RenewalStalled)),
			map[string][]string{"executor_watchdog": {"ca-product renewal_stalled"}},
		},
	} {
		for first := 0; first < 300; first += 10 { // rules look every five minutes, nobody knows when
			calls := map[string][]string{}
			for look := range 5 {
				now := began.Add(time.Duration(first)*time.Second + time.Duration(5*look)*time.Minute)
				maps.Copy(calls, rules.Fired(t, shape, now, c.lines))
			}
			require.Equal(t, c.calls, calls, "%s, first look after %d s", name, first)
		}
	}
}
