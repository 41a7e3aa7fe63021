resource "kubernetes_service_account_v1" "this" {
  count = var.service_account_name == null ? 1 : 0

  metadata {
    name        = var.name
    namespace   = var.namespace
    labels      = local.labels
    annotations = var.service_account_annotations
  }

  automount_service_account_token = false

  # OpenShift and the tools that distribute a registry's login add these.
  lifecycle {
    ignore_changes = [image_pull_secret, secret]
  }
}

moved {
  from = kubernetes_service_account_v1.this
  to   = kubernetes_service_account_v1.this[0]
}
