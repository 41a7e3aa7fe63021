package metrics

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
)

// How an activity ends.
const (
	ok          = "ok"
	failed      = "failed"
	interrupted = "interrupted" // its worker stops, or its workflow was cancelled
)

// outcomes are created at 0 before the first is counted, because rate() does not see the increase
// with which a series appears.
func outcomes() []string { return []string{ok, failed, interrupted} }

// Worker is the metrics of one worker process. None of them asks the database.
type Worker struct {
	prometheus.Gatherer
	registry      prometheus.Registerer
	renewals      *prometheus.CounterVec
	refused       prometheus.Counter
	probes, steps *prometheus.HistogramVec
	unreachable   prometheus.Gauge
	conditions    conditions
	stepNames     Label
	observe       event.Observer
	stops         []func()
}

// NewWorker returns metrics that carry the label application, with those of Go and of the process.
func NewWorker(application string) *Worker {
	all := prometheus.NewRegistry()
	w := &Worker{Gatherer: all, registry: prometheus.WrapRegistererWith(prometheus.Labels{"application": new(Label).Value(application)}, all)}
	w.observe, w.conditions = w.measure, newConditions()
	all.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	registered := promauto.With(w.registry)
	w.renewals = registered.NewCounterVec(prometheus.CounterOpts{
		Name: "kesita_worker_renewals_total", Help: "Attempts to renew the lease.",
	}, []string{"outcome"})
	w.refused = registered.NewCounter(prometheus.CounterOpts{
		Name: "kesita_worker_refused_writes_total", Help: "Writes that the fence refused: the lease was over, or the transaction too old.",
	})
	w.probes = registered.NewHistogramVec(prometheus.HistogramOpts{
		Name: "kesita_worker_probe_duration_seconds", Help: "Time of a canary through its queue and back, polling included.",
		Buckets: []float64{.1, .25, .5, 1, 1.5, 2.5, 5, 10, 15},
	}, []string{"outcome"})
	w.steps = registered.NewHistogramVec(prometheus.HistogramOpts{
		Name: "kesita_worker_step_duration_seconds", Help: "Time of a step with all its tries. A replayed step is not counted.",
		Buckets: []float64{.005, .025, .1, .25, 1, 2.5, 10, 30, 120, 600, 1800},
	}, []string{"step", "outcome"})
	w.unreachable = registered.NewGauge(prometheus.GaugeOpts{
		Name: "kesita_worker_database_failures", Help: "Attempts in a row, to start or to renew the lease, that did not reach the database.",
	})
	for _, outcome := range outcomes() {
		w.renewals.WithLabelValues(outcome)
		w.probes.WithLabelValues(outcome)
	}
	return w
}

// Attach returns a handler that serves the metrics of a Runtime, for a program that does not use package app. Call it once, with
// coordination.RuntimeOf(sdk).
func Attach(runtime *coordination.Runtime) http.Handler {
	w := NewWorker(runtime.Usage().Application)
	runtime.Observe(w.Observe)
	w.Watch(runtime)
	return Handler(w)
}

// Export starts an exporter, with these metrics as those of source. Call it before the first Observe.
func (w *Worker) Export(ctx context.Context, exporter Exporter, source Source) error {
	source.Metrics = w
	trace, stop, err := exporter(ctx, source)
	if err != nil {
		return err
	}
	if trace != nil {
		w.observe = w.observe.Then(trace)
	}
	w.stops = append(w.stops, stop)
	return nil
}

// Close lets the exporters send what is left, and stops them.
func (w *Worker) Close() {
	for _, stop := range w.stops {
		stop()
	}
}

// Observe is the event.Observer for coordination.Config.
func (w *Worker) Observe(ctx context.Context, activity event.Activity, attrs ...slog.Attr) (context.Context, event.End) {
	return w.observe(ctx, activity, attrs...)
}

