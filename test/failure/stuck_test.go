//go:build integration

package failure_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// stuck is a service in which work stands still in every way that nobody ends, and the one worker that is left to tell of it.
type stuck struct {
	profile
	d *fixture.Database
	o *harness.Observer
	// worker lives; lost was killed, and a session of the owner's keeps its lease, so that nobody takes it over.
	worker *harness.Worker
	lost   string
	keeper pgx.Tx
}

// What nobody moves is told by a worker within the documented time, once and as an error, and by an
// examination whose status is not 0. What is told of is left as it is.
func TestWorkThatNobodyMovesIsToldOf(t *testing.T) {
	wait(t) // it waits for minutes, and needs no processor for it
	s := standstill(t, scaled(0.5))
	for _, c := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"APartThatCannotLook", s.aPartThatCannotLook},
		{"ATakeoverThatDoesNotCome", s.aTakeoverThatDoesNotCome},
		{"AQueueWhosePlacesAreDead", s.aQueueWhosePlacesAreDead},
		{"AWorkflowBetweenItsSteps", s.aWorkflowBetweenItsSteps},
		{"WhatIsFreedGoesOn", s.whatIsFreedGoesOn},
		{"AWorkflowWithoutAnID", s.aWorkflowWithoutAnID},
	} {
		require.True(t, t.Run(c.name, c.run))
	}
	for _, reason := range []string{"takeover_overdue", "queue_blocked", "workflow_without_id"} {
		require.Equal(t, 1, count([]*harness.Worker{s.worker}, "executor_recovery", reason), "%s: once", reason)
	}
	s.worker.MustStopCleanly(t)
}

// standstill lets a worker die that holds the only place of a queue, and work without an ID.
func standstill(t *testing.T, p profile) *stuck {
	s := &stuck{profile: p, d: fixture.Copy(t)}
	s.o = harness.Watch(t, s.d)
	environ := p.environment(s.d, "QUEUE_CONCURRENCY=1")
	first := harness.Start(t, environ)
	s.lost = first.AwaitReady(t)
	harness.Submit(t, s.d, "orders", "shop.order", "held")
	harness.Submit(t, s.d, "nobody", "shop.order", "nameless")
	s.o.Exec(t, `update dbos.workflow_input set workflow_uuid = '' where workflow_uuid = 'nameless'`)
	s.o.Exec(t, `update dbos.workflow_status set workflow_uuid = '', queue_name = $1 where workflow_uuid = 'nameless'`, journal.InternalQueue)
	for _, id := range []string{"held", "nameless"} {
		s.o.AwaitOrder(t, "run/"+id+"/ship")
	}
	s.worker = harness.Start(t, environ)
	s.worker.AwaitReady(t)
	first.Kill(t)
	var err error
	s.keeper, err = s.d.Connect(t, s.d.OwnerURL).Begin(t.Context())
	require.NoError(t, err)
	_, err = s.keeper.Exec(t.Context(), `select from workflow_coordination.executor where executor_id = $1::uuid for update`, s.lost)
	require.NoError(t, err)
	harness.Submit(t, s.d, "orders", "shop.sleep", "behind")
	harness.Submit(t, s.d, "children", "shop.stuck", "still")
	s.o.Exec(t, `alter function workflow_coordination.own_claims(uuid) rename to taken_away`)
	return s
}

// told waits for a line and returns its fields; there is one of it.
func (s *stuck) told(t *testing.T, level, operation, reason string) (fields map[string]any) {
	t.Helper()
	line := s.worker.AwaitLine(t, operation, reason)
	require.NoError(t, json.Unmarshal([]byte(line.Text), &fields))
	require.Equal(t, level, fields["level"])
	require.Equal(t, 1, count([]*harness.Worker{s.worker}, operation, reason), "once")
	return fields
}

// doctor examines the database as a person does.
func (s *stuck) doctor(t *testing.T) (status int, said string) {
	t.Helper()
	var out bytes.Buffer
	environ := []string{"DATABASE_URL=" + s.d.ReaderURL, "WORKER_DATABASE_URL=" + s.d.WorkerURL}
	return command.Main(t.Context(), []string{"doctor"}, environ, strings.NewReader(""), &out, &out), out.String()
}

func (s *stuck) aPartThatCannotLook(t *testing.T) {
	line := s.told(t, "ERROR", "executor_coordination", "observation_stalled")
	require.Equal(t, "strays", line["part"])
	require.Greater(t, line["age_ms"], float64(s.Blind().Milliseconds()))
	s.o.Exec(t, `alter function workflow_coordination.taken_away(uuid) rename to own_claims`)
}

func (s *stuck) aTakeoverThatDoesNotCome(t *testing.T) {
	line := s.told(t, "ERROR", "executor_recovery", "takeover_overdue")
	require.Equal(t, []any{s.lost, 1.}, []any{line["lost_executor_id"], line["workflows"]})
	require.Less(t, line["waiting_ms"], float64((s.Scan + s.QueuePoll + s.Transaction + 2*s.Summary + allowance).Milliseconds()))
	status, said := s.doctor(t)
	require.Equal(t, 2, status, said)
	require.Contains(t, said, "error orphaned_pending: "+s.lost)
	require.Contains(t, said, "error empty_workflow_id: ")
}

func (s *stuck) aQueueWhosePlacesAreDead(t *testing.T) {
	line := s.told(t, "WARN", "executor_recovery", "queue_blocked") // the takeover is what a person is called for
	require.Equal(t, []any{"orders", 1.}, []any{line["queue"], line["workflows"]})
}

func (s *stuck) aWorkflowBetweenItsSteps(t *testing.T) {
	line := s.told(t, "ERROR", "workflow_execution", "standing_still")
	require.Equal(t, "still", line["workflow_id"])
	require.Greater(t, line["since_ms"], float64(s.HungWorkflow.Milliseconds()))
	require.Less(t, line["since_ms"], float64((s.HungWorkflow + s.Summary + allowance).Milliseconds()))
	require.Equal(t, "PENDING", s.o.Status(t, "still"))
}

// whatIsFreedGoesOn: the takeover comes as soon as it can, and with it the place of the queue.
func (s *stuck) whatIsFreedGoesOn(t *testing.T) {
	require.NoError(t, s.keeper.Rollback(t.Context()))
	for _, id := range []string{"held", "still"} {
		s.o.Open(t, id)
	}
	for _, id := range []string{"held", "still", "behind"} {
		s.o.AwaitStatus(t, "SUCCESS", id)
	}
}

// aWorkflowWithoutAnID ran once, and the takeover of all that its owner had left it where it was. When somebody has cancelled it,
// all is well.
func (s *stuck) aWorkflowWithoutAnID(t *testing.T) {
	line := s.told(t, "ERROR", "executor_recovery", "workflow_without_id")
	require.Equal(t, "the workflow with the empty ID", line["workflow_id"])
	require.Equal(t, "revoked", s.o.Lease(t, s.lost))
	require.Equal(t, s.lost, s.o.Text(t, `select executor_id from dbos.workflow_status where workflow_uuid = '' and status = 'PENDING'`))
	require.Equal(t, s.lost+"/1", s.o.Order(t, "run/nameless/ship"))
	s.o.Exec(t, `update dbos.workflow_status set status = 'CANCELLED' where workflow_uuid = ''`)
	status, said := s.doctor(t)
	require.Zero(t, status, said)
}
