locals {
  namespace = coalesce(one(data.kubernetes_namespace_v1.this[*].metadata[0].name), var.foundation.namespace.name)
  database  = var.foundation.database
  sslmode   = alltrue(local.database.certificate_authority[*].verify_host) ? "verify-full" : "verify-ca"

  # The data source is not used here, so that the name is known in every plan.
  installation = coalesce(var.foundation.installation, "${var.foundation.namespace.name}/${var.foundation.name}")

  images = { for name, image in var.release.images : name => "${var.foundation.registry.login_server}/${name}@${image.digest}" }

  # Names of images in the release, by service. As on Azure, `kesita` migrates where the release has it.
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

  # Where the Secrets are, unless the foundation names others.
  logins                 = ["owner", "worker", "api", "reader"]
  administrator_password = coalesce(local.database.administrator_password, { name = "${var.foundation.name}-database-administrator", key = "password" })
  console_name           = "${var.foundation.name}-console"
  console_token          = coalesce(var.foundation.console_token, { name = "${var.foundation.name}-console", key = "token" })
  passwords = {
    for name, service in var.foundation.services : name => merge(
      { for login in local.logins : login => { name = "${var.foundation.name}-${replace(name, "_", "-")}-database", key = login } },
      service.passwords,
    )
  }

  # An adopted application's one login stands for all four.
  database_names = { for name, service in var.foundation.services : name => coalesce(service.database, name) }
  login_names = {
    for name, service in var.services : name => {
      for role, login in var.foundation.services[name].logins : role => (
        service.adopted == null ? coalesce(login, "${local.database_names[name]}_${role}") : coalesce(var.foundation.services[name].logins.owner, local.database_names[name])
      )
    }
  }

  # The arguments of `migrate` name the logins that are not called after the service. Its own program needs no --service.
  login_flags = {
    for name, logins in local.login_names : name => {
      for role in ["worker", "api", "reader"] : role => logins[role] == "${name}_${role}" ? [] : ["--${role}-login", logins[role]]
    }
  }
  migrate_args = {
    for name, service in var.services : name => (
      service.migration.args == null && local.migration_image[name] == "kesita" ?
      concat(["migrate", "--service", name, "--worker-login", local.login_names[name].worker], local.login_flags[name].api, local.login_flags[name].reader) :
      concat(coalesce(service.migration.args, ["migrate"]), flatten(values(local.login_flags[name])))
    )
  }

  # With an administrator, the Job first creates the database and its logins, and sets their passwords. An adopted application must ask for that.
  administrators = { for name, service in var.services : name => [for login in local.database.administrator[*] : login if try(service.adopted.create_database, true)] }

  # Each database has a Deployment of its own: orders, orders-2, ...
  apps = merge([
    for name, service in var.services : {
      for i, host in concat([local.database.host], var.foundation.services[name].further_databases[*].host) :
      (i == 0 ? name : "${name}-${i + 1}") => merge(service, { service = name, host = host, site = var.foundation.services[name] })
    }
  ]...)
}

# A kubeconfig that points at another cluster stops the plan here.
data "kubernetes_namespace_v1" "this" {
  count = var.foundation.namespace.uid == null ? 0 : 1

  metadata {
    name = var.foundation.namespace.name
  }

  lifecycle {
    postcondition {
      condition     = self.metadata[0].uid == var.foundation.namespace.uid
      error_message = "This cluster has no namespace ${var.foundation.namespace.name} with the UID ${var.foundation.namespace.uid}. Check the kubeconfig and its context. If the namespace was created anew, write its UID into foundation.namespace."
    }
  }
}

module "service" {
  source   = "../../modules/kubernetes_worker"
  for_each = local.apps

  name               = replace("${var.foundation.name}-${each.key}", "_", "-")
  namespace          = local.namespace
  labels             = var.foundation.labels
  image_pull_secrets = var.foundation.registry.pull_secrets
  pod_monitor        = var.foundation.prometheus_operator
  scheduling         = var.foundation.scheduling
  secrets_revision   = var.foundation.secrets_revision
  ephemeral_storage  = var.foundation.ephemeral_storage

  share_process_namespace = var.foundation.share_process_namespace
  start_seconds           = var.start_seconds

  installation          = local.installation
  previous_installation = var.foundation.previous_installation

  service = each.value.service
  image   = local.images[local.worker_image[each.value.service]]
  command = local.worker_start[each.value.service].command
  args    = local.worker_start[each.value.service].args
  secrets = merge(each.value.site.secrets, { PGPASSWORD = local.passwords[each.value.service][each.value.adopted == null ? "worker" : "owner"] })

  database = {
    host                  = each.value.host
    port                  = local.database.port
    name                  = local.database_names[each.value.service]
    worker                = local.login_names[each.value.service].worker
    certificate_authority = local.database.certificate_authority
  }

