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
	submit := exec.CommandContext(t.Context(), filepath.Join(*folder, "invoices"), "workflows", "submit", "remind", strconv.Quote(invoice), "--wait", "--timeout", "10m")
	submit.Env = scenario.Logins("invoices", func(login string) string { return s.locate(t, "invoices", login) })
	said, err := submit.CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.Regexp(t, `reminder \d+ mailed`, string(said))
	require.True(t, slices.ContainsFunc(s.recorded(t), func(r recorded) bool { return r.Path == "/reminders/"+invoice }), "the mail was not sent")
	return string(said)
}
