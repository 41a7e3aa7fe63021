//go:build infrastructure

package suite_test

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const invoicesRoot = "test/deployment/kubernetes/suite/testdata/invoices"

// deployInvoices deploys examples/invoices, with the recorder as its mail API.
func (c *kubernetes) deployInvoices(t *testing.T) *site {
	s := c.surround(t, "invoices", "invoices")
	s.apply(t, invoicesRoot, release.Digests{"invoices": c.digests["invoices"]}, map[string]any{
		"invoices": map[string]any{"secrets": map[string]any{"MAIL_URL": map[string]string{"name": "endpoints", "key": "recorder"}}},
	})
	return s
}

func (s *site) invoicesWork(t *testing.T) {
	require.Equal(t, release.Digests{"invoices": s.digests["invoices"]}, s.Running(t))
	require.Equal(t, []scenario.Replica{{Ready: true}, {Ready: true}}, s.Replicas(t, "invoices"))

	require.Contains(t, s.remind(t, "2027-0001"), "reminder 1 mailed")

	route := s.path("services", s.apps["invoices"].Name+":http", "proxy", "reminders", "2027-0001")
	require.JSONEq(t, `{"reminders": 1}`, string(s.call(t, http.MethodGet, route)), "the example's own route, through its Service")

	// GKE adds these to every Service.
	s.kubectl(t, "annotate", "services", "--namespace", s.namespace, "--selector", "app.kubernetes.io/part-of=kesita",
		`cloud.google.com/neg={"ingress":true}`, `cloud.google.com/neg-status={"zones":["zone1"]}`)
	scenario.RequireEmptyPlan(t, s.options)
}

// remind runs the workflow of that name, and requires that it has mailed its reminder. It returns what the command printed.
func (s *site) remind(t *testing.T, invoice string) string {
	said := s.invoices(t, "workflows", "submit", "remind", strconv.Quote(invoice), "--wait", "--timeout", "10m")
	require.Regexp(t, `reminder \d+ mailed`, said)
	require.True(t, slices.ContainsFunc(s.recorded(t), func(r recorded) bool { return r.Path == "/reminders/"+invoice }), "the mail was not sent")
	return said
}

// invoices runs a command of the example's binary, which must succeed, and returns what it printed.
func (s *site) invoices(t *testing.T, args ...string) string {
	command := exec.CommandContext(t.Context(), filepath.Join(*folder, "invoices"), args...)
	command.Env = scenario.Logins("invoices", func(login string) string { return s.locate(t, "invoices", login) })
	said, err := command.CombinedOutput()
	require.NoError(t, err, "%s", said)
	return string(said)
}

// outageNotifies takes the mail API away from healthy workers, and then repairs the damage as the runbook says.
func (s *site) outageNotifies(t *testing.T) {
	s.monitor(t)
	s.call(t, http.MethodPost, s.fixture("recorder", "/mail/down"))
	ids := []string{"outage-1", "outage-2", "outage-3", "outage-4", "outage-5", "outage-6"}
	for _, id := range ids {
		s.invoices(t, "workflows", "submit", "remind", strconv.Quote(id), "--id", id)
	}
	found := s.awaitNotification(t, "KesitaWorkflowsFailing")
	require.Equal(t, "firing", found.Status)
	require.Equal(t, "remind", found.Labels["workflow_name"])
	require.Equal(t, runbooks+"/workflows_failing.md", found.Annotations["runbook_url"])
	require.Regexp(t, `\n6 .* remind +mail .* answered 503`, s.invoices(t, "workflows", "failures"))

	s.call(t, http.MethodPost, s.fixture("recorder", "/mail/up"))
	require.Contains(t, s.invoices(t, "workflows", "retry", "--yes", "--like", ids[0]), "6 of 6")
	for _, id := range ids {
		require.Contains(t, s.invoices(t, "workflows", "result", id, "--timeout", "10m"), "mailed")
	}
	scenario.Await(t, "the receiver is told that the alert is over", func() bool {
		return slices.ContainsFunc(s.notifications(t), func(a alert) bool {
			return a.Labels["alertname"] == found.Labels["alertname"] && a.Status == "resolved"
		})
	})
}
