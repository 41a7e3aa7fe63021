package undocumented_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// watched is the SDK alone, with a tracer that notes the use of each statement and lets a test change it, and a logger that notes the moments.
type watched struct {
	slog.Handler
	sdk    dbos.Context
	inside *undocumented.Inside
	pool   *pgxpool.Pool
	change func(use undocumented.Use, q pgx.TraceQueryStartData)
	// beginnings counts the requests for a connection for which BeginsStep is true.
	beginnings atomic.Int64

	mu      sync.Mutex
	uses    []undocumented.Use
	moments []undocumented.Moment
	yielded string
	faults  []error
}

func watch(t *testing.T, d *fixture.Database, change func(undocumented.Use, pgx.TraceQueryStartData)) *watched {
	t.Helper()
	w := &watched{Handler: slog.DiscardHandler, change: change}
	open := func() *pgxpool.Pool {
		config, err := pgxpool.ParseConfig(d.OwnerURL)
		require.NoError(t, err)
		config.ConnConfig.Tracer = w
		pool, err := pgxpool.NewWithConfig(context.Background(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	var err error
	w.pool = open()
	w.sdk, err = dbos.NewContext(context.Background(), dbos.Config{
		AppName: fixture.Application, ApplicationVersion: fixture.Version, SystemDBPool: open(), SkipMigrations: true, Logger: slog.New(w),
		ExecutorID: fmt.Sprintf("%p", w),
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = dbos.Shutdown(w.sdk, time.Minute) })
	w.inside, err = undocumented.LookInside(w.sdk)
	require.NoError(t, err)
	return w
}

// start launches the SDK, and starts fn as the workflow "one".
func (w *watched) start(t *testing.T, fn dbos.Workflow[string, string]) dbos.WorkflowHandle[string] {
	t.Helper()
	dbos.RegisterWorkflow(w.sdk, fn, dbos.WithWorkflowName("job"))
	require.NoError(t, dbos.Launch(w.sdk))
	handle, err := dbos.RunWorkflow(w.sdk, fn, "", dbos.WithWorkflowID("one"))
	require.NoError(t, err)
	return handle
}

func (w *watched) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	use := undocumented.UseOf(q.SQL, q.Args)
	w.locked(func() { w.uses = append(w.uses, use) })
	if w.change != nil {
		w.change(use, q)
	}
	return ctx
}

func (w *watched) TraceQueryEnd(_ context.Context, _ *pgx.Conn, q pgx.TraceQueryEndData) {
	if q.Err != nil {
		w.locked(func() { w.faults = append(w.faults, q.Err) })
	}
}

func (*watched) Enabled(context.Context, slog.Level) bool { return true }

func (w *watched) Handle(_ context.Context, record slog.Record) error {
	if moment, id := undocumented.MomentOf(record); moment != undocumented.NoMoment {
		w.locked(func() { w.moments, w.yielded = append(w.moments, moment), w.yielded+id })
	}
	return nil
}

func (w *watched) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// seen returns the uses so far that are among the given ones, and the moments.
func (w *watched) seen(of ...undocumented.Use) (uses []undocumented.Use, moments []undocumented.Moment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.uses), func(u undocumented.Use) bool { return !slices.Contains(of, u) }), slices.Clone(w.moments)
}

var errOwn = errors.New("the step's own error")

func succeed(context.Context) (string, error) { return "", nil }

func TestInside_ListsARunAndTellsItFromItsChild(t *testing.T) {
	t.Parallel()
	w := watch(t, fixture.Copy(t), nil)
	var runs []undocumented.Run
	var running []string
	note := func(ctx context.Context) (string, error) {
		run, _ := w.inside.RunOf(ctx)
		runs, running = append(runs, run), w.inside.Running()
		return "", nil
	}
	child := func(ctx dbos.Context, _ string) (string, error) { return note(ctx) }
	dbos.RegisterWorkflow(w.sdk, child)
	_, err := w.start(t, func(ctx dbos.Context, _ string) (string, error) {
		_, _ = note(dbos.WithoutCancel(ctx))
		_, _ = dbos.RunAsStep(ctx, note)
		handle, err := dbos.RunWorkflow(ctx, child, "", dbos.WithWorkflowID("child"))
		if err != nil {
			return "", err
		}
		return handle.GetResult()
	}).GetResult()
	require.NoError(t, err)
	require.Equal(t, "one", runs[0].WorkflowID)
	require.Same(t, runs[0].Anchor, runs[1].Anchor)
	require.Equal(t, "child", runs[2].WorkflowID)
	require.NotSame(t, runs[0].Anchor, runs[2].Anchor)
	require.ElementsMatch(t, []string{"one", "child"}, running)
	harness.Await(t, "no run is listed", func() bool { return len(w.inside.Running()) == 0 })
	_, inRun := w.inside.RunOf(w.sdk)
	require.False(t, inRun)
}

