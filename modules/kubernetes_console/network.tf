resource "kubernetes_service_v1" "this" {
  metadata {
    name      = var.name
    namespace = var.namespace
    labels    = local.labels
  }

  spec {
    type     = "ClusterIP"
    selector = local.selector

    port {
      name        = "http"
      port        = local.port
      target_port = "http"
    }
  }

  # GKE adds these, and its load balancers need them.
  lifecycle {
    ignore_changes = [metadata[0].annotations["cloud.google.com/neg"], metadata[0].annotations["cloud.google.com/neg-status"]]
  }
}

# The console's metrics need the token, which the prometheus.io annotations cannot carry.
resource "kubernetes_manifest" "pod_monitor" {
  count = var.pod_monitor == null ? 0 : 1

  manifest = {
    apiVersion = "monitoring.coreos.com/v1"
    kind       = "PodMonitor"
    metadata   = { name = var.name, namespace = var.namespace, labels = merge(local.labels, var.pod_monitor.labels) }

    spec = {
      selector = { matchLabels = local.selector }

      podMetricsEndpoints = [{
        port          = "http"
        path          = "/metrics"
        interval      = "30s"
        authorization = { credentials = var.token_secret }
        relabelings   = [{ action = "replace", targetLabel = "job", replacement = "kesita-console" }] # the alert rules select this job
      }]
    }
  }
}
