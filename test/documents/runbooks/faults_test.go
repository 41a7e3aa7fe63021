//go:build integration

package runbooks_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/product/ledger"
	"github.com/kesita/platform/worker/product/producttest"
)

// scenes stage what each alert is about.
func scenes() map[string]func(*testing.T) *scene {
	return map[string]func(*testing.T) *scene{
		"workflow_recovery_exhausted":  poisoned,
		"workflow_recovery_settlement": unsettled,
		"workflow_recovery_warning":    lastAttempt,
		"workflow_parked":              parked,
		"executor_watchdog":            frozen,
		"executor_startup":             refused,
		"queue_stalled":                stalled,
		"queue_backlog":                backlogged,
		"workflows_failing":            failing,
		"version_stranded":             stranded,
		"work_stuck":                   forgotten,
		"observation_stalled":          blind,
		"live_replicas":                alone,
		"restart_loop":                 restarting,
		"database_unavailable":         outage,
		"coordination_absent":          silent,
		"dbos_readiness":               unready,
	}
}

// poisoned: a workflow takes its fourth worker down, and the survivor quarantines it.
func poisoned(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.crash", 3)
	s.add(t, "replica-1")
	s.add(t, "replica-2")
	s.o.AwaitStatus(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", order)
	s.o.AwaitOrder(t, "settled/"+order)
	harness.Await(t, "the quarantine was signalled", func() bool { return s.count("workflow_recovery_exhausted", "attempts_exhausted") == 1 })
	harness.Await(t, "the settlement was noted", func() bool { return s.count("executor_recovery", "settled") == 1 })
	s.acts["the cause is repaired"] = func() { s.o.Open(t, order) }
	return s
}

// unsettled: as above, and its business state cannot be written.
func unsettled(t *testing.T) *scene {
	s := shop(t)
	fault := harness.Inject(t, s.d, harness.Fault{Table: "shop.orders", On: "insert", Code: "23514", When: "new.id = 'settled/" + order + "'"})
	s.submit(t, "shop.crash", 3)
	s.add(t, "replica-1")
	s.add(t, "replica-2")
	harness.Await(t, "the settlement failed", func() bool { return s.count("workflow_recovery_settlement", "settlement_failed") > 0 })
	s.acts["the cause is repaired"] = func() {
		fault.Heal(t)
		s.o.AwaitOrder(t, "settled/"+order)
		harness.Await(t, "the settlement was noted", func() bool { return s.count("executor_recovery", "settled") == 1 })
	}
	return s
}

// lastAttempt: a workflow loses its third worker, because somebody kills it.
func lastAttempt(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.order", 2)
	s.start(t, 2)
	owner, _ := s.owner(t)
	owner.Kill(t)
	harness.Await(t, "the warning was written", func() bool { return s.count("workflow_recovery_warning", "last_attempt") == 1 })
	s.o.Await(t, "4 PENDING", `select recovery_attempts || ' ' || status from dbos.workflow_status where workflow_uuid = $1`, order)
	s.o.Await(t, "true", `select count(*) > 0 from workflow_coordination.slow_step s
		join dbos.workflow_status w on w.workflow_uuid = s.workflow_id and w.executor_id = s.executor_id::text
		join workflow_coordination.executor e on e.executor_id = s.executor_id and e.state = 'active' where s.step = 'ship'`)
	return s
}

// parked: nobody knows the name of a workflow.
func parked(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.gone", 0)
	s.start(t, 2)
	harness.Await(t, "it was parked", func() bool { return s.count("workflow_stray", "unknown_workflow") > 0 })
	return s
}

// frozen: a worker is paused for longer than its lease and wakes up.
func frozen(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.start(t, 2)
	owner, other := s.owner(t)
	line, _ := owner.Find("executor_startup", "started")
	s.environment["EXECUTOR"] = line.ExecutorID
	owner.Pause(t)
	other.AwaitLine(t, "executor_recovery", "peer_expired")
	s.o.Await(t, "2", `select amount from shop.orders where id = $1`, "run/"+order+"/ship")
	owner.Resume(t)
	// Which part notices first is open: each of them stood still, and the database refuses it.
	for _, reason := range []string{"renewal_stalled", "scan_stalled", "probe_stalled", "fence_refused"} {
		s.names = append(s.names, [2]string{reason, "lease_lost"})
	}
	s.names = append(s.names, [2]string{"replica-2", "replica-1"}) // either may have had the order
	require.Equal(t, coordination.ExitRestart, owner.ExitCode(t))
	return s
}

// refused: a worker starts with a password that is not its own.
func refused(t *testing.T) *scene {
	s := shop(t)
	s.environment["WORKER_DATABASE_URL"] = misled(t, s.d.WorkerURL)
	w := s.add(t, "replica-1", "DATABASE_URL="+misled(t, s.d.WorkerURL))
	require.Equal(t, coordination.ExitPermission, w.ExitCode(t))
	return s
}

// stalled: one worker's claims from one queue fail, for ever.
func stalled(t *testing.T) *scene {
	s := shop(t)
	s.start(t, 1)
	line, _ := s.workers[0].Find("executor_startup", "started")
	harness.Inject(t, s.d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: "57014",
		When: "new.queue_name = 'orders' and new.status = 'PENDING' and new.executor_id = '" + line.ExecutorID + "'",
	})
	s.submit(t, "shop.sleep", 0)
	s.lastScrape = awaitUnservedQueue(t, s.workers[0].Worker)
	require.Equal(t, coordination.ExitRestart, s.workers[0].ExitCode(t))
	// The page shows the moment before the lease expires, however slow this machine is.
	s.o.Exec(t, `update workflow_coordination.executor set expires_at = now() + interval '1 hour'`)
	return s
}

