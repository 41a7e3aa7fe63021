//go:build integration

package coordination_test

import (
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const kept = "KESITA_EARLIER_VERSION=true"

// releases starts workers of several versions on one database.
type releases struct {
	*testing.T
	db *fixture.Database
}

func newReleases(t *testing.T) releases {
	t.Helper()
	t.Parallel()
	return releases{t, fixture.Copy(t)}
}

func (r releases) config(version string, environ ...string) coordination.Config {
	c := config(r.db)
	c.Version, c.Environ = version, append(c.Environ, environ...)
	return c
}

func (r releases) start(version string, environ ...string) *worker {
	r.Helper()
	return launch(r.T, r.config(version, environ...), single)
}

// startOlder starts a worker that, like one of an older release, does not say whether it is kept.
func (r releases) startOlder(version string) *worker {
	r.Helper()
	w := r.start(version, kept) // so that it does not outrank the others before its declaration is erased
	r.db.Exec(r, r.db.OwnerURL, `update workflow_coordination.declaration set earlier = null where executor_id = $1`, w.id())
	return w
}

func (r releases) stop(w *worker) {
	r.Helper()
	require.NoError(r, w.stop(r.Context()))
}

// requireCurrent checks the current version with each login.
func (r releases) requireCurrent(want, why string) {
	r.Helper()
	for _, url := range []string{r.db.APIURL, r.db.ReaderURL, r.db.WorkerURL} {
		conn := r.db.Connect(r, url)
		got, err := journal.CurrentVersion(r.Context(), conn)
		require.NoError(r, err)
		require.Equal(r, want, got, why)
		require.NoError(r, conn.Close(r.Context()))
	}
}

// awaitLatest waits until the SDK regards this version as the latest.
func (r releases) awaitLatest(want string) {
	r.Helper()
	conn := r.db.Connect(r, r.db.OwnerURL)
	harness.Await(r.T, want+" is the latest version", func() bool {
		var latest string
		require.NoError(r, conn.QueryRow(r.Context(), `select version_name from dbos.application_versions order by version_timestamp desc limit 1`).Scan(&latest))
		return latest == want
	})
}

func TestCurrentVersion_FollowsARolloutAndItsRollback(t *testing.T) {
	r := newReleases(t)
	r.requireCurrent("", "no worker has launched")
	old := r.start("one")
	r.requireCurrent("one", "the first version")
	open(t, r.config("never-launched"))
	r.requireCurrent("one", "a process that has not launched does not count")

	next := r.start("two")
	r.requireCurrent("two", "during the rollout")
	r.stop(old)
	old = r.start("one")
	r.requireCurrent("two", "an old worker has restarted")

	r.stop(next)
	r.requireCurrent("one", "after the rollback")
	r.awaitLatest("one")
	r.stop(old)
	r.requireCurrent("one", "no worker runs")

	r.start("one")
	r.start("two")
	r.requireCurrent("two", "the second rollout")
	r.awaitLatest("two")
}

func TestCurrentVersion_ReturnsToTheOldWorkersWhenTheNewOnesDie(t *testing.T) {
	r := newReleases(t)
	r.start("one")
	expire(t, r.db, r.start("two"))
	r.requireCurrent("one", "the rollout has failed")
	r.awaitLatest("one")
}

func TestCurrentVersion_IsNeverThatOfKeptWorkers(t *testing.T) {
	r := newReleases(t)
	r.start("unknown", kept)
	r.requireCurrent("", "only kept workers have launched")
	r.stop(r.start("one"))
	next := r.start("two")
	r.start("one", kept)
	r.stop(next)
	r.requireCurrent("two", "its workers are down")

	r.start("two", kept)
	r.start("one")
	r.requireCurrent("one", "after a rollback that keeps the newer version")
	r.awaitLatest("one")
}

func TestCurrentVersion_IsOnlyLentToWorkersOfAnOlderRelease(t *testing.T) {
	r := newReleases(t)
	r.startOlder("one")
	r.stop(r.startOlder("two"))
	r.awaitLatest("one")
	r.startOlder("two")
	r.requireCurrent("two", "its workers are back")
	r.start("one")
	r.requireCurrent("one", "a worker that says it is not kept outranks those that cannot say")
}

func TestCurrentVersion_RespectsTheOperatorsChoice(t *testing.T) {
	r := newReleases(t)
	r.stop(r.start("one"))
	c := sdkConfig(r.db)
	c.ApplicationVersion = "two"
	next := openPlain(t, c, coordination.WithTiming(pace()))
	next.launch(t, next.saga(func(dbos.Context) error { return nil }))

	require.NoError(t, dbos.SetLatestApplicationVersion(next.sdk, "one"))
	r.start("two")
	r.requireCurrent("one", "chosen ahead of its workers")
	chosen := r.startOlder("one")
	r.requireCurrent("one", "beside the workers of a newer version")
	r.stop(chosen)
	r.requireCurrent("two", "the chosen version's workers have gone")
}

func TestCurrentVersion_IsNotOneThatWasRolledBackBeforeTheAdoption(t *testing.T) {
	r := newReleases(t)
	r.db.Exec(r, r.db.OwnerURL, `insert into dbos.application_versions (version_id, version_name, version_timestamp, created_at)
		values ('1', 'one', 1000, 1000), ('2', 'two', 2000, 2000)`)
	r.requireCurrent("two", "no worker has launched")
	r.start("one")
	r.requireCurrent("one", "the only version that has workers")
	r.awaitLatest("one")

	r.db.Exec(r, r.db.OwnerURL, `insert into dbos.application_versions (version_id, version_name) values ('3', 'three')`)
	r.start("one")
	r.requireCurrent("three", "its processes have started later, without Kesita")
}

func TestWorkWithoutAVersionRunsAfterARollback(t *testing.T) {
	r := newReleases(t)
	r.stop(r.start("one"))
	r.stop(r.start("two"))
	c := sdkConfig(r.db)
	c.ApplicationVersion = "one"
	a := openPlain(t, c, coordination.WithTiming(pace()))
	a.launch(t, a.saga(func(dbos.Context) error { return nil }))

	client, err := dbos.NewClient(t.Context(), dbos.ClientConfig{DatabaseURL: r.db.OwnerURL})
	require.NoError(t, err)
	t.Cleanup(func() { _ = dbos.Shutdown(client, time.Second) })
	handle, err := dbos.Enqueue[string](client, orders, "order", "a")
	require.NoError(t, err)
	require.Equal(t, "charged", resultOf(t, handle))
}

func TestEarlierVersion_MustBeTrueOrFalse(t *testing.T) {
	t.Parallel()
	c := coordination.Config{Application: "shop", Version: "one", DatabaseURL: "postgres://localhost/shop", Environ: []string{"KESITA_EARLIER_VERSION=one"}}
	require.ErrorIs(t, c.Validate(), coordination.ErrConfiguration)
	require.ErrorContains(t, c.Validate(), "KESITA_EARLIER_VERSION must be true or false")
}

func TestClient_SubmitsForTheVersionThatIsCurrentAtEachCall(t *testing.T) {
	r := newReleases(t)
	o, api := harness.Watch(t, r.db), r.db.Connect(t, r.db.APIURL)
	client, err := workflow.OpenClient(t.Context(), r.db.APIURL, fixture.Application, workflow.CurrentVersion)
	require.NoError(t, err)
	submit := func(id string) {
		require.NoError(t, client.Submit(t.Context(), api, workflow.Request{Queue: orders, Workflow: "shop.order", ID: id, Input: harness.Order{ID: id}}))
	}
	const outcome = `select concat_ws(' ', status, application_version) from dbos.workflow_status where workflow_uuid = $1`
	submit("before")
	r.start("one")
	o.Await(t, "SUCCESS one", outcome, "before")
	next := r.start("two")
	submit("deployed")
	o.Await(t, "SUCCESS two", outcome, "deployed")
	r.stop(next)
	submit("rolled-back")
	o.Await(t, "SUCCESS one", outcome, "rolled-back")

	o.Exec(t, `drop function workflow_coordination.current_version`)
	err = client.Submit(t.Context(), api, workflow.Request{Queue: orders, Workflow: "shop.order", ID: "unmigrated"})
	require.ErrorIs(t, err, journal.ErrSchemaOld)
	version, err := journal.CurrentVersionOr(t.Context(), api, "built-in")
	require.NoError(t, err)
	require.Equal(t, "built-in", version)
}

// startScheduled starts a worker that has a schedule with one tick a second.
func (r releases) startScheduled(version string, environ ...string) *worker {
	r.Helper()
	return launch(r.T, r.config(version, environ...), func(w *worker) {
		workflow.Register(w, "tick", func(workflow.Context, time.Time) (bool, error) { return true, nil })
		require.NoError(r, workflow.Schedule(w, workflow.Cron{Spec: "* * * * * *", Queue: orders, Workflow: "tick"}))
	})
}

func TestSchedule_GivesEachTickOnceToTheCurrentVersion(t *testing.T) {
	r := newReleases(t)
	o := harness.Watch(t, r.db)
	const ticks = `from dbos.workflow_status where name = 'tick'`
	r.startScheduled("one")
	r.startScheduled("one")
	o.Await(t, "true", `select count(*) > 0 `+ticks)
	next := r.startScheduled("two")
	o.Await(t, "true", `select count(*) > 0 from workflow_coordination.schedule_worker where executor_id = $1`, next.id())
	joined := o.Text(t, `select (extract(epoch from now()) * 1000)::bigint`)
	o.Await(t, "true", `select count(*) >= 3 `+ticks+` and created_at > $1::text::bigint`, joined)
	// The new worker may have been the first at each of those ticks. From here on, only the old ones can submit one.
	r.db.Exec(t, r.db.AdminURL, `create function public.refuse() returns trigger language plpgsql as $$ begin raise 'refused'; end $$;
		create trigger refuse before update on workflow_coordination.schedule for each row
		when (current_setting('application_name') = 'kesita:`+next.id()+`') execute function public.refuse()`)
	o.Await(t, "true", `select count(*) >= 2 + $1::text::bigint `+ticks, o.Text(t, `select count(*) `+ticks))
	require.Equal(t, "two", o.Text(t, `select string_agg(distinct application_version, ' ') `+ticks+` and created_at > $1::text::bigint`, joined))
	require.Equal(t, "0", o.Text(t, `select extract(epoch from max(at) - min(at))::bigint + 1 - count(*)
		from (select split_part(workflow_uuid, '@', 2)::timestamptz as at `+ticks+`) t`), "ticks that were lost")
}

func TestKeptWorkersFireNoSchedule(t *testing.T) {
	r := newReleases(t)
	o := harness.Watch(t, r.db)
	tick := func(dbos.Context, dbos.ScheduledWorkflowInput) (any, error) { return nil, nil }
	startPlain := func(version string, environ ...string) *plainApp {
		c := sdkConfig(r.db)
		c.ApplicationVersion, c.SchedulerPollingInterval = version, 100*time.Millisecond
		a := openPlain(t, c, coordination.WithTiming(pace()), func(c *coordination.Config) { c.Environ = append(c.Environ, environ...) })
		dbos.RegisterWorkflow(a.sdk, tick, dbos.WithWorkflowName("plain-tick"))
		require.NoError(t, dbos.Launch(a.sdk))
		return a
	}
	r.startScheduled("one", kept)
	old := startPlain("one", kept)
	created := make(chan error)
	go func() { // as a request would, because a kept worker leaves out the schedules of its start
		created <- dbos.CreateSchedule(old.sdk, dbos.ScheduleSpec{ScheduleName: "each-second", WorkflowName: "plain-tick", Schedule: "* * * * * *"})
	}()
	require.NoError(t, <-created)
	began := o.Text(t, `select now()::text`)
	o.Await(t, "true", `select now() > $1::text::timestamptz + interval '3 s'`, began)
	const fired = `select coalesce(string_agg(distinct name || ' ' || application_version, ', '), '') from dbos.workflow_status where name like '%tick'`
	require.Empty(t, o.Text(t, fired))

	r.startScheduled("two")
	startPlain("two")
	o.Await(t, "plain-tick two, tick two", fired)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
}
