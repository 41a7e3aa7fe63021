mock_provider "azurerm" {}

run "the_defaults_are_safe" {
  command = plan

  assert {
    condition     = azurerm_container_app.this.template[0].min_replicas == 2 && azurerm_container_app.this.template[0].max_replicas == 2 && length(azurerm_container_app.this.template[0].custom_scale_rule) == 0
    error_message = "two replicas, and no scaler"
  }

  assert {
    condition     = length(azurerm_container_app.this.ingress) == 0 && azurerm_container_app.this.revision_mode == "Single" && azurerm_container_app.this.max_inactive_revisions == 2
    error_message = "closed, with one active revision and two old ones"
  }

  assert {
    condition     = alltrue([for probe in azurerm_container_app.this.template[0].container[0].startup_probe : probe.interval_seconds * probe.failure_count_threshold >= 600])
    error_message = "a start has ten minutes"
  }

  assert {
    condition     = alltrue([for probe in azurerm_container_app.this.template[0].container[0].liveness_probe : probe.interval_seconds * (probe.failure_count_threshold - 1) > local.timing.watchdog + local.timing.forced_exit && probe.interval_seconds * probe.failure_count_threshold < 4 * local.timing.lease])
    error_message = "liveness is slower than the watchdog, but ends a frozen worker"
  }

  assert {
    condition     = alltrue([for probe in azurerm_container_app.this.template[0].container[0].readiness_probe : probe.timeout > local.timing.lease_check && probe.interval_seconds * probe.failure_count_threshold + probe.timeout <= local.timing.lease && probe.success_count_threshold == 1])
    error_message = "readiness waits for the runtime's check, and answers within the lease"
  }

  assert {
    condition     = [for kind in ["startup", "liveness", "readiness"] : azurerm_container_app.this.template[0].container[0]["${kind}_probe"][0].path] == ["/health/startup", "/health/live", "/health/ready"]
    error_message = "each probe has its own path"
  }

  assert {
    condition     = azurerm_container_app.this.template[0].termination_grace_period_seconds > local.timing.shutdown + local.timing.forced_exit
    error_message = "an orderly stop has its time"
  }

  assert {
    condition     = one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "DATABASE_URL"]) == "postgres://orders_worker@kesita.postgres.database.azure.com:5432/orders?sslmode=verify-full"
    error_message = "the server is verified"
  }

  assert {
    condition     = toset(azurerm_container_app.this.secret[*].key_vault_secret_id) == toset(values(var.secrets)) && one(azurerm_container_app_job.migration[0].identity[0].identity_ids) == var.managed_identities.migration.resource_id
    error_message = "only the job has the owner's password"
  }

  assert {
    condition     = output.connections == 2 * 2 * (10 + 20 + local.runtime.runtime_connections) + local.runtime.migration_connections
    error_message = "old and new replicas count"
  }
}

run "options_reach_the_app" {
  command = plan

  variables {
    replicas              = { min = 3 }
    environment_variables = { OTEL_EXPORTER_OTLP_ENDPOINT = "http://localhost:4318", OURS = "1", JOURNAL_CONNECTIONS = "5", HTTP_TIMEOUT = "1m30s", RETENTION = "2160h" }
    sidecars              = { collector = { image = "kesita.azurecr.io/collector@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", secrets = { API_KEY = "https://kesita.vault.azure.net/secrets/key/00000000000000000000000000000000" } } }
    volumes               = { documents = { path = "/documents", storage_type = "AzureFile", storage_name = "documents" } }
    lock                  = { kind = "CanNotDelete" }
    timeouts              = { update = "1h" }
    tags                  = { team = "platform" }
  }

  assert {
    condition     = azurerm_container_app.this.template[0].max_replicas == 3
    error_message = "max follows min"
  }

  assert {
    condition     = one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "OURS"]) == "1" && one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "OTEL_EXPORTER_OTLP_ENDPOINT"]) == "http://localhost:4318"
    error_message = "any variable passes"
  }

  assert {
    condition     = contains(azurerm_container_app.this.secret[*].name, azurerm_container_app.this.template[0].container[1].env[0].secret_name)
    error_message = "the sidecar finds its secret"
  }

  assert {
    condition     = alltrue([for container in azurerm_container_app.this.template[0].container : container.volume_mounts[0].name == azurerm_container_app.this.template[0].volume[0].name])
    error_message = "all containers mount the volume"
  }

  assert {
    condition     = length(azurerm_management_lock.this) == 1 && azurerm_container_app.this.timeouts.update == "1h" && azurerm_container_app.this.tags == var.tags && azurerm_container_app_job.migration[0].tags == var.tags
    error_message = "lock, timeouts and tags"
  }

  assert {
    condition     = output.connections == 2 * 3 * (10 + 5 + local.runtime.runtime_connections) + local.runtime.migration_connections
    error_message = "the pools count as they are set"
  }
}

