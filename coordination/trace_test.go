//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/spans"
)

// tracedApp is an application with a tracer provider of its own, and a queue for each workflow API.
type tracedApp struct {
	*plainApp
	*recording
	o      *harness.Observer
	client *workflow.Client
	api    *pgx.Conn
	plain  dbos.Queue
}

type recording struct {
	*tracetest.SpanRecorder
	provider trace.TracerProvider
}

func record() *recording {
	recorder := tracetest.NewSpanRecorder()
	return &recording{recorder, sdk.NewTracerProvider(sdk.WithSpanProcessor(recorder))}
}

// request calls fn within a span of the application.
func (r *recording) request(ctx context.Context, name string, fn func(context.Context)) {
	ctx, span := r.provider.Tracer("shop").Start(ctx, name)
	defer span.End()
	fn(ctx)
}

// paths waits until this many runs have ended with a result or a failure. It leaves out the spans of
// the runs that were suspended, whose number depends on timing.
func (r *recording) paths(t *testing.T, finished int) []string {
	t.Helper()
	outcome := func(s sdk.ReadOnlySpan) string {
		set := attribute.NewSet(s.Attributes()...)
		value, _ := set.Value("kesita.outcome")
		return value.AsString()
	}
	harness.Await(t, "the runs have ended", func() bool {
		return len(slices.DeleteFunc(r.Ended(), func(s sdk.ReadOnlySpan) bool { return outcome(s) != "succeeded" && outcome(s) != "failed" })) >= finished
	})
	return slices.DeleteFunc(spans.Paths(spans.Of(slices.DeleteFunc(r.Ended(), func(s sdk.ReadOnlySpan) bool { return outcome(s) == "suspended" }))),
		func(path string) bool { return strings.HasSuffix(path, "begin order") })
}

func (r *recording) named(t *testing.T, name string) sdk.ReadOnlySpan {
	t.Helper()
	found := slices.DeleteFunc(r.Ended(), func(s sdk.ReadOnlySpan) bool { return s.Name() != name })
	require.Len(t, found, 1, name)
	return found[0]
}

func openTraced(t *testing.T, options ...coordination.Option) *tracedApp {
	t.Helper()
	d := fixture.Copy(t)
	a := &tracedApp{recording: record(), o: harness.Watch(t, d), api: d.Connect(t, d.APIURL)}
	a.plainApp = openPlain(t, sdkConfig(d), append([]coordination.Option{
		coordination.WithTiming(patient()), coordination.WithQueues(coordination.Queue{Name: orders, Concurrency: 5}), coordination.WithTracerProvider(a.provider),
	}, options...)...)
	var err error
	a.plain, err = dbos.RegisterQueue(a.sdk, "plain")
	require.NoError(t, err)
	a.client, err = workflow.OpenClient(t.Context(), d.APIURL, fixture.Application, fixture.Version)
	require.NoError(t, err)
	return a
}

func (a *tracedApp) submit(ctx context.Context, t *testing.T, id string) {
	t.Helper()
	require.NoError(t, a.client.Submit(ctx, a.api, workflow.Request{Queue: orders, Workflow: "order", ID: id, Input: 0}))
}

func emptyStep(ctx workflow.Context, name string) error {
	_, err := workflow.RunStep(ctx, name, func(context.Context) (int, error) { return 0, nil })
	return err
}

func oneStep(ctx workflow.Context, _ int) (int, error) { return 0, emptyStep(ctx, "reserve") }

