package inspect_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// scene is one situation: everything in it belongs to one version and one queue.
type scene struct {
	place
	version, queue, id string
}

func (p place) scene(name string) scene {
	return scene{p, "kesita-shop-" + uuid.NewString(), "orders-" + name, name}
}

func (s scene) executor(t *testing.T, state string, ago time.Duration) uuid.UUID {
	t.Helper()
	return s.place.executor(t, state, s.version, ago)
}

// slow gives the scene's executors the longest lease: a busy machine must not make a takeover overdue.
func (s scene) slow(t *testing.T) {
	t.Helper()
	s.exec(t, `update workflow_coordination.executor set lease_ms = 3600000 where application_version = $1`, s.version)
}

func (s scene) register(t *testing.T, columns string, values ...any) {
	t.Helper()
	list := ""
	for i := range values {
		list += fmt.Sprintf(", $%d", i+2)
	}
	if columns != "" {
		columns = ", " + columns
	}
	s.exec(t, `insert into dbos.queues (queue_id, name, polling_interval_sec, priority_enabled, partition_queue`+columns+`)
		values (gen_random_uuid()::text, $1, 1, false, `+fmt.Sprint(columns != "" && columns[2] == 'p')+list+`)`, append([]any{s.queue}, values...)...)
}

func milli(ago time.Duration) int64 { return time.Now().Add(-ago).UnixMilli() }

func (s scene) row(owner any, status string) journaltest.Row {
	r := journaltest.Pending(s.id, uuid.Nil, fixture.Application, s.version).With("queue_name", s.queue).With("status", status).
		With("created_at", milli(0)).With("updated_at", milli(0)).With("started_at_epoch_ms", milli(0)).With("executor_id", nil)
	if owner != nil {
		r = r.With("executor_id", fmt.Sprint(owner))
	}
	if status == "ENQUEUED" {
		r = r.With("started_at_epoch_ms", nil).With("recovery_attempts", 0)
	}
	return r
}

func (s scene) explain(t *testing.T) inspect.Explanation {
	t.Helper()
	e, err := inspect.Workflow(t.Context(), s.reader, s.id)
	require.NoError(t, err)
	return e
}

// staged is a situation and what must be said about it.
type staged struct {
	name    string
	stage   func(t *testing.T, s scene)
	cause   inspect.Cause
	why     string        // part of it
	command string        // whole, "OWNER" stands for the last executor; empty: none
	until   time.Duration // from now, roughly; 0: not known
}

