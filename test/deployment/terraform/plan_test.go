//go:build integration

package terraform_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/product/ledger"
)

// As in the values of the tests of infra.
const (
	group    = "/subscriptions/00000000-0000-0000-0000-000000000001/resourceGroups/kesita"
	vault    = "https://kesita.vault.azure.net/secrets/"
	password = "hunter2"
)

// planned is a plan as JSON, and as text.
type planned struct {
	text      string
	Resources []struct {
		Address string `json:"address"`
		Type    string `json:"type"`
		Change  struct {
			Actions []string        `json:"actions"`
			After   json.RawMessage `json:"after"`
		} `json:"change"`
	} `json:"resource_changes"`
}

// plan plans a folder with the real provider. Only the place of the state differs from what is applied to Azure.
func (b bench) plan(t *testing.T, folder string, options ...string) (shown planned) {
	t.Helper()
	b.write(t, folder+"/backend_override.tf", "terraform {\n  backend \"local\" {}\n}\n")
	for _, arguments := range [][]string{{"init"}, append([]string{"plan", "-no-color", "-input=false", "-out=plan"}, options...), {"show", "-json", "plan"}} {
		var err error
		shown.text, err = b.terraform(t.Context(), folder, arguments...)
		require.NoError(t, err, shown.text)
	}
	require.NoError(t, json.Unmarshal([]byte(shown.text), &shown))
	return shown
}

type probe struct {
	Transport string `json:"transport"`
	Path      string `json:"path"`
	Port      int    `json:"port"`
	Interval  int    `json:"interval_seconds"`
	Threshold int    `json:"failure_count_threshold"`
	Timeout   int    `json:"timeout"`
}

type containerApp struct {
	Name    string           `json:"name"`
	Ingress []map[string]any `json:"ingress"`
	Secrets []struct {
		KeyVaultID string `json:"key_vault_secret_id"`
		Value      string `json:"value"`
	} `json:"secret"`
	Template []struct {
		Min       int `json:"min_replicas"`
		Max       int `json:"max_replicas"`
		Grace     int `json:"termination_grace_period_seconds"`
		Container []struct {
			Image     string  `json:"image"`
			CPU       float64 `json:"cpu"`
			Startup   []probe `json:"startup_probe"`
			Liveness  []probe `json:"liveness_probe"`
			Readiness []probe `json:"readiness_probe"`
			Env       []struct {
				Name  string `json:"name"`
				Value string `json:"value"`
			} `json:"env"`
		} `json:"container"`
		Init []struct {
			Image string `json:"image"`
		} `json:"init_container"`
	} `json:"template"`
}

// after reads the resources of one type as they will be.
func after[T any](t *testing.T, plan planned, kind string) []T {
	t.Helper()
	var list []T
	for _, resource := range plan.Resources {
		if resource.Type != kind {
			continue
		}
		var one T
		require.NoError(t, json.Unmarshal(resource.Change.After, &one), resource.Address)
		list = append(list, one)
	}
	return list
}

// ourValues returns the option that passes the test values of a composition, with its made-up services renamed to ours.
func (b bench) ourValues(t *testing.T, folder string) string {
	t.Helper()
	names := strings.NewReplacer("orders", "product", "search", "corpus", "PAYMENT", "PROVIDER", "payment", "provider")
	b.write(t, folder+"/ours.tfvars", names.Replace(read(t, folder+valuesFile)))
	return "-var-file=" + filepath.Join(b.folder, folder, "ours.tfvars")
}

// The module's default for a further database is a number of its own, which must cover the one service of ours that has one.
func TestTheBudgetCoversTheControlLedger(t *testing.T) {
	t.Parallel()
	require.Contains(t, read(t, workerService+"/runtime.tf"), fmt.Sprintf("coalesce(var.extra_connections, %d * ", ledger.Connections))
}

func requireSafe(t *testing.T, environment string, a containerApp) {
	t.Helper()
	require.Len(t, a.Template, 1)
	template := a.Template[0]
	require.GreaterOrEqual(t, template.Min, 2, "the replicas of %s %s", environment, a.Name)
	require.GreaterOrEqual(t, template.Max, template.Min, "%s %s", environment, a.Name)
	require.Greater(t, template.Grace, 30, "%s %s", environment, a.Name)
	require.Empty(t, a.Ingress, "%s %s", environment, a.Name)
	require.Len(t, template.Container, 1)
	require.Empty(t, template.Init)
	container := template.Container[0]
	for kind, probes := range map[string][]probe{"startup": container.Startup, "liveness": container.Liveness, "readiness": container.Readiness} {
		require.Len(t, probes, 1, "the %s probe of %s %s", kind, environment, a.Name)
		require.Equal(t, healthPaths()[kind], probes[0].Path, "the %s probe of %s %s", kind, environment, a.Name)
		require.Equal(t, "HTTP", probes[0].Transport)
		require.NotZero(t, probes[0].Port*probes[0].Interval*probes[0].Threshold*probes[0].Timeout, "a field is left to Azure")
	}
	require.Regexp(t, `^kesita\.azurecr\.io/[a-z]+@sha256:[0-9a-f]{64}$`, container.Image)
	require.NotEmpty(t, a.Secrets)
	for _, secret := range a.Secrets {
		require.Empty(t, secret.Value, "%s %s holds a secret by value", environment, a.Name)
		require.True(t, strings.HasPrefix(secret.KeyVaultID, vault))
	}
	for _, variable := range container.Env {
		if strings.HasSuffix(variable.Name, "_URL") && variable.Value != "" {
			require.Regexp(t, `^postgres://[a-z_]+@[^?]+\?sslmode=verify-full$`, variable.Value)
		}
	}
}

func requireWatched(t *testing.T, plan planned) {
	t.Helper()
	alerts := after[struct {
		Name     string `json:"name"`
		Enabled  bool   `json:"enabled"`
		Severity int    `json:"severity"`
		Action   []struct {
			Groups []string `json:"action_groups"`
		} `json:"action"`
	}](t, plan, "azurerm_monitor_scheduled_query_rules_alert_v2")
	require.NotEmpty(t, alerts)
	called := 0
	for _, alert := range alerts {
		require.True(t, alert.Enabled, "the alert %s is off", alert.Name)
		require.Len(t, alert.Action, 1, alert.Name)
		require.Equal(t, []string{group + "/providers/Microsoft.Insights/actionGroups/on-call"}, alert.Action[0].Groups, alert.Name)
		if alert.Severity == 1 {
			called++
		}
	}
	require.NotZero(t, called, "nothing calls anybody")
}
