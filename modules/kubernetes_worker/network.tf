resource "kubernetes_service_v1" "this" {
  count = var.expose == null ? 0 : 1

  metadata {
    name        = var.name
    namespace   = var.namespace
    labels      = local.labels
    annotations = var.expose.annotations
  }

  spec {
    type     = "ClusterIP"
    selector = local.selector

    port {
      name        = "http"
      port        = var.expose.port
      target_port = "http"
    }
  }

  # GKE adds these, and its load balancers need them.
  lifecycle {
    ignore_changes = [metadata[0].annotations["cloud.google.com/neg"], metadata[0].annotations["cloud.google.com/neg-status"]]
  }
}

# The Service ignores changes of this annotation, including those that the caller makes.
resource "kubernetes_annotations" "endpoint_groups" {
  count = var.expose == null ? 0 : contains(keys(var.expose.annotations), "cloud.google.com/neg") ? 1 : 0

  api_version = "v1"
  kind        = "Service"
  annotations = { "cloud.google.com/neg" = var.expose.annotations["cloud.google.com/neg"] }
  force       = true

  metadata {
    name      = kubernetes_service_v1.this[0].metadata[0].name
    namespace = var.namespace
  }
}

# Pods are scraped directly: a Service would hide the workers that are not ready, whose metrics matter most.
resource "kubernetes_manifest" "pod_monitor" {
  count = var.pod_monitor == null ? 0 : 1

  manifest = {
    apiVersion = "monitoring.coreos.com/v1"
    kind       = "PodMonitor"
    metadata   = { name = var.name, namespace = var.namespace, labels = merge(local.labels, var.pod_monitor.labels) }

    spec = {
      selector = {
        matchLabels      = { "app.kubernetes.io/component" = "worker" }
        matchExpressions = [{ key = "app.kubernetes.io/instance", operator = "In", values = concat([var.name], values(local.earlier)[*].instance) }]
      }

      podMetricsEndpoints = [{
        port        = "http"
        path        = local.metrics_path
        interval    = "30s"
        relabelings = [{ action = "replace", targetLabel = "job", replacement = "kesita-workers" }] # the alert rules select this job
      }]
    }
  }
}
