package migrate_test

import (
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/worker/migrate"
)

func TestUndo_LetsPlainDBOSFinishAllWork(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, during, after string }{
		"FixedVersion":    {"v1", "v1", "v1"},
		"TheFormerBinary": {hashOf("a"), hashOf("b"), hashOf("a")},
		"ANewBinary":      {hashOf("a"), hashOf("b"), hashOf("c")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlain(t)
			p.leavePending(t, c.before)
			before := p.objects(t)
			p.adopt(t, shop())
			p.leavePending(t, c.during, "claimed", "held", "parked", "quarantined")
			id, worker := p.register(t, p.url, c.during)
			probe := "kesita-probe-" + id.String()
			p.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, queue_name) values ($1, 'PENDING', $1)`, probe)
			p.exec(t, `insert into dbos.queues (name) values ($1)`, probe)
			p.exec(t, `update dbos.workflow_status set executor_id = $1`, id.String())
			p.exec(t, `select workflow_coordination.move_work(array[kind], 'expired', kind, null, 0, reason)
				from (values ('held', 'lost_workers'), ('parked', 'unknown_workflow'), ('quarantined', 'attempts_exhausted')) v (kind, reason)`)
			p.exec(t, `insert into workflow_coordination.paused_queue values ('_dbos_internal_queue')`)
			p.exec(t, `insert into workflow_coordination.message (workflow_id, topic, body) values ('held', 'paid', 'MQ==')`)
			p.expire(t, id)
			require.NoError(t, worker.Close(t.Context()))

			report := p.undo(t)
			require.Equal(t, []string{"quarantined"}, report.Quarantined)
			require.Equal(t, before, p.objects(t))
			require.Zero(t, scan[int](t, p.conn, `select count(*) from dbos.queues where name = $1`, probe))
			require.Zero(t, scan[int](t, p.conn, `select count(*) from dbos.workflow_status where workflow_uuid = $1`, probe))
			require.Equal(t, "held", scan[string](t, p.conn, `select destination_uuid from dbos.notifications where topic = 'paid'`))

			next := p.launch(t, c.after, false)
			p.awaitSuccess(t, "claimed", "held", "parked")
			require.Equal(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", p.status(t, "quarantined"))
			_, err := dbos.ResumeWorkflow[string](next.sdk, "quarantined")
			require.NoError(t, err)
			p.awaitSuccess(t, "quarantined")
			require.Zero(t, next.reserved.Load(), "a recorded step ran again")
			require.False(t, p.undo(t).Adopted, "a repeat has nothing to do")
		})
	}
}

func TestUndo_KeepsTheFenceWhileAWorkerCouldWrite(t *testing.T) {
	t.Parallel()
	p := newAdopted(t)
	frozen, session := p.register(t, p.url, "v1")
	p.expire(t, frozen)
	_, err := migrate.Undo(t.Context(), p.url, shop())
	require.ErrorContains(t, err, "still connected: "+frozen.String())
	require.NoError(t, session.Close(t.Context()))

	cutOff, session := p.register(t, p.url, "v1")
	require.NoError(t, session.Close(t.Context()))
	_, err = migrate.Undo(t.Context(), p.url, shop())
	require.ErrorIs(t, err, coordination.ErrConfiguration)

	p.exec(t, `update workflow_coordination.executor set expires_at = clock_timestamp() + '1 s' where executor_id = $1`, cutOff)
	require.True(t, p.undo(t).Adopted, "a lease that is about to end is waited for")
}

func TestUndo_RefusesToLoseAnything(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ setup, want string }{
		"AViewOfTheApplication": {`create view public.workers as select * from workflow_coordination.executor`, "public.workers"},
		"AWorkflowOfOurAPI": {
			`insert into dbos.workflow_status (workflow_uuid, status, name, class_name, config_name) values ('ours', 'DELAYED', 'remind', 'Definition', 'remind')`,
			`plain DBOS cannot run: 1, such as "ours"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newAdopted(t)
			p.exec(t, c.setup)
			before := p.objects(t)
			_, err := migrate.Undo(t.Context(), p.url, shop())
			require.ErrorContains(t, err, c.want)
			require.Equal(t, before, p.objects(t))
		})
	}
}

func TestUndo_ChangesNothingInADryRunAndAllowsANewAdoption(t *testing.T) {
	t.Parallel()
	p := newAdopted(t)
	fresh := p.objects(t)
	p.asEarlierRelease(t)
	before, dry := p.objects(t), shop()
	dry.DryRun = true
	report, err := migrate.Undo(t.Context(), p.url, dry)
	require.NoError(t, err)
	require.Equal(t, []string{"public.orders"}, report.Unguarded)
	require.Equal(t, before, p.objects(t))
	p.undo(t)
	p.adopt(t, shop())
	require.Equal(t, fresh, p.objects(t))
}