func TestTrace_CoversRetriesWaitsTransactionsAndContinueWithoutRepeatingAReplayedStep(t *testing.T) {
	t.Parallel()
	a := openTraced(t)
	var tries atomic.Int64
	workflow.Register(a, "mail", oneStep)
	workflow.Register(a, "order", func(ctx workflow.Context, round int) (int, error) {
		if round == 1 {
			_, err := workflow.RunTransaction(ctx, "book", func(ctx context.Context, _ pgx.Tx) (int, error) {
				return 0, workflow.Enqueue(ctx, orders, "mail", "mail", 0)
			})
			return 0, errors.Join(err, a.step(ctx, "of the SDK", nothing))
		}
		_, err := workflow.RunStep(ctx, "charge", func(ctx context.Context) (int, error) {
			if tries.Add(1) == 1 {
				return 0, workflow.Transient(errors.New("card 4111 was declined"))
			}
			trace.SpanFromContext(ctx).AddEvent("charged")
			a.request(ctx, "call bank", func(context.Context) {})
			return 0, nil
		})
		slept := workflow.Sleep(ctx, 20*time.Millisecond)
		_, received := workflow.Receive[string](ctx, "go", workflow.Forever)
		if err := errors.Join(err, slept, received); err != nil {
			return 0, err
		}
		return 0, workflow.Continue(ctx, 1)
	})
	require.NoError(t, dbos.Launch(a.sdk))
	a.request(t.Context(), "request", func(ctx context.Context) { a.submit(ctx, t, "a") })
	a.o.AwaitStatus(t, "DELAYED", "a")
	waiting := time.Now()
	a.request(t.Context(), "repeated request", func(ctx context.Context) { a.submit(ctx, t, "a") })
	a.o.Await(t, "true", `select now() - since > '200 ms' from workflow_coordination.wait`)
	require.NoError(t, a.client.Send(t.Context(), a.api, "a", "go", ""))

	require.ElementsMatch(t, append(spans.Under("request > submit order > begin order",
		"begin charge > failed try!", "begin charge > call bank", "begin charge > step charge", "sleep", "receive go", "continue",
		"begin book > step book", "begin mail > begin reserve > step reserve", "begin mail > run mail", "step of the SDK", "run order",
	), "repeated request > submit order"), a.paths(t, 2))
	require.WithinRange(t, waiting.Add(100*time.Millisecond), a.named(t, "receive go").StartTime(), a.named(t, "receive go").EndTime())
	require.NotContains(t, a.named(t, "failed try").Status().Description, "4111")
	require.True(t, slices.ContainsFunc(a.Ended(), func(s sdk.ReadOnlySpan) bool { return s.Name() == "step charge" && len(s.Events()) == 1 }), "the event is on the step")
}

func TestTrace_ASleepThatIsOverOnceItIsRecordedHasASpan(t *testing.T) {
	t.Parallel()
	a := openTraced(t)
	workflow.Register(a, "order", func(ctx workflow.Context, _ int) (int, error) { return 0, workflow.Sleep(ctx, time.Nanosecond) })
	require.NoError(t, dbos.Launch(a.sdk))
	a.request(t.Context(), "request", func(ctx context.Context) { a.submit(ctx, t, "a") })
	require.ElementsMatch(t, spans.Under("request > submit order > begin order", "sleep", "run order"), a.paths(t, 1))
}

func TestTrace_AWorkflowThatWasSubmittedWithoutOneGetsOneForAllItsRuns(t *testing.T) {
	t.Parallel()
	a := openTraced(t)
	workflow.Register(a, "order", func(ctx workflow.Context, _ int) (int, error) {
		return workflow.Receive[int](ctx, "go", workflow.Forever)
	})
	require.NoError(t, dbos.Launch(a.sdk))
	a.o.Exec(t, `select workflow_coordination.submit_workflow($1, $2, $3, 'order', 'a', '0', '{"traceparent": "malformed"}')`, fixture.Application, fixture.Version, orders)
	a.o.AwaitStatus(t, "DELAYED", "a")
	require.NoError(t, a.client.Send(t.Context(), a.api, "a", "go", 1))
	require.Equal(t, spans.Under("begin order > begin order", "receive go", "run order"), a.paths(t, 1))
}

func TestTrace_WorkersFollowTheSamplingDecisionOfTheRequest(t *testing.T) {
	t.Parallel()
	a := openTraced(t)
	workflow.Register(a, "order", oneStep)
	require.NoError(t, dbos.Launch(a.sdk))
	a.submit(trace.ContextWithRemoteSpanContext(t.Context(), trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1}})), t, "a")
	a.o.AwaitStatus(t, "SUCCESS", "a")
	require.Empty(t, a.Ended())
}

