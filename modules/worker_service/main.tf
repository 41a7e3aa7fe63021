# Nothing here scales to zero or runs an image that a tag can move. A change of the template belongs in earlier.tf too.
resource "azurerm_container_app" "this" {
  name                         = var.name
  resource_group_name          = var.resource_group_name
  container_app_environment_id = var.container_app_environment_resource_id
  workload_profile_name        = "Consumption"
  tags                         = var.tags
  revision_mode                = "Single" # two active revisions would compete for one queue
  max_inactive_revisions       = 2        # an old revision that is kept keeps its secrets from being removed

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
    for_each = merge(local.secrets, local.scaling_secrets)
    content {
      name                = secret.key
      key_vault_secret_id = secret.value
      identity            = var.managed_identities.worker.resource_id
    }
  }

  # Azure sends requests to the old revision until all replicas of the new one are ready, and stops the old one afterwards.
  dynamic "ingress" {
    for_each = var.expose[*]
    content {
      external_enabled = ingress.value.external
      target_port      = local.listen_port

      traffic_weight {
        latest_revision = true
        percentage      = 100
      }
    }
  }

  # No revision_suffix: a name can be used only once.
  template {
    min_replicas                     = local.replicas.min
    max_replicas                     = local.replicas.max
    termination_grace_period_seconds = local.grace_seconds

    # The console answers with the number of workers, so the target for each replica is 1.
    dynamic "custom_scale_rule" {
      for_each = var.autoscaling[*]
      content {
        name             = "needed-workers"
        custom_rule_type = "metrics-api"
        metadata         = { url = custom_scale_rule.value.url, valueLocation = "workers", targetValue = "1", authMode = "bearer" }

        authentication {
          secret_name       = one(keys(local.scaling_secrets))
          trigger_parameter = "token"
        }
      }
    }

    container {
      name    = replace(var.service, "_", "-")
      image   = var.image
      command = var.command
      args    = var.args
      cpu     = var.cpu
      memory  = "${2 * var.cpu}Gi"

      dynamic "env" {
        for_each = local.variables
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
        success_count_threshold = 1 # azurerm's default of 3 would keep a worker unready for two more intervals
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

  lifecycle {
    precondition {
      condition     = length(setsubtract(local.given, keys(local.derived))) == length(local.given)
      error_message = "A variable is set twice. Write it into either environment_variables or secrets, and leave ${join(", ", keys(local.derived))} to the module."
    }

    precondition {
      condition     = length(setsubtract(var.required_variables, local.given)) == 0
      error_message = "${var.service} does not start without ${join(", ", setsubtract(var.required_variables, local.given))}. Write each into secrets or environment_variables."
    }

    precondition {
      condition     = var.adopted != null || alltrue(values(local.value_is_good))
      error_message = "The worker would refuse a value of environment_variables. Write ${join("; ", [for name, good in local.value_is_good : "for ${name} ${local.settings[name].accepts}" if !good])}."
    }

    precondition {
      condition     = var.adopted != null || !contains([for id in values(local.secrets) : dirname(id)], try(dirname(var.migration.secrets.PGPASSWORD), ""))
      error_message = "The app would hold the owner's password. Give the worker a secret of its own."
    }
  }

  depends_on = [terraform_data.migration, terraform_data.earlier_in_use, terraform_data.replay_check]
}

resource "azurerm_management_lock" "this" {
  count = var.lock == null ? 0 : 1

  name       = var.lock.name
  scope      = azurerm_container_app.this.id
  lock_level = var.lock.kind
}
