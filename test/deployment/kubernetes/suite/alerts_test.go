//go:build infrastructure

package suite_test

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

type alert struct {
	Status              string
	Labels, Annotations map[string]string
}

func (s *staging) poisonNotifies(t *testing.T) {
	s.startMonitoring(t)
	s.RequireOnce(t, s.Submit(t))
	require.Empty(t, s.notifications(t), "normal work raised alerts")

	poison := s.SubmitText(t, images.PoisonWord+" lies in the lamp room. Nobody drank it.")
	found := s.awaitNotification(t, "KesitaWorkflowRecoveryExhausted")
	require.Equal(t, "firing", found.Status)
	require.Equal(t, "1", found.Labels["severity_level"])
	require.Equal(t, poison, found.Labels["workflow_id"])
	require.Equal(t, runbooks+"/workflow_recovery_exhausted.md", found.Annotations["runbook_url"])
	require.Equal(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", scenario.Ask[string](t, s.Staging, `select status from dbos.workflow_status where workflow_uuid = $1`, poison))
	for _, request := range s.recorded(t) {
		require.NotContains(t, request.Body, images.PoisonWord, "a notification holds a task's text")
	}
	s.RequireOnce(t, s.Submit(t))
}

// monitor runs the site's monitoring until the test ends, and returns its Prometheus as a source of alerts.
func (s *site) monitor(t *testing.T) verify.AlertSource {
	s.startMonitoring(t)
	source := verify.Prometheus(s.prometheusURL(t))
	t.Cleanup(func() {
		if !t.Failed() { // else its logs are wanted
			s.kubectl(t, "delete", "pod,configmap", "monitoring", "--namespace", s.namespace)
		}
	})
	return func(ctx context.Context, wanted verify.Alert) (bool, error) {
		firing, err := source(ctx, wanted)
		if firing {
			for _, other := range []verify.Alert{
				{Name: wanted.Name, Namespace: "production", Host: wanted.Host},
				{Name: wanted.Name, Namespace: wanted.Namespace, Host: "another-pod"},
			} {
				mistaken, err := source(ctx, other)
				require.NoError(t, err)
				require.False(t, mistaken, "the alert was taken for %+v", other)
			}
		}
		return firing, err
	}
}

// prometheusURL returns a URL on loopback that leads to the site's Prometheus until the test ends.
func (s *site) prometheusURL(t *testing.T) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "localhost", Path: s.fixture("monitoring", "")})
	proxy.Transport = s.api.Transport
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// startMonitoring starts Prometheus, with the rules that Terraform deployed, and Alertmanager, which notifies the recorder.
// It returns when Prometheus has scraped every worker and the console, and has evaluated every rule.
func (s *site) startMonitoring(t *testing.T) {
	workers, console := s.scrapeTargets(t, "worker"), s.scrapeTargets(t, "console")
	s.create(t, s.namespace, "monitoring.yaml", map[string]any{
		"RecorderURL": s.url("recorder"), "Workers": workers, "Console": console, "NodeSelector": s.nodeSelector,
	})
	s.awaitFixtures(t)
	type target struct{ Health string }
	scenario.Await(t, "Prometheus scrapes every worker and the console", func() bool {
		targets := prometheus[struct{ ActiveTargets []target }](t, s, "targets").ActiveTargets
		return len(targets) == len(workers)+len(console) && !slices.ContainsFunc(targets, func(one target) bool { return one.Health != "up" })
	})
	type rule struct{ Name, Health, LastError string }
	scenario.Await(t, "Prometheus has evaluated every rule", func() bool {
		var rules []rule
		for _, group := range prometheus[struct{ Groups []struct{ Rules []rule } }](t, s, "rules").Groups {
			rules = append(rules, group.Rules...)
		}
		require.NotEmpty(t, rules)
		for _, one := range rules {
			require.Empty(t, one.LastError, one.Name)
		}
		return !slices.ContainsFunc(rules, func(one rule) bool { return one.Health != "ok" })
	})
}

// scrapeTargets returns a static_configs entry for each pod of a component. A pod keeps its address when its container is restarted.
func (s *site) scrapeTargets(t *testing.T, component string) (targets []map[string]any) {
	for _, p := range s.pods(t, s.namespace, "app.kubernetes.io/component="+component) {
		targets = append(targets, map[string]any{
			"targets": []string{net.JoinHostPort(p.Status.PodIP, cmp.Or(p.Metadata.Annotations["prometheus.io/port"], "8080"))},
			"labels": map[string]string{
				"namespace": s.namespace, "pod": p.Metadata.Name, "__metrics_path__": cmp.Or(p.Metadata.Annotations["prometheus.io/path"], "/metrics"),
			},
		})
	}
	require.NotEmpty(t, targets)
	return targets
}

func prometheus[T any](t *testing.T, s *site, what string) T {
	return get[struct{ Data T }](t, s.kubernetes, s.fixture("monitoring", "/api/v1/"+what)).Data
}

// notifications returns the alerts that Alertmanager has sent to the recorder.
func (s *site) notifications(t *testing.T) (alerts []alert) {
	for _, request := range s.recorded(t) {
		if request.Path != "/alerts" {
			continue
		}
		var notification struct{ Alerts []alert }
		require.NoError(t, json.Unmarshal([]byte(request.Body), &notification))
		alerts = append(alerts, notification.Alerts...)
	}
	return alerts
}

// awaitNotification returns the first notification of an alert.
func (s *site) awaitNotification(t *testing.T, name string) (found alert) {
	scenario.Await(t, "the receiver is notified of "+name, func() bool {
		for _, found = range s.notifications(t) {
			if found.Labels["alertname"] == name {
				return true
			}
		}
		return false
	})
	return found
}
