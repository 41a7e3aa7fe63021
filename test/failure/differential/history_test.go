//go:build integration

package differential_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/test/failure/differential/program"
)

// history is what happened when a program was played on one side. A point in it is a position in entries, counted from 1.
type history struct {
	program program.Program
	// workflows has the children too. root leads from each to the ancestor that the test starts.
	workflows map[string]program.Workflow
	root      map[string]string
	ops       map[string]program.Op

	entries []entry
	// runs are in the order in which they began.
	runs []*run
	// recorded has the operations that have returned a result.
	recorded map[string]bool
	// broken has the roots in whose family a broken connection failed a step.
	broken map[string]bool
	// seen has the findings that were made during the play.
	seen []finding

	statuses map[string]dbos.WorkflowStatusType
	// results and streams are what clients got.
	results map[string]string
	streams map[string][]string
	// effects are in the order in which they were written.
	effects, reservations []row
	warnings              string
}

// entry is a note of a workflow, or an event if workflow is empty.
type entry struct {
	at             time.Time
	workflow, text string
}

type row struct{ Workflow, Op, Run string }

// life is one process, from its start to its end.
type life struct {
	name string
	// ending is the point at which it was told to end, or 0. gone is set once it has ended.
	ending int
	gone   bool
	// disconnected is set when an event has broken all its connections, and troubled when one has broken any.
	disconnected, troubled bool
	// isolated is set when it has lost all its connections since the last outage, while its peers kept theirs.
	isolated bool
}

// run is one call of the workflow function.
type run struct {
	id, workflow string
	process      *life
	// ended is 0 until the function returns.
	began, ended int
	// begun and broke count by operation. at has the stops in which the run is, and cut those that were told to lose their session.
	begun, broke map[string]int
	at, cut      map[string]bool
	// hits counts the broken connections that failed a step of this run or of an ancestor.
	hits int
	// lingers keeps the run's gates closed after its round has opened.
	lingers bool
}

func (r *run) live() bool { return r.ended == 0 && !r.process.gone }

// interrupted reports whether the run's process was ended under it.
func (r *run) interrupted() bool {
	return r.process.ending > 0 && (r.ended == 0 || r.ended > r.process.ending)
}

func newHistory(p program.Program) *history {
	h := &history{
		program: p, workflows: map[string]program.Workflow{}, root: map[string]string{}, ops: map[string]program.Op{},
		recorded: map[string]bool{}, broken: map[string]bool{},
		statuses: map[string]dbos.WorkflowStatusType{}, results: map[string]string{}, streams: map[string][]string{},
	}
	for _, round := range p.Rounds {
		for _, root := range round.Workflows {
			for _, w := range root.Family() {
				h.workflows[w.ID], h.root[w.ID] = w, root.ID
				for _, op := range w.Own() {
					h.ops[op.ID] = op
				}
			}
		}
	}
	return h
}

// add appends an entry and returns its point.
func (h *history) add(workflow, text string) int {
	h.entries = append(h.entries, entry{time.Now(), workflow, text})
	return len(h.entries)
}

func (h *history) see(f finding) {
	if !slices.Contains(h.seen, f) {
		h.seen = append(h.seen, f)
	}
}

// record takes a worker's note, and returns the run that it is about.
func (h *history) record(process *life, n program.Note) *run {
	point := h.add(n.Workflow, strings.TrimSpace(fmt.Sprintf("%s, run %s in %s: %s", n.Workflow, n.Run, process.name,
		strings.TrimSpace(n.Op+" "+string(n.Moment)+" "+n.Error))))
	if n.Moment == program.RunBegins {
		h.runs = append(h.runs, &run{
			id: n.Run, workflow: n.Workflow, process: process, began: point,
			begun: map[string]int{}, broke: map[string]int{}, at: map[string]bool{}, cut: map[string]bool{},
		})
	}
	r := h.run(n.Run)
	switch n.Moment {
	case program.RunBegins:
	case program.RunEnds:
		r.ended = point
	case program.Succeeds:
		if h.pretends(n) {
			h.see(finding{outcome, n.Workflow, "a deferred call took an unfinished run for a success"})
		}
	case program.Begins:
		// The workflow cannot tell whether the error of a refusal was recorded, or came with the end of the run.
		if r.begun[n.Op]++; h.recorded[n.Op] && h.ops[n.Op].Kind != program.Refusal {
			h.see(finding{repetition, n.Workflow, n.Op + " began again after its result was recorded"})
		}
	case program.AtGate, program.Waits:
		r.at[n.Op] = true
	case program.Breaks:
		delete(r.at, n.Op)
		if r.broke[n.Op]++; r.cut[n.Op] || process.disconnected {
			h.hit(r)
		}
	case program.Done:
		delete(r.at, n.Op)
		h.recorded[n.Op] = true
	}
	return r
}

// hit counts a broken connection against a run and its descendants, which a crash of that run would end too.
func (h *history) hit(r *run) {
	r.hits++
	r.process.troubled, h.broken[h.root[r.workflow]] = true, true
	for _, descendant := range h.workflows[r.workflow].Family()[1:] {
		for _, other := range h.runsOf(descendant.ID) {
			if other.live() {
				other.hits++
			}
		}
	}
}

func (h *history) run(id string) *run {
	return h.runs[slices.IndexFunc(h.runs, func(r *run) bool { return r.id == id })]
}

func (h *history) runsOf(workflow string) (runs []*run) {
	for _, r := range h.runs {
		if r.workflow == workflow {
			runs = append(runs, r)
		}
	}
	return runs
}

// runAt returns the live run that is at a stop, or nil.
func (h *history) runAt(stop string) *run {
	for _, r := range h.runs {
		if r.at[stop] && r.live() {
			return r
		}
	}
	return nil
}

// observe takes a status that a client has read.
func (h *history) observe(workflow string, s dbos.WorkflowStatusType) {
	if h.statuses[workflow] = s; !h.finished(workflow) && s != dbos.WorkflowStatusEnqueued && s != dbos.WorkflowStatusPending {
		h.see(finding{status, workflow, "a client saw it as " + string(s)})
	}
}

func (h *history) finished(workflow string) bool {
	return slices.Contains([]dbos.WorkflowStatusType{
		dbos.WorkflowStatusSuccess, dbos.WorkflowStatusError, dbos.WorkflowStatusCancelled, dbos.WorkflowStatusMaxRecoveryAttemptsExceeded,
	}, h.statuses[workflow])
}

// explain returns the events, what the families of the first findings did, and the warnings in the logs.
func (h *history) explain(findings []finding) string {
	const most = 4
	var roots []string
	for _, f := range findings {
		if root := h.root[f.subject]; root != "" && len(roots) < most && !slices.Contains(roots, root) {
			roots = append(roots, root)
		}
	}
	var text strings.Builder
	fmt.Fprintf(&text, "the events, and the runs of %v:\n", roots)
	for _, e := range h.entries {
		if e.workflow == "" || slices.Contains(roots, h.root[e.workflow]) {
			fmt.Fprintln(&text, e.at.Format("15:04:05.000"), e.text)
		}
	}
	return text.String() + "\nthe warnings and errors in the logs:\n" + h.warnings
}