func TestMomentOf_FollowsALaunchAConflictAndAStop(t *testing.T) {
	t.Parallel()
	w := watch(t, fixture.Copy(t), nil)
	w.start(t, func(dbos.Context, string) (string, error) { return "", dbos.ErrConflictingWorkflowID })
	harness.Await(t, "the conflict", func() bool { _, moments := w.seen(); return len(moments) == 2 })
	w.inside.Forget("one")
	require.Empty(t, w.inside.Running())
	require.NoError(t, dbos.Shutdown(w.sdk, time.Minute))
	_, moments := w.seen()
	require.Equal(t, []undocumented.Moment{undocumented.Launching, undocumented.Yielding, undocumented.Stopping, undocumented.Closing}, moments)
	require.Equal(t, "one", w.yielded)
}

func TestMomentOf_TellsOfWorkThatAStopLeftBehind(t *testing.T) {
	t.Parallel()
	w := watch(t, fixture.Copy(t), nil)
	w.start(t, func(dbos.Context, string) (string, error) { <-t.Context().Done(); return "", nil })
	require.Error(t, dbos.Shutdown(w.sdk, time.Second))
	_, moments := w.seen()
	require.Equal(t, []undocumented.Moment{undocumented.LeftBehind, undocumented.Closing}, moments[len(moments)-2:])
}

func TestUseOf_FollowsStepsTransactionsAndTheEnd(t *testing.T) {
	t.Parallel()
	var began time.Time
	var ended string
	w := watch(t, fixture.Copy(t), func(use undocumented.Use, q pgx.TraceQueryStartData) {
		if use == undocumented.StepFailure {
			began = undocumented.StepOf(q.Args).Began
		}
		if use == undocumented.Ending {
			ended = undocumented.EndedWorkflow(q.Args)
		}
	})
	source, err := dbos.NewDataSource(w.sdk, w.pool)
	require.NoError(t, err)
	var before, inside time.Time
	_, err = w.start(t, func(ctx dbos.Context, _ string) (string, error) {
		_, _ = dbos.RunAsStep(ctx, succeed)
		_, _ = dbos.RunAsTransaction(ctx, source, func(context.Context, dbos.Tx) (string, error) { return "", errOwn })
		before = time.Now().Truncate(time.Millisecond)
		return dbos.RunAsStep(ctx, func(context.Context) (string, error) { inside = time.Now(); return "", errOwn })
	}).GetResult()
	require.ErrorIs(t, err, errOwn)
	want := []undocumented.Use{
		undocumented.StepLookup, undocumented.StepSuccess,
		undocumented.StepLookup, undocumented.TransactionFailure, undocumented.StepFailure,
		undocumented.StepLookup, undocumented.StepFailure, undocumented.Ending,
	}
	uses, _ := w.seen(want...)
	require.Equal(t, want, uses)
	require.WithinRange(t, began, before, inside)
	require.Equal(t, "one", ended)
}

func TestStepOf_NumbersAndNamesSteps(t *testing.T) {
	t.Parallel()
	var looked []int
	var recorded []undocumented.Step
	w := watch(t, fixture.Copy(t), func(use undocumented.Use, q pgx.TraceQueryStartData) {
		if use == undocumented.StepLookup {
			looked = append(looked, undocumented.StepOf(q.Args).Number)
		}
		if use == undocumented.StepSuccess {
			recorded = append(recorded, undocumented.StepOf(q.Args))
		}
	})
	_, err := w.start(t, func(ctx dbos.Context, _ string) (string, error) {
		_, _ = dbos.Sleep(ctx, time.Millisecond)
		return dbos.RunAsStep(ctx, succeed, dbos.WithStepName("charge"))
	}).GetResult()
	require.NoError(t, err)
	require.Equal(t, []int{0, 1}, slices.Compact(looked))
	require.Len(t, recorded, 2)
	require.True(t, recorded[0].Internal())
	require.False(t, recorded[1].Internal())
	require.Equal(t, 1, recorded[1].Number)
	require.Equal(t, "charge", recorded[1].Name)
}

