//go:build integration

package differential_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/test/failure/differential/program"
)

// rule is a kind of finding. The package comment defines each.
type rule string

const (
	outcome    rule = "outcome"
	status     rule = "status"
	stream     rule = "stream"
	writes     rule = "writes"
	repetition rule = "repetition"
	staleWrite rule = "stale write"
	limit      rule = "limit"
	order      rule = "order"
	exit       rule = "exit"
	stuck      rule = "stuck"
)

// finding is a way in which a history differs from the program without faults. Its subject is a workflow or a process.
type finding struct {
	rule            rule
	subject, detail string
}

func (f finding) String() string { return fmt.Sprintf("%s: %s: %s", f.rule, f.subject, f.detail) }

// worse returns the findings of Kesita that plain DBOS does not excuse.
func worse(plain, kesita *history) []finding {
	excuses := plain.excuses()
	return slices.DeleteFunc(kesita.findings(), func(f finding) bool { return slices.Contains(excuses, f) })
}

// excuses returns the findings of plain DBOS that Kesita may have too. An exit is never among them.
func (h *history) excuses() []finding {
	return slices.DeleteFunc(h.findings(), func(f finding) bool { return f.rule == exit || h.broken[h.root[f.subject]] })
}

func (h *history) findings() []finding {
	found := slices.Clone(h.seen)
	for _, id := range slices.Sorted(maps.Keys(h.workflows)) {
		w := h.workflows[id]
		found = slices.Concat(found, h.checkOutcome(w), h.checkStream(w), h.checkWrites(w), h.checkRepetitions(w), h.checkStaleWrites(w))
	}
	for _, round := range h.program.Rounds {
		for _, batch := range batches(round.Workflows) {
			found = slices.Concat(found, h.checkLimit(batch), h.checkOrder(batch))
		}
	}
	return found
}

// expected returns a workflow's status without faults, and the result that a client then gets.
func expected(w program.Workflow) (dbos.WorkflowStatusType, string) {
	if w.Fails {
		return dbos.WorkflowStatusError, "error: " + w.Output()
	}
	return dbos.WorkflowStatusSuccess, w.Output()
}

func (h *history) checkOutcome(w program.Workflow) []finding {
	wantStatus, wantResult := expected(w)
	result, returned := h.results[w.ID]
	switch {
	case returned && (result != wantResult || h.statuses[w.ID] != wantStatus):
		return []finding{{outcome, w.ID, fmt.Sprintf("%s with %q, want %s with %q", h.statuses[w.ID], result, wantStatus, wantResult)}}
	case h.finished(w.ID) && h.statuses[w.ID] != wantStatus:
		return []finding{{outcome, w.ID, fmt.Sprintf("%s, want %s", h.statuses[w.ID], wantStatus)}}
	}
	return nil
}

func (h *history) checkStream(w program.Workflow) []finding {
	if values, returned := h.streams[w.ID]; returned && !slices.Equal(values, w.Stream()) {
		return []finding{{stream, w.ID, fmt.Sprintf("a reader got %v and no error, want %v", values, w.Stream())}}
	}
	return nil
}

func (h *history) checkWrites(w program.Workflow) (found []finding) {
	_, wantResult := expected(w)
	complete := h.statuses[w.ID] == dbos.WorkflowStatusSuccess || h.results[w.ID] == wantResult
	for _, op := range w.Own() {
		effects, reservations := count(h.effects, op), count(h.reservations, op)
		switch {
		case op.Kind == program.Transaction && (effects > 1 || reservations != effects):
			found = append(found, finding{writes, w.ID, fmt.Sprintf("transaction %s has %d reservations and %d effects", op.ID, reservations, effects)})
		case (op.Kind == program.Transaction || op.Kind == program.Step) && complete && effects == 0:
			found = append(found, finding{writes, w.ID, op.ID + " has written nothing"})
		}
	}
	return found
}

