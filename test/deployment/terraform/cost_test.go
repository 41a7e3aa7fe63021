//go:build infrastructure

package terraform_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// amounts are what an environment pays for, whether it works or not.
type amounts struct{ cores, disk, processors, alerts float64 }

func amountsOf(t *testing.T, foundation, workers planned) amounts {
	t.Helper()
	server := after[struct {
		Size    string  `json:"sku_name"`
		Disk    float64 `json:"storage_mb"`
		Standby []any   `json:"high_availability"`
	}](t, foundation, "azurerm_postgresql_flexible_server")[0]
	cores := regexp.MustCompile(`^GP_Standard_D(\d+)ds_v5$`).FindStringSubmatch(server.Size)
	require.NotNil(t, cores, "add the price of %s", server.Size)
	servers := float64(1 + len(server.Standby))
	a := amounts{
		cores: servers * parse(t, cores[1]), disk: servers * server.Disk / 1024,
		alerts: float64(len(after[any](t, workers, "azurerm_monitor_scheduled_query_rules_alert_v2"))),
	}
	for _, app := range after[containerApp](t, workers, "azurerm_container_app") {
		for _, container := range app.Template[0].Container {
			a.processors += float64(app.Template[0].Min) * container.CPU
		}
	}
	return a
}

func requireCosts(t *testing.T, staging, production amounts) {
	t.Helper()
	const page, hours = "docs/deploy.md", 730
	var table strings.Builder
	table.WriteString("| what | price of one | staging | production | changed by |\n| --- | --- | --- | --- | --- |\n")
	var small, large float64
	for _, row := range []struct {
		what                string
		price, small, large float64
		variables           string
	}{
		{"database cores, with the standby", 0.089 * hours, staging.cores, production.cores, "`database.sku_name`, `database.high_availability`"},
		{"GiB of database disk, with the standby", 0.115, staging.disk, production.disk, "`database.storage_mb`"},
		{"vCPU of apps, each with 2 GiB", (0.000024 + 2*0.000003) * 3600 * hours, staging.processors, production.processors, "`replicas.min`, `cpu`, `sidecars`"},
		{"log alerts", 1.5, staging.alerts, production.alerts, "`alert_tuning`"},
	} {
		fmt.Fprintf(&table, "| %s | $%.4g | %g: $%.0f | %g: $%.0f | %s |\n", row.what, row.price, row.small, row.small*row.price, row.large, row.large*row.price, row.variables)
		small += row.small * row.price
		large += row.large * row.price
	}
	fmt.Fprintf(&table, "| **together** | | **$%.0f** | **$%.0f** | |\n", small, large)
	current := replace(t, read(t, page), "cost", table.String())
	if os.Getenv("UPDATE_PAGES") != "" {
		require.NoError(t, os.WriteFile(filepath.Join(source, page), []byte(current), 0o644))
	}
	require.Equal(t, current, read(t, page), "%s is stale: run this test with UPDATE_PAGES=1", page)
}
