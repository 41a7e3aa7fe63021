locals {
  # A version may be any text, and an app's name has at most 32 characters.
  earlier_names = { for version in keys(var.earlier_versions) : version => substr("${var.name}-${substr(sha256(version), 0, 6)}", 0, 32) }
}

# The app of main.tf with another image, a fixed size and no ingress. It is a resource of its own so that the main app can wait for it.
resource "azurerm_container_app" "earlier" {
  for_each = var.earlier_versions

  name                         = local.earlier_names[each.key]
  resource_group_name          = var.resource_group_name
  container_app_environment_id = var.container_app_environment_resource_id
  workload_profile_name        = "Consumption"
  tags                         = merge(var.tags, { kesita-version = each.key })
  revision_mode                = "Single"
  max_inactive_revisions       = 2

  identity {
    type         = "UserAssigned"
    identity_ids = [var.managed_identities.worker.resource_id]
  }

  dynamic "registry" {
    for_each = var.registries == null ? toset([split("/", each.value.image)[0]]) : var.registries
    content {
      server   = registry.value
      identity = var.managed_identities.worker.resource_id
    }
  }

  dynamic "secret" {
    for_each = local.secrets
    content {
      name                = secret.key
      key_vault_secret_id = secret.value
      identity            = var.managed_identities.worker.resource_id
    }
  }

  template {
    min_replicas                     = each.value.replicas
    max_replicas                     = each.value.replicas
    termination_grace_period_seconds = local.grace_seconds

    container {
      name    = replace(var.service, "_", "-")
      image   = each.value.image
      command = each.value.command == null ? var.command : each.value.command
      args    = each.value.args == null ? var.args : each.value.args
      cpu     = var.cpu
      memory  = "${2 * var.cpu}Gi"

      dynamic "env" {
        for_each = merge(var.environment_variables, each.value.environment_variables, local.derived, { KESITA_EARLIER_VERSION = "true" })
        content {
          name  = env.key
          value = env.value
        }
      }

      dynamic "env" {
        for_each = var.secrets
        content {
          name        = env.key
          secret_name = lower(replace(env.key, "_", "-"))
        }
      }

      dynamic "volume_mounts" {
        for_each = var.volumes
        content {
          name = volume_mounts.key
          path = volume_mounts.value.path
        }
      }

      startup_probe {
        transport               = "HTTP"
        port                    = local.listen_port
        path                    = local.health.startup
        initial_delay           = 0
        interval_seconds        = local.probes.startup.interval
        timeout                 = local.timing.connect
        failure_count_threshold = local.probes.startup.failures
      }

      liveness_probe {
        transport               = "HTTP"
        port                    = local.listen_port
        path                    = local.health.liveness
        initial_delay           = 0
        interval_seconds        = local.probes.liveness.interval
        timeout                 = local.timing.connect
        failure_count_threshold = local.probes.liveness.failures
      }

      readiness_probe {
        transport               = "HTTP"
        port                    = local.listen_port
        path                    = local.health.readiness
        initial_delay           = 0
        interval_seconds        = local.probes.readiness.interval
        timeout                 = local.timing.connect
        failure_count_threshold = local.probes.readiness.failures
        success_count_threshold = 1
      }
    }

    dynamic "container" {
      for_each = var.sidecars
      content {
        name   = container.key
        image  = container.value.image
        args   = container.value.args
        cpu    = container.value.cpu
        memory = "${2 * container.value.cpu}Gi"

        dynamic "env" {
          for_each = container.value.environment_variables
          content {
            name  = env.key
            value = env.value
          }
        }

        dynamic "env" {
          for_each = container.value.secrets
          content {
            name        = env.key
            secret_name = lower(replace("${container.key}-${env.key}", "_", "-"))
          }
        }

        dynamic "volume_mounts" {
          for_each = var.volumes
          content {
            name = volume_mounts.key
            path = volume_mounts.value.path
          }
        }
      }
    }

    dynamic "volume" {
      for_each = var.volumes
      content {
        name         = volume.key
        storage_type = volume.value.storage_type
        storage_name = volume.value.storage_name
      }
    }
  }

  timeouts {
    create = var.timeouts.create
    update = var.timeouts.update
    delete = var.timeouts.delete
  }

  depends_on = [terraform_data.migration]
}

# The main app may still be running this version, and changes only when these workers are ready.
resource "terraform_data" "earlier_ready" {
  for_each = var.earlier_versions

  provisioner "local-exec" {
    command     = "sh await-revision.sh"
    working_dir = "${path.module}/../shared"
    environment = { RESOURCE = azurerm_container_app.earlier[each.key].id, IMAGE = each.value.image }
  }

  lifecycle {
    replace_triggered_by = [azurerm_container_app.earlier[each.key]]
  }
}

# Terraform deletes the app of a version that is no longer listed before it changes anything else, so the replay check of that apply
# would come too late. Destroying this resource runs the check first. create_before_destroy would also delay the deletion, but
# Terraform extends it to everything that the app depends on, including the caller's database server.
resource "terraform_data" "earlier_in_use" {
  for_each = var.earlier_versions

  input = {
    RESOURCE        = join("", azurerm_container_app_job.replay_check[*].id)
    APP             = "${dirname(azurerm_container_app.earlier[each.key].id)}/${var.name}"
    ENVIRONMENT     = var.container_app_environment_resource_id
    TIMEOUT_SECONDS = local.replay_wait_seconds
    KEPT_VERSIONS   = join(",", setsubtract(keys(var.earlier_versions), [each.key]))
    FAILURE         = "The workers of version ${each.key} were not removed, because the replay check of the running release did not pass without them. Keep the version in earlier_versions until its work has finished or moved."
  }

  provisioner "local-exec" {
    when        = destroy
    command     = "sh check-removal.sh"
    working_dir = path.module
    environment = self.input
  }

  depends_on = [terraform_data.earlier_ready]
}
