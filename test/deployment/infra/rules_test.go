//go:build infrastructure

package infra_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/documents/operations"
	"github.com/kesita/platform/worker/corpus"
)

// A task that ends its workers, one that cannot be settled either, tables that are closed, and a queue that nobody serves.
func (s *site) faultsOfTheProduct(t *testing.T) {
	tasks := s.desk(t, "product")
	poison := s.aPoisonWorkflow(t)

	refuse(t, tasks, "product.task", "23514", "new.state = 'failed'")
	tasks.hand(t, "unsettled", "Arsenic again. The lamp went out.")
	s.awaitCall(t, "workflow_recovery_settlement")
	tasks.exec(t, `drop function product.refuse() cascade`)
	s.awaitReplicas(t, "product", "two are ready again", ready)

	// The workers live on.
	tasks.exec(t, `revoke usage on schema product from product_worker`)
	s.awaitCall(t, "dbos_readiness")
	tasks.exec(t, `grant usage on schema product to product_worker`)
	s.awaitReplicas(t, "product", "two are ready again", ready)

	refuse(t, tasks, "dbos.workflow_status", "57014", "new.queue_name = 'product-run' and new.status = 'PENDING'")
	waiting := tasks.submit(t, "stalled", 1)
	s.awaitCall(t, "queue_stalled")
	tasks.exec(t, `drop function product.refuse() cascade`)
	tasks.requireOnce(t, waiting)

	// Its line was in two windows, and the mute is over by now.
	require.Len(t, s.pager.fired("workflow_recovery_exhausted", poison), 1)
	require.Len(t, s.pager.fired("workflow_recovery_warning", poison), 1)
}

// refuse has the database refuse some updates of a table.
func refuse(t *testing.T, d *desk, table, code, when string) {
	t.Helper()
	d.exec(t, `create function product.refuse() returns trigger language plpgsql as $$ begin raise exception 'injected' using errcode = '`+code+`'; end $$`)
	d.exec(t, `create trigger zz_refuse before update on `+table+` for each row when (`+when+`) execute function product.refuse()`)
}

// A frozen worker, work that nobody moves, and a service that cannot start.
func (s *site) faultsOfTheCorpus(t *testing.T) {
	// One replica is frozen for longer than a window, and ends itself when it wakes up. The other one tells of the work.
	frozen := s.replicas("corpus")[0]
	frozen.Spare(true)
	require.NoError(t, frozen.Signal(syscall.SIGSTOP))
	s.nobodyMovesIt(t)
	s.awaitCall(t, "live_replicas")
	require.NoError(t, frozen.Signal(syscall.SIGCONT))
	frozen.Spare(false)
	s.awaitCall(t, "executor_watchdog")
	s.awaitReplicas(t, "corpus", "two are ready again", ready)

	// A password is changed and nobody told the workers: each start fails, until somebody does.
	s.administer(t, `alter role corpus_worker password 'another'`)
	for _, one := range s.replicas("corpus") {
		require.NoError(t, one.Signal(syscall.SIGKILL))
	}
	for _, alert := range []string{"executor_startup", "restart_loop", "coordination_absent"} {
		s.awaitCall(t, alert)
	}
	s.administer(t, `alter role corpus_worker password '`+s.Password("corpus_worker")+`'`)
	s.awaitReplicas(t, "corpus", "two are ready again", ready)
}

// nobodyMovesIt: nobody knows the name of one workflow, nobody runs the version of another, and the registry forgot the owner
// of a third. Five more have failed. Then a function is gone that one part of the workers asks.
func (s *site) nobodyMovesIt(t *testing.T) {
	t.Helper()
	s.stray(t, "stray", "corpus.gone", corpus.Version)
	s.stray(t, "old", corpus.Workflow, "kesita-corpus-v0")
	pages := s.desk(t, "corpus")
	pages.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, name, executor_id, application_name, application_version, created_at, updated_at, started_at_epoch_ms)
		select 'forgotten', 'PENDING', name, gen_random_uuid()::text, application_name, $1, created_at, updated_at, created_at
		from dbos.workflow_status where workflow_uuid = 'old'`, corpus.Version)
	pages.exec(t, `update dbos.workflow_status set updated_at = updated_at - 3600000 where workflow_uuid = 'old'`)
	pages.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, name, completed_at)
		select 'failed-' || n, 'ERROR', 'corpus.failing', extract(epoch from now()) * 1000 from generate_series(1, 5) n`)
	s.awaitCall(t, "workflow_parked") // by the part that is blind from now on
	pages.exec(t, `alter function workflow_coordination.own_claims(uuid) rename to taken_away`)
	for _, alert := range []string{"version_stranded", "queue_backlog", "work_stuck", "observation_stalled", "workflows_failing"} {
		s.awaitCall(t, alert)
	}
	pages.exec(t, `alter function workflow_coordination.taken_away(uuid) rename to own_claims`)
	pages.exec(t, `delete from dbos.workflow_status where name = 'corpus.failing'`)
}

// requireEveryRuleCalled looks at all calls of the deployment's life: each names the runbook of its alert.
func (s *site) requireEveryRuleCalled(t *testing.T) {
	t.Helper()
	for alert := range operations.Alerts(t, source) {
		require.NotEmpty(t, s.pager.fired(alert), "%s never called", alert)
		for _, call := range s.pager.fired(alert) {
			require.True(t, strings.HasSuffix(call.Data.CustomProperties.Runbook, alert+".md"), call.text)
		}
	}
}

// stray hands in a workflow that no worker of the corpus runs.
func (s *site) stray(t *testing.T, id, name, version string) {
	t.Helper()
	client, err := workflow.OpenClient(t.Context(), s.url("corpus", "api"), corpus.Application, version)
	require.NoError(t, err)
	connection, err := pgx.Connect(t.Context(), s.url("corpus", "api"))
	require.NoError(t, err)
	defer func() { require.NoError(t, connection.Close(t.Context())) }()
	require.NoError(t, pgx.BeginFunc(t.Context(), connection, func(tx pgx.Tx) error {
		return client.Submit(t.Context(), tx, workflow.Request{Queue: corpus.Queue, Workflow: name, ID: id, Input: corpus.Input{JobID: id, Source: "http://" + libraryName}})
	}))
}

// administer runs one statement as the server's administrator.
func (s *site) administer(t *testing.T, sql string) {
	t.Helper()
	connection, err := pgx.Connect(t.Context(), s.administrator())
	require.NoError(t, err)
	_, err = connection.Exec(t.Context(), sql)
	require.NoError(t, err)
	require.NoError(t, connection.Close(t.Context()))
}