func count(rows []row, op program.Op) (n int) {
	for _, r := range rows {
		if r.Op == op.ID {
			n++
		}
	}
	return n
}

func (h *history) checkRepetitions(w program.Workflow) (found []finding) {
	runs := h.runsOf(w.ID)
	for _, op := range w.Own() {
		begun, explained, bystander := 0, 1, 0
		for _, r := range runs {
			if r.begun[op.ID] == 0 {
				continue
			}
			begun += r.begun[op.ID]
			if explained += r.hits; r.interrupted() {
				explained++
			}
			if op.Kind == program.Refusal && r.process.troubled {
				bystander = 1
			}
		}
		if explained += bystander; begun > explained {
			found = append(found, finding{repetition, w.ID, fmt.Sprintf("%s %s began %d times, and the events explain %d", op.Kind, op.ID, begun, explained)})
		}
	}
	return found
}

func (h *history) checkStaleWrites(w program.Workflow) (found []finding) {
	latest := 0
	for _, effect := range h.effects {
		if effect.Workflow != w.ID {
			continue
		}
		began := h.run(effect.Run).began
		if latest = max(latest, began); began < latest {
			found = append(found, finding{staleWrite, w.ID, effect.Op + " of an earlier run wrote after a later run"})
		}
	}
	return found
}

// batches returns the workflows that share a limit, each batch in the order in which it is enqueued.
func batches(workflows []program.Workflow) (all [][]program.Workflow) {
	for _, w := range workflows {
		if program.QueueOf(w).Capacity() == 0 {
			continue
		}
		i := slices.IndexFunc(all, func(batch []program.Workflow) bool {
			return batch[0].Queue == w.Queue && batch[0].Partition == w.Partition
		})
		if i < 0 {
			i, all = len(all), append(all, nil)
		}
		all[i] = append(all[i], w)
	}
	return all
}

// checkLimit counts a workflow as under way from the start of its first run to the end of its last, because recovered work is first
// in its queue. A limit for each worker counts the runs in that process instead.
func (h *history) checkLimit(batch []program.Workflow) (found []finding) {
	q := program.QueueOf(batch[0])
	allowed := cmp.Or(q.PerWorker, q.Capacity())
	for _, w := range batch {
		for _, r := range h.runsOf(w.ID) {
			var others []string
			for _, other := range batch {
				if other.ID != w.ID && underWay(h.runsOf(other.ID), r, q.PerWorker > 0) {
					others = append(others, other.ID)
				}
			}
			if len(others) >= allowed {
				found = append(found, finding{limit, w.ID, fmt.Sprintf("began beside %v, but queue %s allows %d", others, q.Name, allowed)})
				break
			}
		}
	}
	return found
}

// underWay reports whether the workflow of the runs was under way when r began.
func underWay(runs []*run, r *run, sameProcess bool) bool {
	spans := func(first, last *run) bool { return first.began < r.began && (last.ended == 0 || last.ended > r.began) }
	if sameProcess {
		return slices.ContainsFunc(runs, func(other *run) bool { return other.process == r.process && spans(other, other) })
	}
	return len(runs) > 0 && spans(runs[0], runs[len(runs)-1])
}

func (h *history) checkOrder(batch []program.Workflow) []finding {
	if program.QueueOf(batch[0]).Capacity() > 1 {
		return nil
	}
	var want, got []string
	for _, w := range slices.SortedStableFunc(slices.Values(batch), func(a, b program.Workflow) int { return cmp.Compare(a.Priority, b.Priority) }) {
		want = append(want, w.ID)
	}
	for _, r := range h.runs {
		if slices.Contains(want, r.workflow) {
			got = append(got, r.workflow)
		}
	}
	if got = slices.Compact(got); len(got) > len(want) || !slices.Equal(got, want[:len(got)]) {
		return []finding{{order, batch[0].ID, fmt.Sprintf("queue %s ran %v, want %v", batch[0].Queue, got, want)}}
	}
	return nil
}
