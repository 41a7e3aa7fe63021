locals {
  # The part of the catalogue that is not about the workers. The Prometheus rules use the same thresholds.
  infrastructure = jsondecode(file("${path.module}/infrastructure.json"))

  # By what the keys of their alerts begin with.
  servers = merge(var.database == null ? {} : { "" = var.database }, { for name, server in var.further_databases : "${name}_" => server })

  database_metrics = merge([for prefix, server in local.servers : { for metric, alert in {
    storage_percent    = { key = "database_storage", full = 100, text = "The database's disk is nearly full; at 95 percent, or below 5 GiB of free space, the server turns read-only. Enlarge it: az postgres flexible-server update --storage-size." }
    cpu_percent        = { key = "database_cpu", full = 100, text = "The database's processors are busy, and leases may be renewed late. Lower QUEUE_CONCURRENCY, or raise sku_name." }
    active_connections = { key = "database_connections", full = server.connections, text = "The database has few connections left, and a new worker may get none. Find their holder in pg_stat_activity, or raise max_connections." }
  } : "${prefix}${metric}" => merge(alert, { metric = metric, scope = server.resource_id }) }]...)
}

resource "azurerm_monitor_metric_alert" "database" {
  for_each = local.database_metrics

  name                = "${var.name}-database-${replace(each.key, "_", "-")}"
  resource_group_name = var.resource_group_name
  scopes              = [each.value.scope]
  description         = each.value.text
  severity            = local.infrastructure[each.value.key].severity
  frequency           = "PT5M"
  window_size         = "PT15M"
  tags                = var.tags

  criteria {
    metric_namespace = "Microsoft.DBforPostgreSQL/flexibleServers"
    metric_name      = each.value.metric
    aggregation      = "Average"
    operator         = "GreaterThan"
    threshold        = floor(local.infrastructure[each.value.key].threshold * each.value.full / 100)
  }

  action {
    action_group_id = var.action_group_resource_id
  }
}
