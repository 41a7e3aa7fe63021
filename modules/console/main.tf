locals {
  port = 8080

  # The address of each service's database, without a login: one for each of its servers.
  locations = {
    for service in keys(var.services) : service => formatlist(
      "%s:5432/${coalesce(try(var.databases[service].name, null), service)}?sslmode=verify-full",
      concat([coalesce(try(var.databases[service].host, null), var.database_host)], lookup(var.further_database_hosts, service, [])),
    )
  }

  logins = merge([
    for service, passwords in var.services : {
      for login, infix in { reader = "", worker = "_WORKER", owner = "_OPERATOR" } : "${upper(service)}${infix}_DATABASE" => {
        url                        = join(" ", formatlist("postgres://%s@%s", coalesce(try(var.databases[service].logins[login], null), "${service}_${login}"), local.locations[service]))
        password                   = passwords[login]
      } if !(try(var.databases[service].adopted, false) && login != "reader")
    }
  ]...)

  secrets = merge({ for name, login in local.logins : "${name}_PASSWORD" => login.password }, { CONSOLE_TOKEN = var.token_secret_id })

  adoption_variables = anytrue(values(var.databases)[*].adopted) ? { KESITA_COMMAND = "console" } : {}

  variables = merge({ for name, login in local.logins : "${name}_URL" => login.url }, local.adoption_variables, var.installation == null ? {} : { KESITA_INSTALLATION = var.installation }, {
    CONSOLE_NAME     = trimsuffix(var.name, "-console")
    SECRETS_REVISION = substr(sha256(jsonencode(local.secrets)), 0, 16) # a new secret alone would reach no running replica
    KESITA_SERVICES  = join(",", keys(var.services))                    # kesita looks for the databases of these, besides those that it was built with
  })
}

resource "azurerm_container_app" "this" {
  name                         = var.name
  resource_group_name          = var.resource_group_name
  container_app_environment_id = var.container_app_environment_resource_id
  workload_profile_name        = "Consumption"
  tags                         = var.tags
  revision_mode                = "Single"
  max_inactive_revisions       = 2

  identity {
    type         = "UserAssigned"
    identity_ids = [var.managed_identity_resource_id]
  }

  registry {
    server   = split("/", var.image)[0]
    identity = var.managed_identity_resource_id
  }

  dynamic "secret" {
    for_each = local.secrets
    content {
      name                = lower(replace(secret.key, "_", "-"))
      key_vault_secret_id = secret.value
      identity            = var.managed_identity_resource_id
    }
  }

  ingress {
    external_enabled = true # in an internal environment that means its network
    target_port      = local.port

    traffic_weight {
      latest_revision = true
      percentage      = 100
    }
  }

  template {
    min_replicas = 1 # exec needs a replica that runs
    max_replicas = 1

    container {
      name    = "console"
      image   = var.image
      command = var.command
      args    = concat(["console", "--address", ":${local.port}"], var.behind_sign_in ? ["--behind-sign-in"] : [])
      cpu     = 0.25
      memory  = "0.5Gi"

      dynamic "env" {
        for_each = local.variables
        content {
          name  = env.key
          value = env.value
        }
      }

      dynamic "env" {
        for_each = local.secrets
        content {
          name        = env.key
          secret_name = lower(replace(env.key, "_", "-"))
        }
      }

      # It asks no database: an outage is when people need the console.
      liveness_probe {
        transport = "HTTP"
        port      = local.port
        path      = "/health/live"
        timeout   = 5
      }

      readiness_probe {
        transport               = "HTTP"
        port                    = local.port
        path                    = "/health/live"
        timeout                 = 5
        success_count_threshold = 1
      }
    }
  }
}