func claimedCases() []staged {
	return []staged{
		{"no-worker", func(t *testing.T, s scene) { s.insert(t, s.row(uuid.New(), "PENDING")) }, inspect.CauseNoWorker, "no worker of this service is alive", "kesita executors", 0},
		{"running", func(t *testing.T, s scene) { s.insert(t, s.row(s.executor(t, "live", 0), "PENDING")) }, inspect.CauseRunning, "its owner is alive", "", 0},
		{"running-too-long", func(t *testing.T, s scene) {
			s.insert(t, s.row(s.executor(t, "live", 0), "PENDING").With("started_at_epoch_ms", milli(time.Hour)).With("created_at", milli(time.Hour)))
		}, inspect.CauseRunning, "no step has finished for longer than a step's budget", "kesita executors revoke OWNER --force", 0},
		{"running-with-progress", func(t *testing.T, s scene) {
			s.insert(t, s.row(s.executor(t, "live", 0), "PENDING").With("started_at_epoch_ms", milli(time.Hour)).With("created_at", milli(time.Hour)))
			s.exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, completed_at_epoch_ms) values ($1, 0, 'x', $2)`, s.id, milli(time.Minute))
		}, inspect.CauseRunning, "its owner is alive", "", 0},
		{"owner-unknown", func(t *testing.T, s scene) { s.insert(t, s.row(uuid.New(), "PENDING")) }, inspect.CauseOwnerNotRegistered, "not registered as an executor of this database", "kesita executors revoke OWNER --force", 0},
		{"owner-no-executor", func(t *testing.T, s scene) { s.insert(t, s.row("local", "PENDING")) }, inspect.CauseOwnerNotRegistered, "not registered as an executor of this database", "", 0},
		{"owner-of-another-application", func(t *testing.T, s scene) {
			s.insert(t, s.row(s.executor(t, "live", 0), "PENDING").With("application_name", "kesita-other"))
		}, inspect.CauseOwnerNotRegistered, "its owner is registered for kesita-shop ", "", 0},
		{"takeover-due", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(s.executor(t, "expired", time.Second), "PENDING").With("started_at_epoch_ms", milli(time.Hour)))
			s.slow(t)
		}, inspect.CauseTakeoverDue, "a peer will take it over; live peers: 1", "", 288 * time.Second},
		{"takeover-overdue", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(s.executor(t, "expired", time.Minute), "PENDING").With("started_at_epoch_ms", milli(time.Hour)))
		}, inspect.CauseTakeoverDue, "this is overdue", "kesita executors revoke OWNER", -54 * time.Second},
		{"late-claim", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(s.executor(t, "revoked", time.Hour), "PENDING"))
			s.slow(t)
		}, inspect.CauseTakeoverDue, "a peer will take it over", "", 288 * time.Second},
		{"no-peer", func(t *testing.T, s scene) { s.insert(t, s.row(s.executor(t, "expired", time.Second), "PENDING")) }, inspect.CauseVersionNotRunning, "no peer is left to take it over", "kesita versions", 0},
		{"held", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			lost := s.executor(t, "revoked", time.Minute)
			s.insert(t, s.row(lost, "DELAYED").With("recovery_attempts", 3), s.row(lost, "DELAYED").With("workflow_uuid", "held-too"), s.row(nil, "ENQUEUED").With("workflow_uuid", "held-before"))
			s.exec(t, `insert into workflow_coordination.set_aside (workflow_id, kind, reason, returned_at)
				select unnest(array['held-before', 'held', 'held-too']), 'held', 'lost_workers', unnest(array[now()])`)
		}, inspect.CauseHeldSuspect, "it lost 3 workers, so it is held until its group returns for a trial run; held: 2, on probation: 1", "kesita quarantine grant held", 0},
	}
}

func waitingCases() []staged {
	full := func(t *testing.T, s scene, state string) {
		s.executor(t, "live", 0)
		s.register(t, "concurrency", 1)
		holder := s.row(s.executor(t, state, time.Second), "PENDING").With("workflow_uuid", s.id+"-holder")
		s.insert(t, holder, s.row(nil, "ENQUEUED"))
	}
	return []staged{
		{"due", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.register(t, "concurrency", 2)
			s.insert(t, s.row(nil, "ENQUEUED"), s.row(nil, "ENQUEUED").With("workflow_uuid", "due-before").With("priority", -1))
		}, inspect.CauseDue, "has a free slot; workflows ahead of it: 1", "", time.Second},
		{"due-internal", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(nil, "ENQUEUED").With("queue_name", "_dbos_internal_queue"))
		}, inspect.CauseDue, "queue _dbos_internal_queue has a free slot", "", time.Second},
		{"capacity", func(t *testing.T, s scene) { full(t, s, "live") }, inspect.CauseWaitingForCapacity, "runs 1 of 1: 1 by ", "", 0},
		{"capacity-dead", func(t *testing.T, s scene) { full(t, s, "expired") }, inspect.CauseWaitingForCapacity, "(expired)", "", 0},
		{"capacity-of-workers", func(t *testing.T, s scene) {
			s.register(t, "worker_concurrency", 1)
			s.insert(t, s.row(s.executor(t, "live", 0), "PENDING").With("workflow_uuid", "worker-holder"), s.row(nil, "ENQUEUED"))
			s.exec(t, `update workflow_coordination.executor set state = 'released' where application_version <> $1`, s.version) // the limit counts all that live
		}, inspect.CauseWaitingForCapacity, "the live workers of queue orders-capacity-of-workers runs 1 of 1", "", 0},
		{"capacity-of-partition", func(t *testing.T, s scene) {
			s.register(t, "partition_concurrency", 1)
			s.insert(t, s.row(s.executor(t, "live", 0), "PENDING").With("workflow_uuid", "part-holder").With("queue_partition_key", "a"),
				s.row(nil, "ENQUEUED").With("queue_partition_key", "a"))
		}, inspect.CauseWaitingForCapacity, "partition a of queue orders-capacity-of-partition runs 1 of 1", "", 0},
		{"rate", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.register(t, "rate_limit_max, rate_limit_period_sec", 1, 60)
			s.insert(t, s.row(uuid.New(), "SUCCESS").With("workflow_uuid", "rate-started").With("rate_limited", true).With("started_at_epoch_ms", milli(20*time.Second)), s.row(nil, "ENQUEUED"))
		}, inspect.CauseRateLimited, "started 1 of 1 in its period", "", 40 * time.Second},
	}
}

func unservedCases() []staged {
	awaits := func(t *testing.T, s scene) {
		s.executor(t, "live", 0)
		s.insert(t, s.row(nil, "DELAYED"))
		s.exec(t, `insert into workflow_coordination.wait (workflow_id, step, step_name, kind, subject, topic) values ($1, 0, '', $1, 'an other', 'paid')`, s.id)
	}
	return []staged{
		{"delayed", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(nil, "ENQUEUED").With("status", "DELAYED").With("delay_until_epoch_ms", milli(-time.Hour)))
		}, inspect.CauseDelayed, "submitted for later", "", time.Hour},
		{"sleeping", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(nil, "DELAYED").With("delay_until_epoch_ms", milli(-time.Hour)))
			s.exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name) values ($1, 0, 'DBOS.sleep')`, s.id)
		}, inspect.CauseSleeping, "it sleeps", "", time.Hour},
		{"retrying", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(nil, "DELAYED").With("delay_until_epoch_ms", milli(-time.Hour)))
			s.exec(t, `insert into workflow_coordination.wait (workflow_id, step, step_name, kind, subject, topic, tries)
				values ($1, 0, 'charge', 'time', $1, '', '{"Begun": 8, "Fault": "bank answered 503"}')`, s.id)
		}, inspect.CauseRetrying, "step charge pauses after try 8", "", time.Hour},
		{"message", awaits, inspect.CauseWaitingForMessage, `the topic "paid"`, "", 0},
		{"event", awaits, inspect.CauseWaitingForEvent, `the event "paid" of workflow an other`, "kesita explain 'an other'", 0},
		{"child", awaits, inspect.CauseWaitingForChild, "its child an other", "kesita explain 'an other'", 0},
		{"version", func(t *testing.T, s scene) { s.insert(t, s.row(nil, "ENQUEUED")) }, inspect.CauseVersionNotRunning, "no live worker of application kesita-shop, version kesita-shop-", "kesita versions", 0},
		{"application", func(t *testing.T, s scene) {
			s.insert(t, s.row(nil, "ENQUEUED").With("application_name", "kesita-other"))
		}, inspect.CauseVersionNotRunning, "this database belongs to kesita-shop", "kesita versions", 0},
		{"queue", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(nil, "ENQUEUED"))
		}, inspect.CauseQueueNotRegistered, "queue orders-queue is not registered", "", 0},
		{"paused", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.register(t, "")
			s.insert(t, s.row(nil, "ENQUEUED").With("updated_at", milli(time.Hour)))
			s.exec(t, `select workflow_coordination.operator_pause($1, true)`, s.queue)
		}, inspect.CauseQueuePaused, "is paused", "kesita queues resume orders-paused", 0},
		{"nobody-polls", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.register(t, "")
			s.insert(t, s.row(nil, "ENQUEUED").With("updated_at", milli(5*time.Minute)))
		}, inspect.CauseQueueNotServed, "has a free slot and workers are alive (1), but none of them claims from it", "", 0},
		{"no-partition", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.register(t, "partition_concurrency", 1)
			s.insert(t, s.row(nil, "ENQUEUED"))
		}, inspect.CauseQueueNotServed, "names no partition", "", 0},
		{"stray", func(t *testing.T, s scene) {
			live := s.executor(t, "live", 0)
			s.register(t, "")
			s.insert(t, s.row(nil, "ENQUEUED"))
			for range 2 {
				s.exec(t, `insert into workflow_coordination.takeover (workflow_id, lost_executor, scanner_executor, cause, action, attempts, checkpoints) values ($1, $2, $2, 'stray', 'returned', 0, 0)`, s.id, live)
			}
		}, inspect.CauseStray, "put it back without an outcome; that happened 2 times in a row", "", 0},
		{"", func(t *testing.T, s scene) {
			s.insert(t, s.row(s.executor(t, "expired", time.Hour), "PENDING"))
		}, inspect.CauseWithoutID, "its ID is empty", "kesita quarantine discard --without-id --yes", 0},
		{"parked", func(t *testing.T, s scene) {
			s.executor(t, "live", 0)
			s.insert(t, s.row(nil, "ENQUEUED").With("queue_name", "orders").With("name", "shop.unheard"))
			s.exec(t, `select workflow_coordination.move_work(array[$1], 'stray', 'parked', null, 0, 'unknown_workflow')`, s.id)
		}, inspect.CauseParked, `no worker had registered the name "shop.unheard"; it is parked in queue orders`, "", 0},
	}
}

