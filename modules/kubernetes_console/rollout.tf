# Kubernetes keeps a Deployment whose rollout has failed, so the next plan would find nothing to do. This ConfigMap tells the two
# cases apart: an apply removes it before the Deployment changes, and writes it once the rollout has succeeded. A plan that does not
# find it begins a new attempt, which changes a label of the Deployment and so waits for the rollout again.
resource "kubernetes_config_map_v1" "rollout" {
  metadata {
    name      = "${var.name}-rollout"
    namespace = var.namespace
    labels    = local.labels
  }

  data = { attempt = local.attempt }

  lifecycle {
    ignore_changes       = [metadata[0].annotations]
    replace_triggered_by = [kubernetes_deployment_v1.this]
  }
}

data "kubernetes_config_map_v1" "rollout" {
  metadata {
    name      = "${var.name}-rollout"
    namespace = var.namespace
  }

  # This puts off the reading in a first plan, which therefore needs no cluster.
  depends_on = [kubernetes_service_v1.this]
}

locals {
  attempt = try(data.kubernetes_config_map_v1.rollout.data.attempt, plantimestamp())
}
