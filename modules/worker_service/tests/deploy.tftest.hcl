mock_provider "azurerm" {}

run "a_new_input_that_is_not_set_changes_nothing" {
  command = plan

  assert {
    condition     = toset(azurerm_container_app.this.template[0].container[0].env[*].name) == toset(["AZURE_CLIENT_ID", "DATABASE_URL", "HTTP_ADDRESS", "PAYMENT_URL", "PGPASSWORD", "SECRETS_REVISION", "TIMING"])
    error_message = "a new variable would roll a revision"
  }

  assert {
    condition     = azurerm_container_app.this.template[0].termination_grace_period_seconds == 45 && length(azurerm_container_app_job.replay_check) == 0
    error_message = "the grace period stays, and nothing is checked"
  }
}

run "the_longest_drain_gets_the_longest_grace_period" {
  command = plan

  variables {
    drain_seconds = 570
  }

  assert {
    condition     = azurerm_container_app.this.template[0].termination_grace_period_seconds == 600
    error_message = "the drain and the stop fit into the platform's limit"
  }

  assert {
    condition     = one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "KESITA_DRAIN_TIME"]) == "570s"
    error_message = "the worker is told"
  }
}

run "no_drain_keeps_the_time_for_the_stop" {
  command = plan

  variables {
    drain_seconds = 0
  }

  assert {
    condition     = azurerm_container_app.this.template[0].termination_grace_period_seconds == 45 && local.variables.KESITA_DRAIN_TIME == "0s"
    error_message = "only the drain is switched off"
  }
}

run "earlier_versions_run_beside_the_release_and_the_check_knows_them" {
  command = plan

  variables {
    name            = "a-name-of-twenty-eight-chars"
    installation    = "acme-staging"
    replay_check    = true
    move_workflows  = true
    accept_doubtful = true
    drain_seconds   = 60
    sidecars        = { collector = { image = "kesita.azurecr.io/collector@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", secrets = { KEY = var.secrets.PAYMENT_URL } } }
    volumes         = { scratch = { path = "/scratch" } }
    earlier_versions = {
      "v1"       = { image = "kesita.azurecr.io/orders@sha256:1111111111111111111111111111111111111111111111111111111111111111" }
      "2027.1+b" = { image = "kesita.azurecr.io/orders@sha256:2222222222222222222222222222222222222222222222222222222222222222", replicas = 3, environment_variables = { JOURNAL_CONNECTIONS = "5" } }
    }
  }

  assert {
    condition     = length(distinct(values(output.earlier_versions))) == 2 && alltrue([for name in values(output.earlier_versions) : can(regex("^[a-z0-9-]{32}$", name))])
    error_message = "each version has a name that an app may have"
  }

  assert {
    condition     = azurerm_container_app.earlier["v1"].template[0].container[0].image == var.earlier_versions.v1.image && azurerm_container_app.earlier["2027.1+b"].template[0].max_replicas == 3
    error_message = "each has its own image and size"
  }

  assert {
    condition = alltrue([
      for part in ["startup_probe", "liveness_probe", "readiness_probe", "volume_mounts", "cpu"] :
      jsonencode([for one in flatten([azurerm_container_app.earlier["v1"].template[0].container[0][part]]) : try(one.path, one)]) == jsonencode([for one in flatten([azurerm_container_app.this.template[0].container[0][part]]) : try(one.path, one)])
    ])
    error_message = "an earlier version is probed and equipped like the release"
  }

  assert {
    condition     = azurerm_container_app.earlier["v1"].template[0].termination_grace_period_seconds == 90 && length(azurerm_container_app.earlier["v1"].template[0].container) == 2
    error_message = "it drains too, and has the sidecar"
  }

  assert {
    condition     = toset([for env in azurerm_container_app.earlier["v1"].template[0].container[0].env : env.name if startswith(env.name, "KESITA_")]) == toset(["KESITA_DRAIN_TIME", "KESITA_EARLIER_VERSION", "KESITA_INSTALLATION"])
    error_message = "it is marked, and moves nothing"
  }

  assert {
    condition = { for env in azurerm_container_app_job.replay_check[0].template[0].container[0].env : env.name => env.value if startswith(env.name, "KESITA_") } == {
      KESITA_DRAIN_TIME = "60s", KESITA_INSTALLATION = "acme-staging", KESITA_KEPT_VERSIONS = "2027.1+b,v1", KESITA_MOVE_WORKFLOWS = "true", KESITA_REPLAY_DOUBTFUL = "accept"
    }
    error_message = "the check knows what will run"
  }

  assert {
    condition     = join(" ", azurerm_container_app_job.replay_check[0].template[0].container[0].args) == "replay gate" && toset(azurerm_container_app_job.replay_check[0].secret[*].key_vault_secret_id) == toset(values(var.secrets))
    error_message = "the check has the worker's secrets and no others"
  }

  assert {
    condition     = output.connections == 2 * ((2 + 2) * (10 + 20 + local.runtime.runtime_connections) + 3 * (10 + 5 + local.runtime.runtime_connections)) + local.runtime.migration_connections
    error_message = "their workers count, with their own pools"
  }
}

