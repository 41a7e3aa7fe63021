package workflowtest

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
)

// memory is an in-memory store, and also serves as its own transaction. This package's tests run
// both on it and on a database, to check that the two behave alike.
type memory struct {
	rows      map[string]*row
	schedules map[string]time.Time
	keys      map[messageKey]bool
	// ends numbers the workflows that have ended, in that order.
	ends map[string]int
	// commit holds the changes of the open transaction. They are applied at the commit, so the
	// transaction does not see its own writes.
	commit []func()
}

// messageKey identifies a message that was sent with a key.
type messageKey struct{ id, topic, key string }

// row is one workflow.
type row struct {
	journal.Work
	parent   string
	priority int
	deadline time.Time
	past     journal.Past
	messages map[string][]json.RawMessage
	events   map[string]json.RawMessage
	waits    *journal.Wait
	end      *journal.Answer
	// key is that of SubmitOrReplace, until the workflow begins.
	key    string
	closed map[string]bool
	// children are those that the workflow waits for, all of them or the first.
	children []string
	forAll   bool
}

func newMemory() *memory {
	return &memory{rows: map[string]*row{}, schedules: map[string]time.Time{}, keys: map[messageKey]bool{}, ends: map[string]int{}}
}

func (m *memory) Past(_ context.Context, id string) (journal.Past, error) {
	if m.rows[id].end != nil {
		return journal.Past{}, journal.ErrTaken
	}
	return journal.Past{Steps: maps.Clone(m.rows[id].past.Steps), Wait: m.rows[id].past.Wait}, nil
}

func (m *memory) Holds(_ context.Context, id string) error {
	if m.rows[id].end != nil {
		return journal.ErrTaken
	}
	return nil
}

func (m *memory) Checkpoint(ctx context.Context, id string, step int, record journal.Record) error {
	return m.Transact(ctx, func(tx journal.Tx) error { return tx.Record(ctx, id, step, record) })
}

func (m *memory) Transact(_ context.Context, fn func(journal.Tx) error) error {
	m.commit = nil
	if err := fn(m); err != nil {
		return err
	}
	for _, change := range m.commit {
		change()
	}
	return nil
}

func (m *memory) atCommit(change func()) { m.commit = append(m.commit, change) }

// write changes a workflow at the commit. It returns journal.ErrTaken if the workflow has ended.
func (m *memory) write(id string, change func(*row)) error {
	if m.rows[id].end != nil {
		return journal.ErrTaken
	}
	m.atCommit(func() { change(m.rows[id]) })
	return nil
}

func (*memory) SQL() pgx.Tx { return nil }

func (m *memory) Record(_ context.Context, id string, step int, record journal.Record) error {
	return m.write(id, func(r *row) { r.past.Steps[step], r.past.Wait = record, nil })
}

func (m *memory) Suspend(_ context.Context, id string, w journal.Wait) error {
	return m.write(id, func(r *row) {
		if r.waits, r.children = &w, nil; w.Kind != "" {
			r.past.Wait = &w
		}
	})
}

func (m *memory) Continue(_ context.Context, id string, input json.RawMessage, first journal.Record) error {
	return m.write(id, func(r *row) {
		r.Input, r.past = input, journal.Past{Steps: map[int]journal.Record{0: first}}
		clear(r.closed)
	})
}

func (m *memory) CloseTopic(_ context.Context, w journal.Wait) (closed bool, _ error) {
	return true, m.write(w.Subject, func(r *row) { r.closed[w.Topic] = true }) // no message can have arrived since Take
}

func (m *memory) answer(w journal.Wait) *journal.Answer {
	switch r := m.rows[w.Subject]; {
	case r == nil && w.Kind == journal.ForChild:
		return &journal.Answer{State: journal.Cancelled}
	case r == nil:
	case w.Kind == journal.ForChild:
		return r.end
	case w.Kind == journal.ForEvent && r.events[w.Topic] != nil:
		return &journal.Answer{State: journal.Succeeded, Value: r.events[w.Topic]}
	case w.Kind == journal.ForMessage && len(r.messages[w.Topic]) > 0:
		return &journal.Answer{State: journal.Succeeded, Value: r.messages[w.Topic][0]}
	}
	return nil
}

func (m *memory) Take(_ context.Context, w journal.Wait) (*journal.Answer, error) {
	answer := m.answer(w)
	if answer == nil || w.Kind != journal.ForMessage {
		return answer, nil
	}
	return answer, m.write(w.Subject, func(r *row) { r.messages[w.Topic] = r.messages[w.Topic][1:] })
}

func (m *memory) Start(_ context.Context, request journal.Request, now time.Time, parent string) error {
	input, err := request.Encode()
	if err != nil {
		return err
	}
	if there := m.rows[request.ID]; there != nil {
		if there.Name != request.Workflow || parent != "" && there.parent != parent {
			return journal.ErrIDInUse
		}
		return nil
	}
	r := &row{
		Work:   journal.Work{ID: request.ID, Name: request.Workflow, Queue: request.Queue, Partition: request.Partition, Input: input},
		parent: parent, priority: request.Priority, deadline: request.Deadline, waits: &journal.Wait{Until: now.Add(request.Delay)},
		past: journal.Past{Steps: map[int]journal.Record{}}, messages: map[string][]json.RawMessage{}, events: map[string]json.RawMessage{},
		closed: map[string]bool{},
	}
	if parent != "" {
		r.deadline = earlier(r.deadline, m.rows[parent].deadline)
	}
	m.atCommit(func() { m.rows[r.ID] = r })
	return nil
}

