locals {
  autoscaled_apps = [for service in var.services : service.app_name if service.autoscaled]
  scaler_runbook  = "${trimsuffix(var.runbook_base_url, "/")}/infrastructure.md#scaler_failed"
}

# A scale rule that cannot reach the console fails no apply, and the app keeps its minimum. The catalogue does not have this alert,
# because it reads Azure's own events and has no Prometheus rule. A restart of the console is too short to fire it.
resource "azurerm_monitor_scheduled_query_rules_alert_v2" "scaler" {
  count = anytrue(values(var.services)[*].autoscaled) ? 1 : 0

  name                = "${var.name}-scaler-failed"
  resource_group_name = var.resource_group_name
  location            = var.location
  scopes              = [var.workspace_resource_id]
  tags                = var.tags

  display_name = "${var.name}: the autoscaler cannot read the backlog"
  description  = "The scale rule of an app keeps failing, so its replicas do not follow the backlog. Runbook: ${local.scaler_runbook}"
  severity     = 2
  enabled      = true

  evaluation_frequency    = "PT15M"
  window_duration         = "PT30M"
  auto_mitigation_enabled = true

  skip_query_validation            = true # see main.tf
  workspace_alerts_storage_enabled = false

  criteria {
    query                   = trimspace(templatefile("${path.module}/queries/scaler.kql", { apps = join(", ", [for app in local.autoscaled_apps : jsonencode(app)]) }))
    time_aggregation_method = "Count"
    operator                = "GreaterThan"
    threshold               = 0

    dimension {
      name     = "app"
      operator = "Include"
      values   = ["*"]
    }

    failing_periods {
      minimum_failing_periods_to_trigger_alert = 1
      number_of_evaluation_periods             = 1
    }
  }

  action {
    action_groups     = [var.action_group_resource_id]
    custom_properties = { alert = "scaler_failed", runbook = local.scaler_runbook }
  }
}