run "the_scale_rule_asks_the_console" {
  command = plan

  variables {
    replicas    = { max = 6 }
    autoscaling = { url = "https://console.example.org/scaling/orders", token = "https://kesita.vault.azure.net/secrets/token/00000000000000000000000000000000" }
  }

  assert {
    condition     = azurerm_container_app.this.template[0].min_replicas == 2 && azurerm_container_app.this.template[0].max_replicas == 6 && azurerm_container_app.this.template[0].custom_scale_rule[0].metadata.url == var.autoscaling.url
    error_message = "from two to six replicas"
  }

  assert {
    condition     = one([for secret in azurerm_container_app.this.secret : secret.key_vault_secret_id if secret.name == azurerm_container_app.this.template[0].custom_scale_rule[0].authentication[0].secret_name]) == var.autoscaling.token
    error_message = "the rule finds the token"
  }

  assert {
    condition     = !contains(azurerm_container_app.this.template[0].container[0].env[*].secret_name, "kesita-scaling-token")
    error_message = "the container does not get it"
  }

  assert {
    condition     = output.connections == 2 * 6 * (10 + 20 + local.runtime.runtime_connections) + local.runtime.migration_connections
    error_message = "the maximum counts"
  }
}

run "only_the_migration_takes_a_database_over" {
  command = plan

  variables {
    installation          = "acme-staging"
    previous_installation = "acme-production"
  }

  assert {
    condition     = { for env in azurerm_container_app_job.migration[0].template[0].container[0].env : env.name => env.value if startswith(env.name, "KESITA_") } == { KESITA_INSTALLATION = "acme-staging", KESITA_PREVIOUS_INSTALLATION = "acme-production" }
    error_message = "the migration has both names"
  }

  assert {
    condition     = !contains(keys(local.variables), "KESITA_PREVIOUS_INSTALLATION")
    error_message = "removing the input rolls no revision"
  }
}

