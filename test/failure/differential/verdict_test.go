//go:build integration

package differential_test

import (
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
)

// script writes a history by hand, for two workflows in a serial queue.
type script struct {
	*history
	process *life
}

func newScript() *script {
	first := program.Workflow{ID: "first", Queue: "serial", Ops: []program.Op{
		{ID: "value", Kind: program.Write}, {ID: "step", Kind: program.Step}, {ID: "transaction", Kind: program.Transaction},
	}}
	second := program.Workflow{ID: "second", Queue: "serial"}
	return &script{newHistory(program.Program{Rounds: []program.Round{{Workflows: []program.Workflow{first, second}}}}), &life{}}
}

// first records a run of the first workflow, in which the step goes through the given moments.
func (s *script) first(run string, moments ...program.Moment) {
	s.record(s.process, program.Note{Workflow: "first", Run: run, Moment: program.RunBegins})
	for _, moment := range moments {
		s.record(s.process, program.Note{Workflow: "first", Run: run, Op: "step", Moment: moment})
	}
}

func (s *script) second() {
	s.record(s.process, program.Note{Workflow: "second", Run: "other", Moment: program.RunBegins})
	s.record(s.process, program.Note{Workflow: "second", Run: "other", Moment: program.RunEnds})
}

func (s *script) kill() {
	s.process.ending, s.process.gone = s.add("", "kill"), true
	s.process = &life{}
}

func (s *script) fail() { s.observe("first", dbos.WorkflowStatusError) }

func TestEachRuleFindsItsFaultAndNoOther(t *testing.T) {
	t.Parallel()
	const begins, breaks, done, ends = program.Begins, program.Breaks, program.Done, program.RunEnds
	for name, c := range map[string]struct {
		play func(s *script)
		want []rule
	}{
		"no fault":         {func(s *script) { s.first("1", begins, done, ends); s.second() }, nil},
		"a cancellation":   {func(s *script) { s.observe("first", dbos.WorkflowStatusCancelled) }, []rule{outcome}},
		"another result":   {func(s *script) { s.results["first"] = "other" }, []rule{outcome}},
		"a delayed status": {func(s *script) { s.observe("first", dbos.WorkflowStatusDelayed) }, []rule{status}},
		"a short stream":   {func(s *script) { s.streams["first"] = nil }, []rule{stream}},
		"no writes":        {func(s *script) { s.observe("first", dbos.WorkflowStatusSuccess) }, []rule{writes, writes}},
		"a repeated step":  {func(s *script) { s.first("1", begins, ends); s.first("2", begins) }, []rule{repetition}},
		"a killed step":    {func(s *script) { s.first("1", begins); s.kill(); s.first("2", begins) }, nil},
		"a recorded step":  {func(s *script) { s.first("1", begins, done); s.kill(); s.first("2", begins) }, []rule{repetition}},
		"an error":         {func(s *script) { s.first("1", begins, breaks, ends); s.first("2", begins) }, []rule{repetition}},
		"two at once":      {func(s *script) { s.first("1"); s.second() }, []rule{limit}},
		"the wrong order":  {func(s *script) { s.second(); s.first("1") }, []rule{order}},
		"overtaking":       {func(s *script) { s.first("1"); s.kill(); s.second(); s.first("2") }, []rule{limit, order}},
		"a lost connection": {func(s *script) {
			s.process.disconnected = true
			s.first("1", begins, breaks, ends)
			s.first("2", begins)
		}, nil},
		"a transaction that commits twice": {func(s *script) {
			s.first("1")
			s.effects = []row{{"first", "transaction", "1"}, {"first", "transaction", "1"}}
			s.reservations = s.effects
		}, []rule{writes}},
		"a write of an earlier run": {func(s *script) {
			s.first("1", ends)
			s.first("2")
			s.effects = []row{{"first", "step", "2"}, {"first", "step", "1"}}
		}, []rule{staleWrite}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScript()
			c.play(s)
			var got []rule
			for _, f := range worse(newScript().history, s.history) {
				got = append(got, f.rule)
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestPlainDBOSExcusesTheSameFindingUnlessAConnectionBroke(t *testing.T) {
	t.Parallel()
	plain, kesita := newScript(), newScript()
	plain.fail()
	kesita.fail()
	require.Empty(t, worse(plain.history, kesita.history))

	plain.process.disconnected = true
	plain.first("1", program.Begins, program.Breaks)
	require.Len(t, worse(plain.history, kesita.history), 1)
}

func TestAnExitIsWorseEvenIfPlainDBOSExitsToo(t *testing.T) {
	t.Parallel()
	plain, kesita := newScript(), newScript()
	exited := finding{exit, "a1", "ended with status 1"}
	plain.see(exited)
	kesita.see(exited)
	require.Equal(t, []finding{exited}, worse(plain.history, kesita.history))
}
