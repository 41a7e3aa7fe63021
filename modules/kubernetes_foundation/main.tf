locals {
  labels    = merge(var.labels, { "app.kubernetes.io/part-of" = "kesita" })
  namespace = var.create_namespace ? kubernetes_namespace_v1.this[0].metadata[0].name : data.kubernetes_namespace_v1.existing[0].metadata[0].name
}

resource "kubernetes_namespace_v1" "this" {
  count = var.create_namespace ? 1 : 0

  metadata {
    name   = var.namespace
    labels = merge(local.labels, { "pod-security.kubernetes.io/enforce" = "restricted" })
  }

  # Platforms such as OpenShift and Rancher keep their settings there.
  lifecycle {
    ignore_changes = [metadata[0].annotations]
  }
}

data "kubernetes_namespace_v1" "existing" {
  count = var.create_namespace ? 0 : 1

  metadata {
    name = var.namespace
  }

  lifecycle {
    postcondition {
      condition     = can(coalesce(self.metadata[0].uid))
      error_message = "This cluster has no namespace ${var.namespace}. Check the kubeconfig and its context, or leave create_namespace out."
    }
  }
}

resource "kubernetes_config_map_v1" "certificate_authority" {
  count = var.certificate_authority == null ? 0 : 1

  metadata {
    name      = "${var.name}-database-ca"
    namespace = local.namespace
    labels    = local.labels
  }

  data = { "ca.crt" = var.certificate_authority }

  lifecycle {
    ignore_changes = [metadata[0].annotations]
  }
}
