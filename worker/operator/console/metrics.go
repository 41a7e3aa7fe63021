package console

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	model "github.com/prometheus/client_model/go"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/worker/metrics"
)

// labels are those of one database whose values others choose.
type labels struct{ queues, versions, steps metrics.Label }

// Gather implements prometheus.Gatherer, from the reading that the pages show. Of a database that cannot be read it says only that:
// a zero would look like a quiet platform.
func (c *Console) Gather() ([]*model.MetricFamily, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timing.ConsoleScrape)
	defer cancel()
	all := samples{}
	for i, r := range c.Read(ctx) {
		up := series{}.with("service", r.Service).named("kesita_database_up", "1 when the console could read the service's database, else 0.")
		all[up] = 0
		if r.Err == nil {
			all[up] = 1
			application := r.Application
			r.Application = Numbered(application, c.sources[i].number) // a sum would hide a database without workers
			all.addQueues(r, &c.sources[i].labels.queues)
			all.addWorkers(r, &c.sources[i].labels.versions)
			all.addWork(r)
			all.addRetries(r, &c.sources[i].labels)
			all.addService(r)
			all.addLeases(r)
			all.addFlagged(r)
			all.addFindings(r, application)
		}
	}
	registry := prometheus.NewRegistry()
	if err := registry.Register(prometheus.CollectorFunc(all.collect)); err != nil {
		return nil, err
	}
	return registry.Gather()
}

// series is a metric of one application, with two more labels at most.
type series struct {
	name, help, application string
	labels                  [2]struct{ name, value string }
}

// with sets the first label.
func (s series) with(label, value string) series {
	s.labels[0].name, s.labels[0].value = label, value
	return s
}

// and sets the second label.
func (s series) and(label, value string) series {
	s.labels[1].name, s.labels[1].value = label, value
	return s
}

func (s series) named(name, help string) series { s.name, s.help = name, help; return s }

// samples are sums and maxima, because several queues or versions may share metrics.Other.
type samples map[series]float64

func (all samples) add(s series, n int64) { all[s] += float64(n) }

func (all samples) age(s series, now time.Time, since *time.Time) {
	if since == nil {
		since = &now
	}
	all[s] = max(all[s], now.Sub(*since).Seconds())
}

func (all samples) addQueues(r Reading, names *metrics.Label) {
	for _, q := range r.Queues { // these first: whoever may submit can invent any number of others
		if q.Places != nil {
			s := series{application: r.Application}.with("queue", names.Value(q.Name))
			all.add(s.named("kesita_queue_capacity_workflows", "Workflows that may run at a time; absent for a queue without a limit."), *q.Places)
			all.add(s.named("kesita_queue_claims_total", "Transactions in which a worker claimed one workflow or more."), q.Claims)
		}
	}
	for _, q := range r.Queues {
		s := series{application: r.Application}.with("queue", names.Value(q.Name))
		all.add(s.named("kesita_queue_waiting_workflows", "The backlog: workflows that wait for a claim, counted to 100,000."), q.Waiting)
		all.add(s.named("kesita_queue_running_workflows", "Workflows that are claimed now."), q.Running)
		all.age(s.named("kesita_queue_oldest_waiting_seconds", "Age of the oldest workflow that waits for a claim."), r.Now, q.WaitingSince)
		all.age(s.named("kesita_queue_oldest_running_seconds", "Age of the oldest claim."), r.Now, q.RunningSince)
	}
}

func (all samples) addRetries(r Reading, names *labels) {
	add := func(queue, step string, g journal.RetryGroup) {
		s := series{application: r.Application}.with("queue", queue).and("step", step)
		all.add(s.named("kesita_retrying_workflows", "Workflows with a step that has failed and is tried again, among the 10,000 that paused last."), g.Workflows)
		tries := s.named("kesita_retrying_failed_tries", "Most failed tries of one of those steps.")
		all[tries] = max(all[tries], float64(g.Try))
		next := s.named("kesita_retrying_next_try_seconds", "Time until the first of their next tries; 0 if it is due or running.")
		wait := max(0, cmp.Or(g.NextAt, &r.Now).Sub(r.Now).Seconds())
		if other, found := all[next]; !found || wait < other {
			all[next] = wait
		}
	}
	add("", "", journal.RetryGroup{})
	for _, g := range r.Retries {
		add(names.queues.Value(g.Queue), names.steps.Value(g.Step), g)
	}
}

func (all samples) addWorkers(r Reading, versions *metrics.Label) {
	for _, w := range r.Workers {
		s := series{application: r.Application}.with("version", versions.Value(w.Version)).
			named("kesita_live_workers", "Workers with a valid lease; absent when all have stopped.")
		all.add(s, 0)
		if w.Live {
			all.add(s, 1)
		}
	}
	for _, t := range r.Takeovers {
		s := series{application: r.Application}.with("cause", t.Cause)
		all.add(s.named("kesita_recent_takeovers", "Workers whose work was taken over in the last hour, among the last 5,000 moves."), t.Executors)
		all.add(s.named("kesita_recent_takeover_workflows", "Workflows that these takeovers moved."), t.Workflows)
	}
}

func (all samples) addWork(r Reading) {
	s := series{application: r.Application}
	all.age(s.named("kesita_oldest_unmoved_seconds", "Longest time for which a claimed workflow has recorded no step."), r.Now, r.UnmovedSince)
	for _, a := range slices.Concat([]journal.Aside{{Kind: "held"}, {Kind: "parked"}, {Kind: "quarantined"}}, r.Aside) {
		all.add(s.with("kind", a.Kind).named("kesita_set_aside_workflows", "Workflows that are held, parked or quarantined."), a.Workflows)
	}
	all[s.named("kesita_retention_overdue_seconds", "Time since the oldest finished workflow should have been deleted; 0 until that is 10 minutes.")] = r.Retention.Overdue.Seconds()
	failed := s.named("kesita_failed_workflows", "Workflows that failed in the last 24 hours and were neither retried nor forked, counted to 10,000.")
	all.add(failed, 0)
	for _, f := range r.Failures {
		all.add(failed, f.Workflows)
	}
}

func (all samples) collect(out chan<- prometheus.Metric) {
	for s, value := range all {
		kind, pairs := prometheus.GaugeValue, prometheus.Labels{}
		if strings.HasSuffix(s.name, "_total") {
			kind = prometheus.CounterValue
		}
		if s.application != "" {
			pairs["application"] = s.application
		}
		for _, label := range s.labels {
			if label.name != "" {
				pairs[label.name] = label.value
			}
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(s.name, s.help, nil, pairs), kind, value)
	}
}