func TestTrace_AWorkerWithoutAProviderRunsTracedWorkAndStoresNothing(t *testing.T) {
	t.Parallel()
	a := openTraced(t, coordination.WithTracerProvider(nil))
	workflow.Register(a, "order", oneStep)
	require.NoError(t, dbos.Launch(a.sdk))
	a.request(t.Context(), "request", func(ctx context.Context) { a.submit(ctx, t, "traced") })
	a.submit(t.Context(), t, "other")
	a.o.AwaitStatus(t, "SUCCESS", "traced")
	a.o.AwaitStatus(t, "SUCCESS", "other")
	require.Equal(t, []string{"request > submit order"}, a.paths(t, 0))
	require.Equal(t, "traced", a.o.Text(t, `select string_agg(workflow_uuid, ' ') from dbos.workflow_status where attributes is not null`))
}

func TestTrace_AProviderThatRecordsNothingLeavesTheAttributesAlone(t *testing.T) {
	t.Parallel()
	a := openTraced(t, coordination.WithTracerProvider(noop.NewTracerProvider()))
	order := func(ctx dbos.Context, _ string) (string, error) { return "", a.step(ctx, "reserve", nothing) }
	a.launch(t, order)
	resultOf(t, a.start(t, order, "a", dbos.WithQueue(a.plain), dbos.WithWorkflowAttributes(map[string]any{"customer": 7})))
	require.Equal(t, `{"customer": 7}`, a.o.Text(t, `select coalesce(attributes::text, 'lost') from dbos.workflow_status where workflow_uuid = 'a'`))
}

func TestTrace_FollowsAPlainWorkflowThroughItsQueueWaitsAndChildren(t *testing.T) {
	t.Parallel()
	a := openTraced(t)
	pack := func(ctx dbos.Context, _ string) (string, error) {
		return "", a.step(ctx, "wrap", func(context.Context) error { return errors.New("no paper") })
	}
	dbos.RegisterWorkflow(a.sdk, pack, dbos.WithWorkflowName("pack"))
	order := func(ctx dbos.Context, _ string) (string, error) {
		for _, options := range [][]dbos.WorkflowOption{{dbos.WithQueue(a.plain), dbos.WithWorkflowAttributes(map[string]any{"own": 1})}, nil} {
			child, err := dbos.RunWorkflow(ctx, pack, "", options...)
			if err != nil {
				return "", err
			}
			_, _ = child.GetResult()
		}
		return dbos.Recv[string](ctx, "go", time.Minute)
	}
	a.launch(t, order)
	a.request(t.Context(), "request", func(ctx context.Context) {
		a.start(t, order, "a", dbos.WithQueue(a.plain), dbos.WithWorkflowAttributes(coordination.TraceAttributes(ctx)))
	})
	require.NoError(t, dbos.Send(a.sdk, "a", "", "go"))
	require.ElementsMatch(t, []string{
		"request > begin order > DBOS.getResult!", "request > begin order > DBOS.getResult!", "request > begin order > DBOS.recv", "request > begin order > run order",
		"request > begin pack > step wrap!", "request > begin pack > run pack!", "request > begin pack > step wrap!",
	}, a.paths(t, 2))
	require.Equal(t, `{"own": 1}`, a.o.Text(t, `select attributes::text from dbos.workflow_status where attributes ? 'own'`))
}

func TestTrace_ReplayChecksMakeNoSpans(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("renamed", "own-renamed"))
	r, status := record(), make(chan int, 1)
	check := d.open(t, "v-1", before, replaying(status, &log{}, "KESITA_REPLAY=check"), coordination.WithTracerProvider(r.provider))
	go func() { _ = dbos.Launch(check.sdk) }()
	require.Zero(t, <-status)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	mover := d.launch(t, "v-2", after, coordination.WithMoveWorkflows(), coordination.WithTracerProvider(r.provider))
	harness.Await(t, "both were replayed", func() bool { return mover.log.count(event.Recovery, event.WorkflowNotMoved) == 2 })
	require.Empty(t, r.Started())
}