run "a_token_and_no_job" {
  command = plan

  variables {
    database  = { host = "kesita", name = "orders", worker = "orders_worker", entra = true }
    secrets   = { PAYMENT_URL = "https://kesita.vault.azure.net/secrets/payment/00000000000000000000000000000000" }
    migration = null
    replicas  = { min = 2, max = 4 }
  }

  assert {
    condition     = one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "DATABASE_IDENTITY"]) == var.managed_identities.worker.client_id && length(terraform_data.migration) == 0 && output.replicas.max == 4
    error_message = "as written"
  }
}

run "another_database_counts_three_connections" {
  command = plan

  variables {
    secrets = merge(var.secrets, { AUDIT_DATABASE_URL = var.secrets.PAYMENT_URL })
  }

  assert {
    condition     = output.connections == 2 * 2 * (10 + 20 + local.runtime.runtime_connections + 3) + local.runtime.migration_connections
    error_message = "each replica has three more"
  }
}

run "a_service_states_its_own_connections" {
  command = plan

  variables {
    extra_connections = 8
  }

  assert {
    condition     = output.connections == 2 * 2 * (10 + 20 + local.runtime.runtime_connections + 8) + local.runtime.migration_connections
    error_message = "each replica has eight more"
  }
}

run "refuses_a_secret_of_the_service_in_plain_sight" {
  command = plan

  variables {
    secret_variables      = ["MAIL_TOKEN"]
    environment_variables = { MAIL_TOKEN = "hunter2" }
  }

  expect_failures = [var.environment_variables]
}

run "refuses_one_replica_tags_and_secrets_in_plain_sight" {
  command = plan

  variables {
    replicas              = { min = 1, max = 1 }
    image                 = "kesita.azurecr.io/orders:latest"
    name                  = "a-name-of-twenty-nine-letters"
    environment_variables = { PGPASSWORD = "hunter2" }
    secrets               = { PAYMENT_URL = "https://kesita.vault.azure.net/secrets/payment" }
    migration             = { image = "kesita:v1", owner = "orders_worker", secrets = {} }
    sidecars              = { collector = { image = "collector@sha256:abc", secrets = { KEY = "hunter2" } } }
    volumes               = { documents = { path = "/documents", storage_type = "AzureFile" } }
    lock                  = { kind = "ReadOnly" }
  }

  expect_failures = [var.replicas, var.image, var.name, var.environment_variables, var.secrets, var.migration, var.sidecars, var.volumes, var.lock]
}

run "refuses_half_a_replica_a_pooler_and_a_shared_identity" {
  command = plan

  variables {
    replicas           = { min = 2.5 }
    cpu                = 0.3
    extra_connections  = -1
    database           = { host = "kesita:6432", name = "orders", worker = "orders_worker" }
    managed_identities = { worker = { resource_id = "one", client_id = "" }, migration = { resource_id = "ONE" } }
  }

  expect_failures = [var.replicas, var.cpu, var.extra_connections, var.database, var.managed_identities]
}

run "refuses_a_max_of_one" {
  command = plan

  variables {
    replicas = { min = 2, max = 1 }
  }

  expect_failures = [var.replicas]
}

run "refuses_what_the_worker_cannot_or_must_not_start_with" {
  command = plan

  variables {
    environment_variables = { TIMING = "demo", QUEUE_CONCURRENCY = "0" }
    required_variables    = ["PAYMENT_URL"]
    secrets               = { PGPASSWORD = "https://kesita.vault.azure.net/secrets/owner/11111111111111111111111111111111" }
  }

  expect_failures = [azurerm_container_app.this]
}

run "refuses_a_journal_without_connections" {
  command = plan

  variables {
    adopted = { journal_connections = 0 }
  }

  expect_failures = [var.adopted]
}

run "a_skipped_migration_is_named_by_its_digest" {
  command = plan

  variables {
    migration = merge(var.migration, { skip_for = ["v1"] })
  }

  expect_failures = [var.migration]
}
