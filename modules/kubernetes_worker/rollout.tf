# Kubernetes keeps a Deployment whose rollout has failed, so the next plan would find nothing to do. This ConfigMap tells the two
# cases apart: an apply removes it before the Deployment changes, and writes it once the rollout has succeeded. A plan that does not
# find it begins a new attempt, which repeats the replay check and waits for the rollout again.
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
  depends_on = [kubernetes_service_account_v1.this, terraform_data.existing_account]
}

resource "terraform_data" "existing_account" {
  count = var.service_account_name == null ? 0 : 1
}

locals {
  attempt = try(data.kubernetes_config_map_v1.rollout.data.attempt, plantimestamp())

  # A label of the Deployment, not of its pods. A new value replaces no pod, but makes the provider wait for the rollout. An annotation
  # would not do: while a Deployment has none, the provider's plan overlooks one whose value is not known yet.
  rollout = substr(sha256(jsonencode([local.attempt, var.earlier_versions, kubernetes_job_v1.replay_check[*].id, terraform_data.migration_verdict[*].id])), 0, 16)
}
