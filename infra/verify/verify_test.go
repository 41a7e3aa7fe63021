package verify

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The scenarios and the query of Prometheus are tested in a cluster and in the simulation of Azure; see test/deployment.

func TestConfig_RefusesWhatCannotWork(t *testing.T) {
	run := func(*testing.T, Deployment) {}
	good := Config{Workflow: "book", Input: `{"id": "{id}"}`, Alerts: Command("true"), WithoutSignals: true, Scenarios: []Scenario{{"Ours", run}}}
	require.NoError(t, good.check())
	for reason, spoil := range map[string]func(*Config){
		"set Workflow":              func(c *Config) { c.Workflow = "" },
		"Input as JSON":             func(c *Config) { c.Input = "order-{id}" },
		"set either Alerts":         func(c *Config) { c.Alerts = nil },
		"or WithoutAlerts":          func(c *Config) { c.WithoutAlerts = true },
		"not both":                  func(c *Config) { c.SendSignal = func(*testing.T, string, string) {} },
		"needs a Name and a Run":    func(c *Config) { c.Scenarios = []Scenario{{Name: "Ours"}} },
		"named Ours":                func(c *Config) { c.Scenarios = []Scenario{{"Ours", run}, {"Ours", run}} },
		"named TheWorkflowSucceeds": func(c *Config) { c.Scenarios = []Scenario{{"TheWorkflowSucceeds", run}} },
	} {
		bad := good
		spoil(&bad)
		require.ErrorContains(t, bad.check(), reason)
	}
}

func TestCommand_FindsOnlyTheAlertOfThisInstallation(t *testing.T) {
	source := Command("echo", `alertname="Lost" namespace="shop-live" host="pod-1"
alertname="Slow" namespace="shop" host="pod-1"
/rules/old-shop-executor-watchdog`)
	for alert, wanted := range map[Alert]bool{
		{"Lost", "shop-live", "pod-1"}:       true,
		{"Lost", "shop-live", "pod-2"}:       false,
		{"Lost", "shop", "pod-1"}:            false,
		{Name: "old-shop-executor-watchdog"}: true,
		{Name: "shop-executor-watchdog"}:     false,
	} {
		firing, err := source(t.Context(), alert)
		require.NoError(t, err)
		require.Equal(t, wanted, firing, alert)
	}
	_, err := Command("sh", "-c", "echo not signed in >&2; exit 1")(t.Context(), Alert{Name: "Lost"})
	require.ErrorContains(t, err, "not signed in")
}

func TestPrometheus_ReportsAWrongAddressWithoutItsPassword(t *testing.T) {
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	for address, reason := range map[string]string{
		"prometheus:9090":                                     "needs a URL",
		"http://ann:hunter2@host:x":                           "needs a URL",
		strings.Replace(other.URL, "//", "//ann:hunter2@", 1): "404",
	} {
		_, err := Prometheus(address)(t.Context(), Alert{"Lost", "shop", "pod-1"})
		require.ErrorContains(t, err, reason)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestImports_HaveNoBundledServiceAndNoneOfOurTests(t *testing.T) {
	imports, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	require.Contains(t, string(imports), "kesita/platform/worker/operator\n")
	require.NotRegexp(t, `kesita/platform/(test/|worker/(services|document)|cmd/kesita/command)`, string(imports))
}
