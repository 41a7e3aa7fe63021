module "alerts" {
  source = "../../modules/kubernetes_alerts"

  name            = var.foundation.name
  namespace       = local.namespace
  prometheus_rule = var.foundation.prometheus_operator != null
  labels          = merge(var.foundation.labels, try(var.foundation.prometheus_operator.labels, {}))

  console_url      = var.foundation.console_url
  lowest_severity  = try(var.foundation.prometheus_operator.lowest_severity, null)
  min_replicas     = { for name, service in var.services : name => module.service[name].replicas.min }
  runbook_base_url = var.runbook_base_url
  tuning           = var.alert_tuning
}

# Without the operator, Prometheus loads the rules from this file. kesita release check looks for its key.
resource "kubernetes_config_map_v1" "alerts" {
  count = var.foundation.prometheus_operator == null ? 1 : 0

  metadata {
    name      = "${var.foundation.name}-alerts"
    namespace = local.namespace
    labels    = merge(var.foundation.labels, { "app.kubernetes.io/part-of" = "kesita" })
  }

  data = { "rules.yml" = module.alerts.rules }

  lifecycle {
    ignore_changes = [metadata[0].annotations]
  }
}