func (m *memory) submitOrReplace(ctx context.Context, key string, request journal.Request, now time.Time) (workflow.Submission, error) {
	input, err := request.EncodeWithKey(key)
	if err != nil {
		return workflow.Submission{}, err
	}
	there := m.rows[request.ID]
	for _, r := range m.rows {
		if r.key == key && r.Queue == request.Queue && r.Name == request.Workflow && r.end == nil && (there == nil || there == r) {
			r.Input, r.Partition, r.priority, r.deadline = input, request.Partition, request.Priority, request.Deadline
			r.waits = &journal.Wait{Until: now.Add(request.Delay)}
			return workflow.Submission{ID: r.ID, Outcome: workflow.Replaced}, nil
		}
	}
	if err := m.Transact(ctx, func(tx journal.Tx) error { return tx.Start(ctx, request, now, "") }); err != nil || there != nil {
		return workflow.Submission{ID: request.ID, Outcome: workflow.Duplicate}, err
	}
	m.rows[request.ID].key = key
	return workflow.Submission{ID: request.ID, Outcome: workflow.Added}, nil
}

func (m *memory) Send(_ context.Context, id, topic string, message any) error {
	body, key, err := journal.EncodeMessage(id, topic, message)
	switch sent := (messageKey{id, topic, key}); {
	case err != nil:
		return err
	case m.rows[id] == nil:
		return journal.ErrNotFound
	case m.keys[sent]:
		return nil
	case m.rows[id].end != nil, m.rows[id].closed[topic]:
		return journal.ErrEnded
	default:
		return m.write(id, func(r *row) {
			if !m.keys[sent] { // the same transaction may have sent it
				r.messages[topic], m.keys[sent] = append(r.messages[topic], body), key != ""
			}
		})
	}
}

func (m *memory) SetEvent(_ context.Context, id, key string, value any) error {
	text, err := journal.EncodeValue("event", value)
	if err := cmp.Or(journal.CheckName("event key", key), err); err != nil {
		return err
	}
	return m.write(id, func(r *row) { r.events[key] = text })
}

func (m *memory) Cancel(_ context.Context, id string) error {
	if m.rows[id] == nil {
		return cmp.Or(journal.CheckText("id", id), journal.ErrNotFound)
	}
	m.atCommit(func() { m.cancel(m.rows[id]) })
	return nil
}

func (m *memory) cancel(r *row) {
	m.finish(r, &journal.Answer{State: journal.Cancelled})
	for _, child := range m.rows {
		if child.parent == r.ID {
			m.cancel(child)
		}
	}
}

func (m *memory) Pass(_ context.Context, schedule string, now time.Time) (time.Time, error) {
	m.atCommit(func() { m.schedules[schedule] = now })
	return earlier(m.schedules[schedule], now), nil
}

func (m *memory) LatestTick(_ context.Context, schedule, name string, tick time.Time) (id string, unfinished bool, _ error) {
	upTo := journal.TickID(schedule, tick)
	for _, r := range m.rows {
		if r.Name == name && strings.HasPrefix(r.ID, schedule+"@") && r.parent == "" && len(r.ID) == len(upTo) && id < r.ID && r.ID <= upTo {
			id, unfinished = r.ID, r.end == nil
		}
	}
	return id, unfinished, nil
}

func (m *memory) ClaimIf(_ context.Context, now time.Time, admit func(journal.Work) bool) (_ *journal.Work, next time.Time, _ error) {
	passed := func(t time.Time) bool { return !t.IsZero() && !t.After(now) }
	for _, r := range m.rows {
		if r.end == nil && passed(r.deadline) {
			m.cancel(r)
		}
	}
	var ready []*row
	for _, r := range m.rows {
		switch {
		case r.end != nil:
		case r.waits == nil || passed(r.waits.Until) || m.answer(*r.waits) != nil || m.gathered(r):
			ready = append(ready, r)
		default:
			next = earlier(next, earlier(r.waits.Until, r.deadline))
		}
	}
	slices.SortFunc(ready, func(a, b *row) int { return cmp.Or(cmp.Compare(a.priority, b.priority), cmp.Compare(a.ID, b.ID)) })
	for _, r := range ready {
		if admit(r.Work) {
			r.waits, r.key = nil, ""
			return &r.Work, next, nil
		}
		next = earlier(next, r.deadline)
	}
	return nil, next, nil
}

func (m *memory) Finish(_ context.Context, id string, outcome journal.Record) error {
	end := &journal.Answer{State: journal.Succeeded, Value: outcome.Value, Err: outcome.Err}
	if outcome.Err != nil {
		end.State = journal.Failed
	}
	m.finish(m.rows[id], end)
	return nil
}

func (m *memory) Result(_ context.Context, id string) (*journal.Answer, error) {
	if m.rows[id] == nil {
		return nil, cmp.Or(journal.CheckText("id", id), journal.ErrNotFound)
	}
	return m.rows[id].end, nil
}

func (m *memory) Events(_ context.Context, id string) (map[string]json.RawMessage, error) {
	if m.rows[id] == nil {
		return nil, cmp.Or(journal.CheckText("id", id), journal.ErrNotFound)
	}
	return maps.Clone(m.rows[id].events), nil
}