// stranded: a workflow belongs to a version that was taken away.
func stranded(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.o.Exec(t, `update dbos.workflow_status set application_version = 'kesita-shop-v0' where workflow_uuid = $1`, order)
	s.start(t, 2)
	harness.Await(t, "it was told", func() bool { return s.count("executor_recovery", "version_stranded") > 0 })
	return s
}

// backlogged: a workflow has waited for 20 minutes in a queue that somebody paused and forgot.
func backlogged(t *testing.T) *scene {
	s := shop(t)
	s.o.Exec(t, `insert into workflow_coordination.paused_queue (queue_name) values ('orders')`)
	s.submit(t, "shop.order", 0)
	s.o.Exec(t, `update dbos.workflow_status set created_at = created_at - 1200000, updated_at = updated_at - 1200000 where workflow_uuid = $1`, order)
	s.start(t, 2)
	harness.Await(t, "it was told", func() bool { return s.count("executor_recovery", "queue_backlog") > 0 })
	return s
}

// failing: five workflows fail in the same step, beside healthy workers.
func failing(t *testing.T) *scene {
	s := shop(t)
	s.start(t, 2)
	for _, id := range []string{order, "order/8", "order/9", "order/10", "order/11"} {
		s.o.Open(t, id)
		harness.Submit(t, s.d, "orders", "shop.fail", id)
		s.o.AwaitStatus(t, "ERROR", id)
	}
	harness.Await(t, "it was told", func() bool { return s.count("executor_recovery", "workflows_failing") > 0 })
	return s
}

// forgotten: a restore took a worker's registration back; its process ends, and nobody may guess about its work.
func forgotten(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.start(t, 2)
	owner, other := s.owner(t)
	line, _ := owner.Find("executor_startup", "started")
	s.environment["EXECUTOR"] = line.ExecutorID
	s.o.Exec(t, `delete from workflow_coordination.executor where executor_id = $1::uuid`, line.ExecutorID)
	require.Equal(t, coordination.ExitRestart, owner.ExitCode(t))
	other.AwaitLine(t, "executor_recovery", "owner_unregistered")
	return s
}

// blind: a function that one part of the workers asks is gone.
func blind(t *testing.T) *scene {
	s := shop(t)
	s.start(t, 2)
	s.o.Exec(t, `drop function workflow_coordination.own_claims(uuid)`)
	for _, w := range s.workers {
		w.AwaitLine(t, "executor_coordination", "observation_stalled")
	}
	s.acts["the migration ran again"] = func() { s.d.Migrate(t) }
	return s
}

// alone: one of two workers is killed, and nobody starts it again.
func alone(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.start(t, 2)
	owner, other := s.owner(t)
	owner.Kill(t)
	s.since = time.Now()
	other.AwaitLine(t, "executor_recovery", "peer_expired")
	s.o.Await(t, "2", `select amount from shop.orders where id = $1`, "run/"+order+"/ship")
	harness.Await(t, "the survivor said that it lives", func() bool {
		for _, line := range other.Lines() {
			if line.Reason == "lease_active" && stamp(line.Text).After(s.since) {
				return true
			}
		}
		return false
	})
	s.later = time.Minute // a service that has just started is given some minutes
	return s
}

