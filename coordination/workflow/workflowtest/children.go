package workflowtest

import (
	"cmp"
	"context"
	"slices"

	"github.com/kesita/platform/coordination/journal"
)

// finish gives a workflow its result, unless it has one.
func (m *memory) finish(r *row, end *journal.Answer) {
	if r.end == nil {
		r.end, m.ends[r.ID] = end, len(m.ends)
	}
}

func (m *memory) resultOf(child string) *journal.Answer {
	return m.answer(journal.Wait{Kind: journal.ForChild, Subject: child})
}

// firstEnded returns what AwaitChildren does, without suspending the workflow.
func (m *memory) firstEnded(children []string, all bool) int {
	unfinished := func(child string) bool { return m.resultOf(child) == nil }
	if all {
		if slices.ContainsFunc(children, unfinished) {
			return -1
		}
		return 0
	}
	ended := slices.DeleteFunc(slices.Clone(children), unfinished)
	if len(ended) == 0 {
		return -1
	}
	return slices.Index(children, slices.MinFunc(ended, func(a, b string) int { return cmp.Compare(m.ends[a], m.ends[b]) }))
}

// gathered reports whether the workflow waits for several children, and that wait is over.
func (m *memory) gathered(r *row) bool {
	return r.children != nil && m.firstEnded(r.children, r.forAll) >= 0
}

func (m *memory) AwaitChildren(_ context.Context, id string, w journal.Wait, children []string, all bool) (int, error) {
	if first := m.firstEnded(children, all); first >= 0 {
		return first, nil
	}
	return -1, m.write(id, func(r *row) { r.waits, r.past.Wait, r.children, r.forAll = &w, &w, children, all })
}

func (m *memory) Results(_ context.Context, children []string, each func(*journal.Answer) error) error {
	for _, child := range children {
		if answer := m.resultOf(child); answer != nil {
			if err := each(answer); err != nil {
				return err
			}
		}
	}
	return nil
}
