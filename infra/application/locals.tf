locals {
  service = coalesce(var.schema, replace(var.name, "-", "_"))

  # A tag before the digest is dropped, as Kubernetes ignores it too.
  image_pattern = "^(?P<registry>[^@ ]+)/(?P<name>[^/:@ ]+)(?:(?::[\\w.-]+)?@(?P<digest>sha256:[0-9a-f]{64}))?$"
  image         = try(regex(local.image_pattern, var.image), null)

  # Most images run as root or name their user, and the restricted profile refuses both.
  released = try(var.release.images[local.image.name], { digest = local.image.digest, user = 65532 })

  # Without a release, the program's path is not known. It is that of the console's own process.
  program = var.release == null ? "/proc/1/exe" : null

  administrator = contains(keys(var.existing_logins), "owner") ? null : var.database_administrator
  own_passwords = { for role, reference in var.database_password_references : role => reference if role != "administrator" }
  own_authority = length(var.database_ca_reference) == 0 ? null : merge(var.database_ca_reference, { verify_host = var.database_verify_host })

  path_prefix = trimsuffix(var.path_prefix, "/")

  adopted = {
    application           = coalesce(var.app_name, var.name)
    create_database       = local.administrator != null
    port                  = var.port
    database_url_variable = var.database_url_variable
    journal_connections   = var.journal_connections
    metrics_path          = coalesce(var.metrics_path, "${local.path_prefix}/metrics")

    health = merge(
      { for probe, path in { startup = "startup", liveness = "live", readiness = "ready" } : probe => "${local.path_prefix}/health/${path}" },
      var.health_paths,
    )
  }

  # GKE taints its Arm nodes. Autopilot adds this toleration to a pod that lacks it, and every plan would try to take it away.
  architecture_label = "kubernetes.io/arch"
  node_selector      = merge(var.node_selector, { for name in var.architecture[*] : local.architecture_label => name })

  tolerations = distinct(concat(var.tolerations, [
    tomap({ key = local.architecture_label, value = lookup(local.node_selector, local.architecture_label, "amd64"), effect = "NoSchedule" }),
  ]))
}
