//go:build integration

package differential_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
)

// wanted are the situations that CI must meet.
var wanted = []string{
	"step", "transaction", "refusal", "parallel", "sleep", "receive", "get-event", "set-event", "write", "close", "child",
	"queue serial", "queue pair", "queue local", "queue keyed", "priorities", "a workflow that fails", "a refusal with the code of an outage",
	"rolling restart", "kill", "reset all connections", "close all connections", "end the sessions", "lock",
	"switch over", "restart the server for longer than a lease", "make the server read-only for longer than a lease",
	"two kills in a step between two writes to a stream",
	"a cut in the step of a parent whose limited child is in a step",
	"a cut beside a step that its workflow does not wait for",
	"a rolling restart during a stubborn step",
	"four kills while a workflow waits",
	"an anonymous step", "an anonymous transaction", "a step behind a lock", "an exclusive workflow", "a tracked workflow",
}

// A change to the generator changes the program of every seed. If this test then fails, it names seeds that would do.
func TestTheQuickSeedsCoverEveryOperationAndEvent(t *testing.T) {
	t.Parallel()
	seeds, err := parseSeeds(quickSeeds)
	require.NoError(t, err)
	var met []map[string]bool
	for _, seed := range seeds {
		met = append(met, situations(program.Generate(seed)))
	}
	if lacking := missing(met...); len(lacking) > 0 {
		t.Errorf("the quick seeds lack %q; these pairs lack nothing: %v", lacking, completePairs())
	}
}

func TestASeedAlwaysGivesTheSameProgram(t *testing.T) {
	t.Parallel()
	first, again := program.Generate(7), program.Generate(7)
	require.Equal(t, first, again)
	require.NotEqual(t, first, program.Generate(8))
}

func missing(met ...map[string]bool) []string {
	return slices.DeleteFunc(slices.Clone(wanted), func(situation string) bool {
		return slices.ContainsFunc(met, func(m map[string]bool) bool { return m[situation] })
	})
}

func completePairs() (pairs []string) {
	var met []map[string]bool
	for seed := uint64(0); seed < 1000 && len(pairs) < 10; seed++ {
		own := situations(program.Generate(seed))
		for other := range met {
			if len(missing(met[other], own)) == 0 {
				pairs = append(pairs, fmt.Sprintf("%d,%d", other, seed))
			}
		}
		met = append(met, own)
	}
	return pairs
}

// plan sums up the events of a program.
type plan struct {
	// kills and cuts count the events that aim at a stop.
	kills, cuts map[string]int
	// rolled has the rounds with a rolling restart, and restarted those in which any process ends.
	rolled, restarted map[int]bool
}

func situations(p program.Program) map[string]bool {
	h, met := newHistory(p), map[string]bool{}
	meet := func(situation string, condition bool) { met[situation] = met[situation] || condition }
	events, kills := plan{map[string]int{}, map[string]int{}, map[int]bool{}, map[int]bool{}}, 0
	for i, round := range p.Rounds {
		for _, event := range round.Events {
			meet(string(event.Kind), true)
			meet(string(event.Kind)+" for longer than a lease", event.Duration > program.Timing().Lease)
			switch event.Kind {
			case program.Roll:
				events.rolled[i+1], events.restarted[i+1] = true, true
			case program.Kill:
				events.restarted[i+1] = true
				events.kills[event.Stops[0]]++
				kills++
			case program.Cut:
				for _, stop := range event.Stops {
					events.cuts[stop]++
				}
			default:
			}
		}
	}
	meet("four kills while a workflow waits", kills >= 4) // the last beacon waits through all rounds
	for _, w := range h.workflows {
		meet("queue "+w.Queue, true)
		meet("priorities", w.Priority > 0)
		meet("a workflow that fails", w.Fails)
		meet("an exclusive workflow", w.Exclusive)
		meet("a tracked workflow", w.Tracked)
		for _, op := range w.Own() {
			meet(string(op.Kind), true)
			meet("an anonymous "+string(op.Kind), op.Anonymous)
			meet("a step behind a lock", op.Locked)
			meet("a refusal with the code of an outage", op.Code == "53400" || op.Code == "25006")
			meet("a rolling restart during a stubborn step", op.Stubborn && events.rolled[op.Until] && program.QueueOf(w).Capacity() == 0)
			meet("two kills in a step between two writes to a stream", op.Kind == program.Step && events.kills[op.ID] >= 2 && len(w.Stream()) > 0)
			meet("a cut beside a step that its workflow does not wait for", op.Hasty && events.cuts[op.Inner[0].ID] > events.cuts[op.Inner[2].ID])
			meet("a cut in the step of a parent whose limited child is in a step", events.cutsParent(op))
		}
	}
	return met
}

// cutsParent reports whether a cut makes a parent cancel the context in which its child runs. After a restart, the child no
// longer runs in that context.
func (p plan) cutsParent(op program.Op) bool {
	if !op.Limited || op.Child.Queue != "" || len(op.Inner) == 0 {
		return false
	}
	own := op.Inner[0]
	return own.Kind == program.Step && p.cuts[own.ID] > 0 && !p.restarted[own.Until] &&
		slices.ContainsFunc(op.Child.Ops, func(o program.Op) bool { return o.Kind == program.Step && o.Until > 0 && p.cuts[o.ID] == 0 })
}