func (w *Worker) measure(ctx context.Context, activity event.Activity, attrs ...slog.Attr) (context.Context, event.End) {
	if c := w.conditions[activity]; c != nil {
		return ctx, c.begin(attrs)
	}
	var step string
	if activity == event.Step {
		step = w.beginStep(attrs)
	}
	began := event.StartTime(attrs)
	return ctx, func(err error, _ ...slog.Attr) { w.count(activity, step, outcomeOf(ctx, err), time.Since(began)) }
}

// beginStep creates the series of a step, and returns the value of their label.
func (w *Worker) beginStep(attrs []slog.Attr) string {
	name := Other
	for _, attr := range attrs {
		if attr.Key == "step" {
			name = w.stepNames.Value(attr.Value.String())
		}
	}
	for _, outcome := range outcomes() {
		w.steps.WithLabelValues(name, outcome)
	}
	return name
}

// StartEnded records the result of an attempt to start the worker. Package app calls it, so that a
// worker that waits for its database can be told from one that cannot start at all.
func (w *Worker) StartEnded(err error) {
	if err == nil {
		w.unreachable.Set(0)
	} else if coordination.Diagnose(err).Retry {
		w.unreachable.Inc()
	}
}

func outcomeOf(ctx context.Context, err error) string {
	switch {
	case err == nil:
		return ok
	case ctx.Err() != nil, workflow.EndsRun(err):
		return interrupted
	}
	return failed
}

func (w *Worker) count(activity event.Activity, step, outcome string, took time.Duration) {
	switch activity {
	case event.Renewal:
		w.renewals.WithLabelValues(outcome).Inc()
		switch outcome {
		case ok:
			w.unreachable.Set(0)
		case failed:
			w.unreachable.Inc()
		}
	case event.RefusedWrite:
		w.refused.Inc()
	case event.Probe:
		w.probes.WithLabelValues(outcome).Observe(took.Seconds())
	case event.Step:
		w.steps.WithLabelValues(step, outcome).Observe(took.Seconds())
	default: // scans and takeovers are only traced: the console counts takeovers, also those of a worker that is gone
	}
}

// Watch adds what a launched runtime holds. Call it once.
func (w *Worker) Watch(runtime *coordination.Runtime) {
	info := prometheus.NewDesc("kesita_worker_info", "Always 1: which executor this process is.", []string{"executor_id", "version"}, nil)
	left := prometheus.NewDesc("kesita_worker_lease_left_seconds", "Time until the lease expires, by the worker's clock.", nil, nil)
	running := prometheus.NewDesc("kesita_worker_running_workflows", "Workflows that run in this process.", nil, nil)
	used := prometheus.NewDesc("kesita_worker_pool_used_connections", "Connections that are in use.", []string{"pool"}, nil)
	size := prometheus.NewDesc("kesita_worker_pool_max_connections", "Connections that the pool may open.", []string{"pool"}, nil)
	waited := prometheus.NewDesc("kesita_worker_pool_wait_seconds_total", "Time spent waiting for a connection.", []string{"pool"}, nil)
	w.registry.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		usage := runtime.Usage()
		out <- prometheus.MustNewConstMetric(info, prometheus.GaugeValue, 1, runtime.ExecutorID().String(), usage.Version)
		out <- prometheus.MustNewConstMetric(left, prometheus.GaugeValue, usage.LeaseLeft.Seconds())
		out <- prometheus.MustNewConstMetric(running, prometheus.GaugeValue, float64(usage.Workflows))
		for _, c := range w.conditions {
			c.collect(out, runtime.ExecutorID().String())
		}
		for purpose, pools := range usage.Pools {
			var acquired, most int32
			var wait time.Duration
			for _, pool := range pools {
				acquired, most, wait = acquired+pool.AcquiredConns(), most+pool.MaxConns(), wait+pool.EmptyAcquireWaitTime()
			}
			out <- prometheus.MustNewConstMetric(used, prometheus.GaugeValue, float64(acquired), purpose)
			out <- prometheus.MustNewConstMetric(size, prometheus.GaugeValue, float64(most), purpose)
			out <- prometheus.MustNewConstMetric(waited, prometheus.CounterValue, wait.Seconds(), purpose)
		}
	}))
}