func endedCases() []staged {
	quarantine := func(columns, values string) func(t *testing.T, s scene) {
		return func(t *testing.T, s scene) {
			s.insert(t, s.row(uuid.New(), "MAX_RECOVERY_ATTEMPTS_EXCEEDED").With("queue_name", nil).With("recovery_attempts", 4))
			if columns != "" {
				s.exec(t, `insert into workflow_coordination.set_aside (workflow_id, queue_name, kind, reason, `+columns+`)
					values ($1, 'orders', 'quarantined', 'attempts_exhausted', `+values+`)`, s.id)
			}
		}
	}
	return []staged{
		{"quarantined", quarantine("settled_at", "now()"), inspect.CauseQuarantined, "it lost 4 workers and has no attempt left; its business state was settled by its service", "kesita quarantine retry quarantined --yes", 0},
		{"unsettled", quarantine("settle_failures", "3"), inspect.CauseQuarantined, "settling its business state failed 3 times", "kesita quarantine retry unsettled --yes", 0},
		{"not-settled", quarantine("settle_failures", "0"), inspect.CauseQuarantined, "is not settled yet", "kesita quarantine retry not-settled --yes", 0},
		{"-like-a-flag", quarantine("", ""), inspect.CauseQuarantined, "it lost 4", "kesita quarantine retry --yes -- -like-a-flag", 0},
		{"given up", quarantine("", ""), inspect.CauseQuarantined, "no worker has found it yet", "kesita quarantine retry 'given up' --yes", 0},
		{"discarded", func(t *testing.T, s scene) {
			quarantine("settled_at", "now()")(t, s)
			s.exec(t, `update workflow_coordination.set_aside set reason = 'discarded' where workflow_id = $1`, s.id)
		}, inspect.CauseQuarantined, "an operator discarded it; it needs no further action", "kesita quarantine retry discarded --yes", 0},
		{"cancelled", func(t *testing.T, s scene) { s.insert(t, s.row(uuid.New(), "CANCELLED")) }, inspect.CauseCancelled, "cancelled", "", 0},
		{"succeeded", func(t *testing.T, s scene) { s.insert(t, s.row(uuid.New(), "SUCCESS")) }, inspect.CauseFinished, "it succeeded", "", 0},
		{"failed", func(t *testing.T, s scene) { s.insert(t, s.row(uuid.New(), "ERROR")) }, inspect.CauseFailed, "it failed", "kesita workflows retry --yes failed", 0},
		{"missing", func(*testing.T, scene) {}, inspect.CauseNotFound, "no such workflow", "", 0},
	}
}