func TestRefuse_StopsEveryDurableCallBeforeItTakesEffect(t *testing.T) {
	t.Parallel()
	d, refused := fixture.Copy(t), errors.New("refused")
	w := watch(t, d, func(use undocumented.Use, q pgx.TraceQueryStartData) {
		if use == undocumented.StepLookup || use == undocumented.History {
			undocumented.Refuse(q.Args, refused)
		}
	})
	child := func(dbos.Context, string) (string, error) { return "", nil }
	dbos.RegisterWorkflow(w.sdk, child)
	calls := map[string]error{}
	_, err := w.start(t, func(ctx dbos.Context, _ string) (string, error) {
		_, calls["step"] = dbos.RunAsStep(ctx, func(context.Context) (string, error) { return "", errOwn })
		_, calls["child"] = dbos.RunWorkflow(ctx, child, "")
		_, calls["enqueue"] = dbos.Enqueue[string](ctx, "orders", "job", "")
		_, calls["sleep"] = dbos.Sleep(ctx, time.Hour)
		_, calls["receive"] = dbos.Recv[string](ctx, "topic", time.Hour)
		calls["send"], calls["event"] = dbos.Send(ctx, "one", "", "topic"), dbos.SetEvent(ctx, "key", "")
		calls["stream"], calls["cancel"] = dbos.WriteStream(ctx, "key", ""), dbos.CancelWorkflow(ctx, "one")
		return "", nil
	}).GetResult()
	require.NoError(t, err)
	for call, err := range calls {
		require.ErrorIs(t, err, refused, call)
	}
	require.Equal(t, "1", harness.Watch(t, d).Text(t, `select (select count(*) from dbos.workflow_status) + (select count(*) from dbos.notifications)
		+ (select count(*) from dbos.workflow_events) + (select count(*) from dbos.streams) + (select count(*) from dbos.operation_outputs)`))
}

func TestRestrict_DropsAnOutcomeAndHidesRows(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	var dropped atomic.Bool
	w := watch(t, d, func(use undocumented.Use, q pgx.TraceQueryStartData) {
		ends := use == undocumented.Ending && !dropped.Swap(true)
		if ends || use == undocumented.Listing {
			undocumented.Restrict(q.Args, "false")
		} else if undocumented.Classify(q.SQL) == undocumented.ListQueues && undocumented.ListsAllQueues(q.SQL) {
			undocumented.ReadIntervalAs(q.Args, "7::float8", nil)
			undocumented.Restrict(q.Args, "name <> 'hidden'")
		}
	})
	handle := w.start(t, func(dbos.Context, string) (string, error) { return fmt.Sprint("later: ", dropped.Load()), nil })
	harness.Await(t, "the first run has left", func() bool { return dropped.Load() && len(w.inside.Running()) == 0 })
	_, err := dbos.ResumeWorkflow[string](w.sdk, "one")
	require.NoError(t, err)
	result, err := handle.GetResult()
	require.NoError(t, err)
	require.Equal(t, "later: true", result)

	listed, err := dbos.ListWorkflows(w.sdk)
	require.NoError(t, err)
	require.Empty(t, listed)
	counted, err := dbos.GetWorkflowAggregates(w.sdk, dbos.GetWorkflowAggregatesInput{GroupByName: true, SelectCount: true})
	require.NoError(t, err)
	require.Empty(t, counted)
	for _, name := range []string{"hidden", "shown"} {
		_, err = dbos.RegisterQueue(w.sdk, name)
		require.NoError(t, err)
	}
	queues, err := dbos.ListQueues(w.sdk)
	require.NoError(t, err)
	require.Len(t, queues, 1)
	require.Equal(t, 7*time.Second, queues[0].GetPollingInterval())
	_, err = dbos.RetrieveQueue(w.sdk, "hidden")
	require.NoError(t, err)
}

func TestKeepExecutor_LeavesARunningWorkflowWithItsProcess(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	job := func(ctx dbos.Context, _ string) (string, error) { <-ctx.Done(); return "", ctx.Err() }
	first, second := watch(t, d, nil), watch(t, d, func(use undocumented.Use, q pgx.TraceQueryStartData) {
		if use == undocumented.Starting {
			undocumented.KeepExecutor(q.Args)
		}
	})
	first.start(t, job)
	second.start(t, job)
	require.Equal(t, dbos.GetExecutorID(first.sdk), harness.Watch(t, d).Holder(t, "one"))
}

func TestRepeats_AgreesWithTheSDK(t *testing.T) {
	t.Parallel()
	for _, code := range []string{harness.KillSession, "08006", "57P03", "57014", "53100", "KF004"} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			harness.Inject(t, d, harness.AtCheckpoint("one", 0, code, 1))
			w := watch(t, d, nil)
			_, err := w.start(t, func(ctx dbos.Context, _ string) (string, error) { return dbos.RunAsStep(ctx, succeed) }).GetResult()
			w.locked(func() { require.Equal(t, err == nil, undocumented.Repeats(w.faults[0])) })
		})
	}
}
