locals {
  replay_timeout_seconds = 1800
  replay_wait_seconds    = local.replay_timeout_seconds + 300 # and the job's start

  # A service's image from before the check refuses the arguments at once, whereas it would ignore the variable and become a worker.
  replay_args = var.adopted == null ? ["replay", "gate"] : var.args
  replay_variables = merge(
    local.variables,
    var.adopted == null ? {} : { KESITA_REPLAY = "gate" },
    length(var.earlier_versions) == 0 ? {} : { KESITA_KEPT_VERSIONS = join(",", keys(var.earlier_versions)) },
  )
}

# The worker's container with the worker's login. It has no sidecars, because they would keep the job from ending.
resource "azurerm_container_app_job" "replay_check" {
  count = var.replay_check ? 1 : 0

  name                         = "${var.name}-chk"
  location                     = var.location
  resource_group_name          = var.resource_group_name
  container_app_environment_id = var.container_app_environment_resource_id
  workload_profile_name        = "Consumption"
  tags                         = var.tags
  replica_timeout_in_seconds   = local.replay_timeout_seconds
  replica_retry_limit          = 0 # a refusal is an answer

  manual_trigger_config {
    parallelism              = 1
    replica_completion_count = 1
  }

  identity {
    type         = "UserAssigned"
    identity_ids = [var.managed_identities.worker.resource_id]
  }

  dynamic "registry" {
    for_each = local.registries
    content {
      server   = registry.value
      identity = var.managed_identities.worker.resource_id
    }
  }

  dynamic "secret" {
    for_each = local.worker_secrets
    content {
      name                = secret.key
      key_vault_secret_id = secret.value
      identity            = var.managed_identities.worker.resource_id
    }
  }

  template {
    container {
      name    = "replay-check"
      image   = var.image
      command = var.command
      args    = local.replay_args
      cpu     = var.cpu
      memory  = "${2 * var.cpu}Gi"

      dynamic "env" {
        for_each = local.replay_variables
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
}

# When the script fails the app stays as it is, and the next apply runs the job again.
resource "terraform_data" "replay_check" {
  count = length(azurerm_container_app_job.replay_check)

  # A new secret alone starts no check: the migration has changed the password by then, and a refusal would lock the old workers out.
  triggers_replace = [var.image, var.command, var.args, { for name, value in local.replay_variables : name => value if name != "SECRETS_REVISION" }]

  provisioner "local-exec" {
    command     = "sh run-job.sh"
    working_dir = path.module

    environment = {
      RESOURCE        = azurerm_container_app_job.replay_check[0].id
      ENVIRONMENT     = var.container_app_environment_resource_id
      FAILURE         = "The replay check refused the release or could not run. The app was not changed, and its workers keep running."
      TIMEOUT_SECONDS = local.replay_wait_seconds
    }
  }

  depends_on = [terraform_data.migration, terraform_data.earlier_in_use]
}