// Every cause of the closed list is staged in a real database, and the answer names it and what would help.
func TestEveryCauseIsNamedWithWhatWouldHelp(t *testing.T) {
	t.Parallel()
	p := newPlace(t, fixture.Copy(t))
	seen := map[inspect.Cause]bool{inspect.CauseOwnerFrozen: true, inspect.CauseBlocked: true} // tests of their own, the second with the command line
	for _, list := range [][]staged{claimedCases(), waitingCases(), unservedCases(), endedCases()} {
		for _, c := range list {
			seen[c.cause] = true
			t.Run(c.name, func(t *testing.T) {
				s := p.scene(c.name)
				if c.cause != inspect.CauseNoWorker {
					p.executor(t, "live", "kesita-shop-other", 0)
				}
				c.stage(t, s)
				e := s.explain(t)
				require.Equal(t, c.cause, e.Cause, "%s; %s", e.Why, e.Move)
				require.Contains(t, e.Why, c.why)
				require.NotEmpty(t, e.Move)
				if c.until == 0 {
					require.Nil(t, e.Until)
				} else {
					require.WithinDuration(t, e.Now.Add(c.until), *e.Until, 20*time.Second)
				}
				require.Equal(t, strings.Replace(c.command, "OWNER", e.ExecutorID, 1), e.Command)
			})
		}
	}
	require.Len(t, seen, len(inspect.Causes()), "a cause is not staged")
}