// restarting: something kills the process of one replica again and again.
func restarting(t *testing.T) *scene {
	s := shop(t)
	for range 4 {
		w := s.add(t, "replica-1")
		w.AwaitReady(t)
		w.Kill(t)
	}
	s.start(t, 1)
	s.o.Await(t, "4", `select count(*) from workflow_coordination.executor where state = 'revoked'`)
	return s
}

// outage: the way to the database is cut; the worker ends once and cannot start.
func outage(t *testing.T) *scene {
	s := shop(t)
	network, through := harness.Between(t, s.d.WorkerURL)
	reading, reader := harness.Between(t, s.d.ReaderURL)
	s.environment["DATABASE_URL"] = reader
	w := s.add(t, "replica-1", "DATABASE_URL="+through)
	w.AwaitReady(t)
	network.Cut()
	reading.Cut()
	require.Equal(t, coordination.ExitRestart, w.ExitCode(t))
	again := s.add(t, "replica-1", "DATABASE_URL="+through)
	harness.Await(t, "it tried often enough", func() bool {
		return s.count("executor_startup", "database_unavailable")+s.count("executor_coordination", "renewal_failed") >= 5
	})
	s.acts["the database is back"] = func() {
		network.Heal()
		reading.Heal()
		again.AwaitReady(t)
		again.AwaitLine(t, "executor_recovery", "peer_expired")
	}
	return s
}

// silent: all workers are killed, and ten minutes go by.
func silent(t *testing.T) *scene {
	s := shop(t)
	s.submit(t, "shop.order", 0)
	s.start(t, 2)
	owner, other := s.owner(t)
	other.Kill(t)
	// The owner renews once more, so that the list of executors has one order.
	const leases = `select string_agg(executor_id::text, ' ' order by heartbeat_at desc) from workflow_coordination.executor`
	line, _ := owner.Find("executor_startup", "started")
	harness.Await(t, "the owner renewed last", func() bool { return strings.HasPrefix(s.o.Text(t, leases), line.ExecutorID) })
	owner.Kill(t)
	s.o.Await(t, "0", `select count(*) from workflow_coordination.executor where expires_at > clock_timestamp()`)
	s.later = 11 * time.Minute
	return s
}

// unready: the control ledger that a product worker asks is gone, its own database is well.
func unready(t *testing.T) *scene {
	service := producttest.Deploy(t)
	_, control := postgres.Database(t, postgres.Shared(t))
	connection, err := pgx.Connect(t.Context(), control)
	require.NoError(t, err)
	_, err = connection.Exec(t.Context(), ledger.Schema)
	require.NoError(t, err)
	require.NoError(t, connection.Close(t.Context()))
	network, through := harness.Between(t, control)
	w := harness.StartProgram(t, product, []string{
		"DATABASE_URL=" + service.WorkerURL, "CONTROL_DATABASE_URL=" + through, "PROVIDER_URL=http://127.0.0.1:1", "HTTP_ADDRESS=127.0.0.1:0", fmt.Sprint("TIMING=", 1./haste),
	})
	s := &scene{
		workers: []replica{{w, "replica-1"}}, postgres: postgres.Shared(t).BinDir(), names: [][2]string{{service.Name, "product"}}, acts: map[string]func(){},
		environment: map[string]string{
			"PRODUCT_DATABASE_URL": service.ReaderURL, "PRODUCT_WORKER_DATABASE_URL": service.WorkerURL, "DATABASE_URL": service.ReaderURL,
			"CONTROL_DATABASE_URL": through,
		},
	}
	w.AwaitReady(t)
	network.Cut()
	harness.Await(t, "it is unready", func() bool { return w.Ask(t, "ready") == http.StatusServiceUnavailable })
	before := s.count("executor_coordination", "lease_active")
	summaries := 2 + int(2*time.Minute/timing.Production().Summary)
	harness.Await(t, "it lives on", func() bool { return s.count("executor_coordination", "lease_active") >= before+summaries })
	s.acts["the ledger is back"] = func() {
		times := s.count("dbos_readiness", "ready")
		network.Heal()
		w.AwaitReady(t)
		harness.Await(t, "it said that it is ready", func() bool { return s.count("dbos_readiness", "ready") > times })
	}
	return s
}
