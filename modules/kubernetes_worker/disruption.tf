# A drain takes one worker at a time. Asking for two available pods instead would block every drain of a service with two replicas.
locals {
  budgets = merge({ current = local.selector }, { for version, selector in local.earlier_selectors : "version ${version}" => selector })
}

resource "kubernetes_pod_disruption_budget_v1" "this" {
  for_each = { for key, selector in local.budgets : key => selector if !var.scheduling.evict_unready }

  metadata {
    name      = each.value["app.kubernetes.io/instance"]
    namespace = var.namespace
    labels    = merge(local.labels, each.value)
  }

  spec {
    max_unavailable = 1

    selector {
      match_labels = each.value
    }
  }

  lifecycle {
    create_before_destroy = true # see earlier.tf
    ignore_changes        = [metadata[0].annotations]
  }
}

moved {
  from = kubernetes_pod_disruption_budget_v1.this
  to   = kubernetes_pod_disruption_budget_v1.this["current"]
}

# The resource above has no argument for the policy. A manifest is not the default, because planning one needs the cluster and more
# rights. Its name differs, so that one apply can exchange the two.
resource "kubernetes_manifest" "disruption_budget" {
  for_each = { for key, selector in local.budgets : key => selector if var.scheduling.evict_unready }

  manifest = {
    apiVersion = "policy/v1"
    kind       = "PodDisruptionBudget"
    metadata   = { name = "${each.value["app.kubernetes.io/instance"]}-ready", namespace = var.namespace, labels = merge(local.labels, each.value) }
    spec       = { maxUnavailable = 1, unhealthyPodEvictionPolicy = "AlwaysAllow", selector = { matchLabels = each.value } }
  }

  lifecycle {
    create_before_destroy = true # see earlier.tf
  }
}