func TestAForeignCatalogDoesNotStopAnExplanation(t *testing.T) {
	t.Parallel()
	s := newPlace(t, fixture.Copy(t)).scene("foreign")
	s.exec(t, `update dbos.dbos_migrations set version = 114`)
	_, err := inspect.Workflow(t.Context(), s.reader, s.id)
	require.NoError(t, err)
}

// An expired owner whose transaction is still open holds the takeover off.
func TestAFrozenOwnerIsNamed(t *testing.T) {
	t.Parallel()
	s := newPlace(t, fixture.Copy(t)).scene("frozen")
	s.version = fixture.Version
	executor := s.Executor(t, 75_000)
	s.executor(t, "live", 0)
	s.insert(t, s.row(executor, "PENDING"))
	tx, err := s.As(t, executor).Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), `insert into shop.orders (id) values ('open')`)
	require.NoError(t, err)
	s.Expire(t, executor)
	e := s.explain(t)
	require.Equal(t, inspect.CauseOwnerFrozen, e.Cause)
	require.Contains(t, e.Why, "the owner's open transactions block the takeover: 1")
	require.Equal(t, "kesita executors revoke "+executor.String(), e.Command)
	require.NoError(t, tx.Rollback(t.Context()))
	require.Equal(t, inspect.CauseTakeoverDue, s.explain(t).Cause)
}

// One screen: where it is, what happened to it, its last steps; never an input or an output.
func TestAnExplanationTellsTheHistory(t *testing.T) {
	t.Parallel()
	s := newPlace(t, fixture.Copy(t)).scene("told")
	owner := s.executor(t, "live", 0)
	s.insert(t, s.row(owner, "PENDING").With("recovery_attempts", 2).With("workflow_deadline_epoch_ms", milli(-time.Hour)).With("parent_workflow_id", "parent"))
	for n := range 7 {
		s.exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, output, completed_at_epoch_ms) values ($1, $2, 'step', '"secret"', $3)`, s.id, n, milli(0))
	}
	s.exec(t, `insert into workflow_coordination.takeover (workflow_id, lost_executor, cause, action, queue_name, attempts, checkpoints) values ($1, gen_random_uuid(), 'expired', 'reenqueued', 'orders', 1, 3)`, s.id)
	s.exec(t, `update workflow_coordination.takeover set refund = 5 where workflow_id = $1`, s.id)
	e := s.explain(t)
	require.Equal(t, int64(2), e.Attempts)
	require.Equal(t, int64(4), e.MaxAttempts)
	require.Equal(t, int64(5), e.TakenBack)
	require.Equal(t, 7, e.Checkpoints)
	require.Len(t, e.Steps, 5)
	require.Equal(t, 6, e.Steps[4].Number)
	require.Equal(t, "live", e.Lease)
	require.Equal(t, owner.String(), e.ExecutorID)
	require.Equal(t, "parent", e.ParentID)
	require.NotNil(t, e.Deadline)
	require.Len(t, e.Takeovers, 1)
	require.Equal(t, "reenqueued", e.Takeovers[0].Action)
	require.NotContains(t, fmt.Sprintf("%+v", e), "secret")
}
