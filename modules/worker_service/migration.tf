locals {
  migration_args = var.migration == null ? [] : coalesce(var.migration.args, var.adopted == null ? ["migrate", "--service", var.service, "--worker-login", var.database.worker] : flatten([
    "adopt", "--application", coalesce(var.adopted.application, var.service), "--yes",
    [for schema in var.adopted.schemas : ["--schema", schema]],
    [for table in var.adopted.tables : ["--table", table]],
  ]))

  migration_command = try(coalesce(var.migration.command), var.migration.image == var.image ? var.command : null, null)
  migration_digest  = try(split("@", var.migration.image)[1], "")

  # Without --yes, adopt checks the database and changes nothing.
  skipped_migration_args = var.adopted == null ? ["migrate", "--help"] : ["adopt", "--application", coalesce(var.adopted.application, var.service)]

  adoption_variables = var.adopted == null ? {} : { KESITA_COMMAND = "adopt", KESITA_IMAGE_DIGEST = local.migration_digest }

  handover = var.previous_installation == null ? {} : { KESITA_PREVIOUS_INSTALLATION = var.previous_installation }
}

# The only holder of the owner's password: it reads no document and runs no workflow.
resource "azurerm_container_app_job" "migration" {
  count = var.migration == null ? 0 : 1

  name                         = "${var.name}-job"
  location                     = var.location
  resource_group_name          = var.resource_group_name
  container_app_environment_id = var.container_app_environment_resource_id
  workload_profile_name        = "Consumption"
  tags                         = var.tags
  replica_timeout_in_seconds   = var.migration.timeout_seconds
  replica_retry_limit          = 1 # a migration may be repeated

  manual_trigger_config {
    parallelism              = 1
    replica_completion_count = 1
  }

  identity {
    type         = "UserAssigned"
    identity_ids = [var.managed_identities.migration.resource_id]
  }

  dynamic "registry" {
    for_each = local.registries
    content {
      server   = registry.value
      identity = var.managed_identities.migration.resource_id
    }
  }

  dynamic "secret" {
    for_each = var.migration.secrets
    content {
      name                = lower(replace(secret.key, "_", "-"))
      key_vault_secret_id = secret.value
      identity            = var.managed_identities.migration.resource_id
    }
  }

  template {
    container {
      name    = "migrate"
      image   = var.migration.image
      command = local.migration_command
      args    = contains(var.migration.skip_for, local.migration_digest) ? local.skipped_migration_args : local.migration_args
      cpu     = 0.25
      memory  = "0.5Gi"

      dynamic "env" {
        for_each = merge(var.migration.environment_variables, local.installation, local.handover, local.adoption_variables, { DATABASE_URL = "postgres://${var.migration.owner}@${local.database}" })
        content {
          name  = env.key
          value = env.value
        }
      }

      dynamic "env" {
        for_each = var.migration.secrets
        content {
          name        = env.key
          secret_name = lower(replace(env.key, "_", "-"))
        }
      }
    }
  }

  timeouts {
    create = var.timeouts.create
    update = var.timeouts.update
    delete = var.timeouts.delete
  }
}

# azurerm cannot start a job. When the script fails the app stays as it is, and the next apply runs the job again.
resource "terraform_data" "migration" {
  count = length(azurerm_container_app_job.migration)

  triggers_replace = [azurerm_container_app_job.migration[0].id, var.migration, var.database, local.migration_command, local.migration_args, local.installation, local.handover]

  provisioner "local-exec" {
    command     = "sh run-job.sh"
    working_dir = path.module

    environment = {
      RESOURCE        = azurerm_container_app_job.migration[0].id
      ENVIRONMENT     = var.container_app_environment_resource_id
      FAILURE         = "The migration did not succeed, and the app was not changed."
      TIMEOUT_SECONDS = 2 * var.migration.timeout_seconds + 300 # both tries, and their start
    }
  }
}
