# What changes with every release.
locals {
  images    = { for name, image in var.release.images : name => "${var.foundation.registry.login_server}/${name}@${image.digest}" }
  passwords = { for name, service in var.foundation.services : name => service.passwords }
  database  = var.foundation.database

  installation = coalesce(var.installation, var.foundation.name)
  console_url  = "https://${var.foundation.name}-console.${var.foundation.environment.default_domain}"
  console      = one([for console in module.console : { url = local.console_url, access = console.access }])

  # Names of images in the release, by service. `kesita` migrates where the release has it, because the workers of earlier
  # releases cannot create their own logins, and a rollback deploys those.
  worker_image    = { for name, service in var.services : name => coalesce(service.image, name) }
  migration_image = { for name, service in var.services : name => coalesce(service.migration.image, contains(keys(var.release.images), "kesita") ? "kesita" : local.worker_image[name]) }

  # Without `kesita` in the release, the console runs the services' image. If they have several, the caller must choose.
  console_has_fallback = var.console.image == "kesita" && length(toset(values(local.worker_image))) == 1
  console_image        = local.console_has_fallback && !contains(keys(var.release.images), "kesita") ? values(local.worker_image)[0] : var.console.image

  needed_images = toset(compact(concat(
    values(local.worker_image),
    [for service in var.services : service.migration.image],
    [var.console.enabled && !local.console_has_fallback ? var.console.image : null],
  )))

  # Each database has an app of its own: orders, orders-2, ...
  further = merge([for name, service in var.foundation.services : { for i, server in service.further_databases : "${name}-${i + 2}" => merge(server, { service = name }) }]...)
  apps = merge(
    { for name, service in var.services : name => merge(service, { service = name, host = local.databases[name].host, server_resource_id = local.database.resource_id }) },
    { for name, server in local.further : name => merge(var.services[server.service], { service = server.service, host = server.host, server_resource_id = server.resource_id }) },
  )
}

module "service" {
  source   = "../../modules/worker_service"
  for_each = local.apps

  name                                  = replace("${var.foundation.name}-${each.key}", "_", "-")
  location                              = var.foundation.location
  resource_group_name                   = var.foundation.name
  tags                                  = var.foundation.tags
  container_app_environment_resource_id = var.foundation.environment.resource_id

  service            = each.value.service
  image              = local.images[local.worker_image[each.value.service]]
  command            = local.worker_start[each.value.service].command
  args               = local.worker_start[each.value.service].args
  database           = { host = each.value.host, name = local.databases[each.value.service].name, worker = local.databases[each.value.service].logins.worker, entra = each.value.entra }
  managed_identities = { worker = var.foundation.identities[each.value.service], migration = var.foundation.identities["${each.value.service}-migration"] }
  secrets            = merge(var.foundation.services[each.value.service].secrets, each.value.entra ? {} : { PGPASSWORD = local.passwords[each.value.service][each.value.adopted == null ? "worker" : "owner"] })

  installation          = local.installation
  previous_installation = var.previous_installation

  # As the administrator the job first creates the database and its logins, and sets their passwords. An adopted application brings both.
  migration = {
    image           = local.images[local.migration_image[each.value.service]]
    owner           = local.databases[each.value.service].logins.owner
    args            = local.migration_args[each.value.service]
    command         = local.migration_start[each.value.service].command
    skip_for        = each.value.migration.skip_for
    timeout_seconds = each.value.migration.timeout_seconds

    environment_variables = merge(
      each.value.migration.environment_variables,
      lookup(local.entra_variables, each.key, {}),
      each.value.adopted != null ? {} : { ADMIN_DATABASE_URL = "postgres://${local.database.administrator}@${each.value.host}:5432/postgres?sslmode=verify-full" },
    )

    secrets = merge(
      { PGPASSWORD = local.passwords[each.value.service].owner },
      each.value.adopted != null ? {} : { ADMIN_DATABASE_PASSWORD = local.database.administrator_password },
      { for login, password in local.passwords[each.value.service] : upper("${each.value.service}_${login}_PASSWORD") => password if contains(["worker", "api", "reader"], login) },
    )
  }

  earlier_versions = {
    for version, earlier in each.value.earlier_versions : version => {
      image                 = "${var.foundation.registry.login_server}/${local.worker_image[each.value.service]}@${earlier.digest}"
      command               = earlier.command
      args                  = earlier.args
      replicas              = earlier.replicas
      environment_variables = earlier.environment_variables
    }
  }

  autoscaling = each.value.autoscaling == null ? null : { url = "${local.console_url}/scaling/${each.key}", token = var.foundation.console_token }

  accept_doubtful       = each.value.accept_doubtful
  accepted_doubts       = each.value.accepted_doubts
  adopted               = each.value.adopted
  drain_seconds         = each.value.drain_seconds
  failure_alert         = each.value.failure_alert
  show_errors           = each.value.show_errors
  expose                = each.value.expose
  move_workflows        = each.value.move_workflows
  replay_check          = each.value.replay_check
  cpu                   = each.value.cpu
  environment_variables = each.value.environment_variables
  extra_connections     = each.value.extra_connections
  lock                  = each.value.lock
  replicas              = each.value.replicas
  required_variables    = each.value.required_variables
  secret_variables      = each.value.secret_variables
  sidecars              = each.value.sidecars
  timeouts              = each.value.timeouts
  volumes               = each.value.volumes
}

# It starts without its databases, and after a restore it moves before the workers do.
module "console" {
  source = "../../modules/console"
  count  = var.console.enabled ? 1 : 0

  name                                  = "${var.foundation.name}-console"
  resource_group_name                   = var.foundation.name
  tags                                  = var.foundation.tags
  container_app_environment_resource_id = var.foundation.environment.resource_id

  image                        = lookup(local.images, local.console_image, "") # var.release is refused without it, but tflint evaluates this first
  program                      = local.console_image
  command                      = local.console_start.command
  behind_sign_in               = var.console.behind_sign_in
  managed_identity_resource_id = var.foundation.identities["console"].resource_id
  database_host                = local.database.host
  further_database_hosts       = { for name, service in var.foundation.services : name => service.further_databases[*].host }
  token_secret_id              = var.foundation.console_token
  installation                 = local.installation
  databases                    = local.databases
  services                     = { for name, passwords in local.passwords : name => local.databases[name].adopted ? tomap({ reader = passwords.owner }) : passwords }
}

moved {
  from = module.console
  to   = module.console[0]
}

# The log alerts take the names of the apps, and so come after their first lines: before, they would fail or call in vain.
module "operations" {
  source = "../../modules/operations"

  name                = var.foundation.name
  location            = var.foundation.location
  resource_group_name = var.foundation.name
  tags                = var.foundation.tags

  services = {
    for name, service in module.service : replace(name, "_", "-") => {
      app_name          = service.name
      min_replicas      = service.replicas.min
      earlier_app_names = values(service.earlier_versions)
      autoscaled        = local.apps[name].autoscaling != null
    }
  }

  workspace_resource_id    = var.foundation.environment.workspace_resource_id
  action_group_resource_id = var.foundation.action_group_resource_id
  database                 = local.database
  further_databases        = local.further
  console                  = local.console
  runbook_base_url         = var.runbook_base_url
  tuning                   = var.alert_tuning
}
