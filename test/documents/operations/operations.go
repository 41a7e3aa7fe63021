// Package operations gives tests the alerts of modules/operations, their queries as Terraform renders them, and log lines as
// Container Apps stores them. It is not meant for services.
package operations

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Alert is one entry of the module's catalogue.
type Alert struct {
	Title       string `json:"title"`
	Description string `json:"description"`
	Severity    int    `json:"severity"`
	// Pinned: nobody may tune how often it is evaluated.
	Pinned     bool     `json:"pinned"`
	Evaluation int      `json:"evaluation_minutes"`
	Window     int      `json:"window_minutes"`
	Mute       int      `json:"mute_minutes"`
	Query      string   `json:"query"`
	Threshold  int      `json:"threshold"`
	PerService bool     `json:"per_service"`
	Dimensions []string `json:"dimensions"`
	// Outage are the reasons that mean nothing of their own while the service's database is away.
	Outage []string `json:"outage"`
	// Signals are the reasons of each operation that it stands for.
	Signals map[string][]string `json:"signals"`
	// Prometheus is what the rule for Prometheus has besides its expression, which is in the folder promql.
	Prometheus struct {
		For int `json:"for_minutes"`
		// Description replaces that of the alert, where the rule detects the condition in another way.
		Description string `json:"description"`
	} `json:"prometheus"`
}

// Module is the folder of the module, from the root of the tree.
const Module = "modules/operations"

// Alerts reads the module's catalogue. root is the way to the root of the tree.
func Alerts(t testing.TB, root string) map[string]Alert {
	t.Helper()
	return readCatalogue(t, root, "alerts.json")
}

// InfrastructureAlerts reads the part of the catalogue that is about the database server and the monitoring itself.
func InfrastructureAlerts(t testing.TB, root string) map[string]Alert {
	t.Helper()
	return readCatalogue(t, root, "infrastructure.json")
}

func readCatalogue(t testing.TB, root, name string) map[string]Alert {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root, Module, name))
	require.NoError(t, err)
	alerts := map[string]Alert{}
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.DisallowUnknownFields()
	require.NoError(t, decoder.Decode(&alerts))
	require.NotEmpty(t, alerts)
	return alerts
}

// Service is one service that is watched.
type Service struct {
	App         string `json:"app_name"`
	MinReplicas int    `json:"min_replicas"`
}

// Rules are the alerts with the queries that Azure would run for them.
type Rules struct {
	Alerts map[string]Alert
	// queries by rule. A rule of one service is called alert/service.
	queries map[string]string
}

// Load reads the catalogue and renders the queries for these services.
func Load(t testing.TB, root string, services map[string]Service) Rules {
	t.Helper()
	return Rules{Alerts: Alerts(t, root), queries: render(t, root, services)}
}

// Queries are those of all rules.
func (r Rules) Queries() map[string]string { return maps.Clone(r.queries) }

// Only drops all alerts but these.
func (r Rules) Only(alerts ...string) {
	maps.DeleteFunc(r.queries, func(rule, _ string) bool { return !slices.Contains(alerts, Rule(rule)) })
}

// render has Terraform make the queries. Only what makes them is copied, so that no provider is needed.
func render(t testing.TB, root string, services map[string]Service) map[string]string {
	t.Helper()
	folder := t.TempDir()
	for _, name := range []string{"catalogue.tf", "variables.tf", "alerts.json", "queries"} {
		copyTo(t, filepath.Join(root, Module, name), filepath.Join(folder, name))
	}
	copyTo(t, filepath.Join(root, Module, "tests", "terraform.tfvars"), filepath.Join(folder, "terraform.tfvars"))
	values, err := json.Marshal(map[string]any{"services": services})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(folder, "test.auto.tfvars.json"), values, 0o600))

	queries := map[string]string{}
	require.NoError(t, json.Unmarshal(Evaluate(t, folder, "local.queries"), &queries))
	return queries
}

func copyTo(t testing.TB, from, to string) {
	t.Helper()
	info, err := os.Stat(from)
	require.NoError(t, err)
	if info.IsDir() {
		require.NoError(t, os.CopyFS(to, os.DirFS(from)))
		return
	}
	content, err := os.ReadFile(from)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(to, content, 0o600))
}

// Rule is the alert that a rule belongs to.
func Rule(name string) (alert string) {
	alert, _, _ = strings.Cut(name, "/")
	return alert
}
