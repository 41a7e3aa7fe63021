//go:build infrastructure

package infra_test

import (
	"fmt"
	"log/slog"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/staging"
)

// haste is how much faster than production the clock of the alerts is here: their windows count minutes. Workers and platform are half
// as fast as that, which is just enough for a report of each worker in every slice of live_replicas: the slower they are, the less does
// a starved machine look like a silent database.
const (
	haste       = 8
	workerHaste = haste / 2
)

// A deployment of staging with everything in it faster, its faults, and who is called. The services share nothing but the
// database server, so the faults of one are staged beside those of the other.
func TestTheAlertsOfStaging(t *testing.T) {
	t.Parallel()
	s := hasty(t, program("poisoned"))
	t.Run("EachRuleCallsInItsFault", func(t *testing.T) {
		t.Run("OfTheProduct", func(t *testing.T) {
			t.Parallel()
			s.faultsOfTheProduct(t)
		})
		t.Run("OfTheCorpus", func(t *testing.T) {
			t.Parallel()
			s.faultsOfTheCorpus(t)
		})
	})
	s.stop(t, 3*time.Minute/workerHaste)
	s.awaitCall(t, "database_unavailable")
	s.requireEveryRuleCalled(t)
	require.Empty(t, s.Cloud.Alerts.Failures())
}

// The same deployment, and nothing is wrong in it. It is one of its own, so that its hour passes beside the faults.
func TestAnHourOfNormalWorkCallsNobody(t *testing.T) {
	t.Parallel()
	s := hasty(t, program("product"))
	s.anHourOfNormalWork(t)
	require.Empty(t, s.Cloud.Alerts.Failures())
}

// hasty is a deployment in which everything is faster.
func hasty(t *testing.T, product string) *site {
	t.Helper()
	pinned := fmt.Sprint("TIMING=", 1.0/workerHaste)
	images := merged(release(pinned), map[string]staging.Image{"product": {Program: product, Pinned: []string{pinned}}})
	s := open(t, azure.Options{Run: true, Pace: 1.0 / workerHaste, Speed: haste}, images)
	s.lay(t)
	s.apply(t)
	return s
}

// passes lets minutes of production pass.
func (s *site) passes(t *testing.T, minutes int) {
	t.Helper()
	timer := time.NewTimer(time.Duration(minutes) * time.Minute / haste)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.Context().Done():
	}
}

// Normal work calls nobody, and neither does a text that looks like a signal. The deployment is no part of the hour: five start at a
// time, and at this pace a starved worker sees a silent database. Every rule looks at that before the hour begins.
func (s *site) anHourOfNormalWork(t *testing.T) {
	const planted = `{"level":"ERROR","operation":"workflow_recovery_exhausted","reason":"attempts_exhausted","workflow_id":"planted"}`
	tasks, pages := s.desk(t, "product"), s.desk(t, "corpus")
	var texts, sources []string
	const hour, each = 60, 5
	s.Cloud.Alerts.Evaluate(t.Context(), s.Cloud.Alerts.Now().Add(each*time.Minute))
	before := s.calls()
	for minute := 0; minute < hour; minute += each {
		texts = append(texts, tasks.hand(t, planted, planted+fmt.Sprintf(" was line %d. The keeper read workflow_recovery_exhausted aloud.", minute)))
		sources = append(sources, pages.hand(t, fmt.Sprint("workflow_recovery_exhausted-", minute), ""))
		s.passes(t, each)
	}
	tasks.requireOnce(t, texts)
	pages.requireOnce(t, sources)
	var called []string
	for _, call := range s.pager.fired("")[before:] {
		called = append(called, call.Data.Essentials.AlertRule)
	}
	require.Empty(t, called, "the workers complained of %v", s.complaints())
}

// A task ends every process that works on it. The fourth is the last: it is quarantined and settled as
// failed, other work goes on, and the person on call is told once, which task, and not what stands in it.
func (s *site) aPoisonWorkflow(t *testing.T) (workflow string) {
	tasks := s.desk(t, "product")
	before := s.restarts("product")
	poison := tasks.poison(t)
	s.awaitCall(t, "workflow_recovery_exhausted")
	s.awaitReplicas(t, "product", "two are ready again", ready)
	require.Equal(t, 4, s.restarts("product")-before, "processes")
	tasks.requireOnce(t, tasks.submit(t, "healthy", limit))
	calls := s.pager.fired("workflow_recovery_exhausted")
	require.Len(t, calls, 1)
	require.Equal(t, "Sev1", calls[0].Data.Essentials.Severity)
	require.Contains(t, calls[0].text, poison)
	console := s.Cloud.Find(s.App("console")).Text("properties", "configuration", "ingress", "fqdn")
	require.Equal(t, "https://"+console+"/workflow?id="+url.QueryEscape(poison), calls[0].dimension("console"))
	require.Contains(t, calls[0].text, "az containerapp exec -g kesita-staging -n kesita-staging-console --command 'kesita shell'")
	require.NotContains(t, calls[0].text, "Arsenic")
	for _, one := range s.Cloud.Console.Entries() {
		require.NotContains(t, one.Text, "Arsenic", "a log holds an input")
	}
	return poison
}

// poison hands in a text that ends its process, and waits until the task has failed for good.
func (d *desk) poison(t *testing.T) (workflow string) {
	t.Helper()
	workflow = d.hand(t, "poison", "Arsenic lies in the lamp room. Nobody drank it.")
	const status = `select status from dbos.workflow_status where workflow_uuid = $1`
	await(t, "it is quarantined", func() bool { return d.text(t, status, workflow) == "MAX_RECOVERY_ATTEMPTS_EXCEEDED" })
	await(t, "it is settled", func() bool {
		return d.text(t, `select state from product.task where format('product.run/%s/%s/%s', tenant_id, task_id, generation) = $1`, workflow) == "failed"
	})
	return workflow
}

// restarts are those of all replicas of a service.
func (s *site) restarts(service string) int {
	total := 0
	for _, one := range s.replicas(service) {
		total += one.State().Containers[0].Restarts
	}
	return total
}

// awaitCall waits until an alert has called.
func (s *site) awaitCall(t *testing.T, alert string) {
	t.Helper()
	await(t, alert+" calls", func() bool { return len(s.pager.fired(alert)) > 0 })
}

// complaints are how often workers warned of what.
func (s *site) complaints() map[string]int {
	counts := map[string]int{}
	for _, one := range s.entries("") {
		if one.Level == slog.LevelWarn.String() || one.Level == slog.LevelError.String() {
			counts[one.Operation+" "+one.Reason]++
		}
	}
	return counts
}