  migration = {
    image           = local.images[local.migration_image[each.value.service]]
    owner           = local.login_names[each.value.service].owner
    command         = local.migration_start[each.value.service].command
    run_as_user     = local.migration_start[each.value.service].user
    skip_for        = each.value.migration.skip_for
    show_failure    = each.value.migration.show_failure
    timeout_seconds = each.value.migration.timeout_seconds
    pod_annotations = each.value.migration.pod_annotations
    resources       = each.value.migration.resources
    args            = each.value.adopted == null ? local.migrate_args[each.value.service] : each.value.migration.args

    environment_variables = merge(each.value.migration.environment_variables, {
      for administrator in local.administrators[each.value.service] :
      "ADMIN_DATABASE_URL" => "postgres://${urlencode(administrator)}@${each.value.host}:${local.database.port}/${local.database.administrator_database}?sslmode=${local.sslmode}"
    })

    secrets = merge(each.value.migration.secrets, { PGPASSWORD = local.passwords[each.value.service].owner }, length(local.administrators[each.value.service]) == 0 ? {} : merge(
      { ADMIN_DATABASE_PASSWORD = local.administrator_password },
      { for login in ["worker", "api", "reader"] : upper("${each.value.service}_${login}_PASSWORD") => local.passwords[each.value.service][login] if each.value.adopted == null },
    ))
  }

  # The installation's settings take precedence over the service's.
  environment_variables       = merge(each.value.environment_variables, each.value.site.environment_variables)
  replicas                    = each.value.site.replicas != null ? each.value.site.replicas : each.value.replicas
  resources                   = each.value.site.resources != null ? each.value.site.resources : each.value.resources
  volumes                     = merge(each.value.volumes, each.value.site.volumes)
  service_account_annotations = each.value.site.service_account_annotations
  service_account_name        = each.value.site.service_account_name
  network_policy              = each.value.site.network_policy

  environment_from_config_maps = each.value.site.environment_from_config_maps
  environment_from_secrets     = each.value.site.environment_from_secrets

  earlier_versions = {
    for version, kept in merge(each.value.earlier_versions, each.value.site.earlier_versions) :
    version => merge(kept, { image = "${var.foundation.registry.login_server}/${local.worker_image[each.value.service]}@${kept.digest}", run_as_user = kept.user })
  }

  # The console's output would make each wait for the other.
  autoscaling = each.value.autoscaling == null ? null : merge(each.value.autoscaling, {
    url   = "http://${local.console_name}.${local.namespace}.svc:8080/scaling/${each.key}"
    token = local.console_token
  })

  accept_doubtful    = each.value.accept_doubtful
  accepted_doubts    = each.value.accepted_doubts
  adopted            = each.value.adopted
  drain_seconds      = each.value.drain_seconds
  failure_alert      = each.value.failure_alert
  show_errors        = each.value.show_errors
  move_workflows     = each.value.move_workflows
  replay_check       = each.value.replay_check
  expose             = each.value.expose
  extra_connections  = each.value.extra_connections
  pod_annotations    = each.value.pod_annotations
  required_variables = each.value.required_variables
  secret_variables   = each.value.secret_variables
  security_context   = { run_as_user = local.worker_start[each.value.service].user, fs_group = try(each.value.security_context.fs_group, null) }
  sidecars           = each.value.sidecars
  timeouts           = each.value.timeouts
}

module "console" {
  source = "../../modules/kubernetes_console"
  count  = var.console.enabled ? 1 : 0

  name               = local.console_name
  namespace          = local.namespace
  labels             = var.foundation.labels
  image_pull_secrets = var.foundation.registry.pull_secrets
  pod_monitor        = var.foundation.prometheus_operator
  scheduling         = var.foundation.scheduling
  secrets_revision   = var.foundation.secrets_revision
  ephemeral_storage  = var.foundation.ephemeral_storage
  installation       = local.installation
  start_seconds      = var.start_seconds

  image                  = lookup(local.images, local.console_image, "") # var.release is refused without it, but tflint evaluates this first
  program                = coalesce(var.console.program, local.console_image)
  command                = local.console_start.command
  run_as_user            = local.console_start.user
  resources              = var.console.resources
  service_account_name   = var.console.service_account_name
  database_host          = local.database.host
  database_port          = local.database.port
  certificate_authority  = local.database.certificate_authority
  further_database_hosts = { for name, service in var.foundation.services : name => service.further_databases[*].host }
  token_secret           = local.console_token

  services = {
    for name, service in var.services :
    name => merge(local.passwords[name], { database = local.database_names[name], logins = local.login_names[name], adopted = service.adopted != null })
  }

  # A release that is refused, or whose workers do not start, leaves the console as it is.
  depends_on = [module.service]
}
