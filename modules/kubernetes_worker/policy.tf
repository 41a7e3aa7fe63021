# The selectors do not list the kept versions, so the pods of one that is being removed stay protected until they are gone.
locals {
  protected_pods = {
    (var.name)            = local.selector
    "${var.name}-earlier" = { "kesita/earlier-version-of" = var.name }
  }
}

resource "kubernetes_network_policy_v1" "this" {
  for_each = { for name, selector in local.protected_pods : name => selector if var.network_policy != null }

  metadata {
    name      = each.key
    namespace = var.namespace
    labels    = local.labels
  }

  spec {
    policy_types = ["Ingress"]

    pod_selector {
      match_labels = each.value
    }

    # One rule for each source, because a rule without any would admit everybody.
    dynamic "ingress" {
      for_each = var.network_policy.from
      content {
        ports {
          protocol = "TCP"
          port     = local.http_port
        }

        from {
          dynamic "ip_block" {
            for_each = ingress.value.cidr[*]
            content {
              cidr = ip_block.value
            }
          }

          dynamic "namespace_selector" {
            for_each = ingress.value.namespace[*]
            content {
              match_labels = { "kubernetes.io/metadata.name" = namespace_selector.value }
            }
          }

          dynamic "pod_selector" {
            for_each = length(ingress.value.pod_labels) == 0 ? [] : [ingress.value.pod_labels]
            content {
              match_labels = pod_selector.value
            }
          }
        }
      }
    }
  }
}
