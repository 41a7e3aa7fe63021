//go:build infrastructure

package terraform_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure/kql"
)

func TestScalerAlert_FiresOnlyForAnAutoscaledAppThatKeepsFailing(t *testing.T) {
	t.Parallel()
	const operations = "modules/operations"
	b := newBench(t).withCloud(t)
	b.write(t, operations+"/provider.tf", "provider \"azurerm\" {\n  features {}\n}\n")
	type rule struct {
		Name     string
		Criteria [1]struct{ Query string }
	}
	rules := after[rule](t, b.plan(t, operations, "-var-file=."+valuesFile, `-var=services={
		orders = { app_name = "kesita-orders", min_replicas = 2, autoscaled = true }, search = { app_name = "kesita-search", min_replicas = 2 } }`,
	), "azurerm_monitor_scheduled_query_rules_alert_v2")
	at := slices.IndexFunc(rules, func(r rule) bool { return r.Name == "kesita-scaler-failed" })
	require.GreaterOrEqual(t, at, 0, "no rule watches the scaler")

	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		app, reason string
		minutesAgo  []int
		fires       bool
	}{
		"a lasting failure":        {"kesita-orders", "KEDAScalerFailed", []int{1, 6, 11}, true},
		"a restart of the console": {"kesita-orders", "KEDAScalerFailed", []int{4, 4, 5, 5, 6, 6}, false},
		"another event":            {"kesita-orders", "KEDAScalersStarted", []int{1, 6, 11}, false},
		"another app":              {"kesita-search", "KEDAScalerFailed", []int{1, 6, 11}, false},
	} {
		events := kql.Table{Columns: []string{"TimeGenerated", "ContainerAppName", "Reason"}}
		for _, minutes := range c.minutesAgo {
			events.Rows = append(events.Rows, kql.Row{"TimeGenerated": now.Add(-time.Duration(minutes) * time.Minute), "ContainerAppName": c.app, "Reason": c.reason})
		}
		found, err := kql.Workspace{Now: now, Tables: map[string]kql.Table{"ContainerAppSystemLogs": events}}.Query(rules[at].Criteria[0].Query)
		require.NoError(t, err, name)
		require.Equal(t, c.fires, len(found.Rows) > 0, name)
	}
}