run "an_adopted_application_has_one_login_and_its_own_port_paths_and_variables" {
  command = plan

  variables {
    adopted               = { application = "Shop", port = 3000, database_url_variable = "SHOP_DB", health = { startup = "/z/startup", liveness = "/z/live", readiness = "/z/ready" }, tables = ["audit.log"] }
    database              = { host = "kesita", name = "shop", worker = "shop" }
    migration             = merge(var.migration, { owner = "shop", secrets = { PGPASSWORD = var.secrets.PGPASSWORD } })
    environment_variables = { LOG_LEVEL = "TRACE", TIMING = "its own" }
    replay_check          = true
    expose                = {}
    extra_connections     = 4
  }

  assert {
    condition     = local.variables.SHOP_DB == "postgres://shop@kesita:5432/shop?sslmode=verify-full" && !contains(keys(local.variables), "DATABASE_URL") && !contains(keys(local.variables), "HTTP_ADDRESS")
    error_message = "it gets the URL under its own name"
  }

  assert {
    condition     = [for kind in ["startup", "liveness", "readiness"] : [for probe in azurerm_container_app.this.template[0].container[0]["${kind}_probe"] : "${probe.port}${probe.path}"][0]] == ["3000/z/startup", "3000/z/live", "3000/z/ready"]
    error_message = "it is probed where it listens"
  }

  assert {
    condition     = azurerm_container_app.this.ingress[0].target_port == 3000 && !azurerm_container_app.this.ingress[0].external_enabled
    error_message = "its requests come from the environment only"
  }

  assert {
    condition     = join(" ", azurerm_container_app_job.migration[0].template[0].container[0].args) == "adopt --application Shop --yes --table audit.log"
    error_message = "adopt is the migration"
  }

  assert {
    condition     = local.variables.KESITA_LOG_FORMAT == "json"
    error_message = "the alerts can read its log"
  }

  assert {
    condition     = output.connections == 2 * 2 * (20 + local.runtime.runtime_connections + 4) + local.runtime.migration_connections
    error_message = "it has the SDK's pool and its own"
  }

  assert {
    condition     = local.replay_args == null && local.replay_variables.KESITA_REPLAY == "gate"
    error_message = "its arguments are its own"
  }
}

run "refuses_bad_earlier_versions" {
  command = plan

  variables {
    earlier_versions = { "a,b" = { image = "kesita.azurecr.io/orders:v1", replicas = 1, environment_variables = { PAYMENT_URL = "plain" } } }
  }

  expect_failures = [var.earlier_versions]
}

run "refuses_a_drain_beyond_the_platform_and_a_scale_rule_without_room" {
  command = plan

  variables {
    drain_seconds         = 571
    environment_variables = { KESITA_DRAIN_TIME = "1h" }
    autoscaling           = { url = "http://console/scaling/orders", token = "hunter2" }
    installation          = "acme staging"
  }

  expect_failures = [var.drain_seconds, var.environment_variables, var.autoscaling, var.installation]
}

run "refuses_a_handover_to_nobody" {
  command = plan

  variables {
    previous_installation = "acme-production"
  }

  expect_failures = [var.previous_installation]
}

run "refuses_an_adopted_application_that_could_not_be_probed_or_signed_in" {
  command = plan

  variables {
    adopted  = { port = 0, database_url_variable = "shop-db", health = { startup = "/health/live" } }
    database = { host = "kesita", name = "shop", worker = "shop", entra = true }
    secrets  = {}
  }

  expect_failures = [var.adopted]
}

run "single_kinds_of_doubt_are_accepted" {
  command = plan

  variables {
    accepted_doubts = ["stalled", "field"]
  }

  assert {
    condition     = one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "KESITA_REPLAY_DOUBTFUL"]) == "field,stalled"
    error_message = "the worker gets the list"
  }
}

run "an_unknown_kind_of_doubt_is_refused" {
  command = plan

  variables {
    accepted_doubts = ["fields"]
  }

  expect_failures = [var.accepted_doubts]
}

run "the_workers_get_the_settings_for_failures" {
  command = plan

  variables {
    failure_alert = { percent = 50, minutes = 60 }
    show_errors   = true
  }

  assert {
    condition = toset([
      for env in azurerm_container_app.this.template[0].container[0].env :
      "${env.name}=${env.value}" if can(regex("^KESITA_(FAILURE|SHOW)_", env.name))
    ]) == toset(["KESITA_FAILURE_PERCENT=50", "KESITA_FAILURE_MINUTES=60", "KESITA_SHOW_ERRORS=true"])
    error_message = "each setting that is given becomes a variable"
  }
}

run "refuses_a_share_of_failures_that_is_written_as_a_fraction" {
  command = plan

  variables {
    failure_alert = { percent = 0.25 }
  }

  expect_failures = [var.failure_alert]
}
