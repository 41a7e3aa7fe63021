module "foundation" {
  source = "../../modules/kubernetes_foundation"

  name             = var.name
  namespace        = coalesce(var.namespace, "${var.name}-${var.environment}")
  create_namespace = var.create_namespace
  labels           = var.labels

  administrator         = contains(keys(var.database_password_references), "administrator") ? null : local.administrator
  certificate_authority = var.database_ca
  verify_host           = var.database_verify_host

  services      = { (local.service) = { secrets = var.secrets, existing_logins = setsubtract(keys(var.existing_logins), keys(local.own_passwords)) } }
  secret_values = var.secret_values
  revisions     = var.revisions
}

module "workers" {
  source = "../kubernetes"

  release = { images = { (local.image.name) = local.released } }

  services = {
    (local.service) = {
      image            = local.image.name
      command          = var.command
      args             = var.args
      security_context = { run_as_user = var.run_as_user, fs_group = var.fs_group }
      adopted          = var.schema == null ? local.adopted : null
      replicas         = { min = var.replicas, max = var.max_replicas }
      autoscaling      = var.max_replicas == null ? null : { scale_down_after_seconds = var.scale_down_after_seconds }
      expose           = { port = var.service_port, annotations = var.service_annotations }

      migration = {
        args                  = var.migration_args
        environment_variables = var.migration_environment_variables
        secrets               = var.migration_secret_references
        timeout_seconds       = var.migration_timeout_seconds
        pod_annotations       = var.migration_pod_annotations
        resources             = var.migration_resources
        skip_for              = var.skip_migration_for
        show_failure          = true
      }

      accept_doubtful       = var.accept_doubtful
      accepted_doubts       = var.accepted_doubts
      drain_seconds         = var.drain_seconds
      earlier_versions      = var.earlier_versions
      environment_variables = var.environment_variables
      extra_connections     = var.extra_connections
      failure_alert         = var.failure_alert
      move_workflows        = var.move_workflows
      pod_annotations       = var.pod_annotations
      replay_check          = var.replay_check
      resources             = var.resources
      show_errors           = var.show_errors
      sidecars              = var.sidecars
      volumes               = var.volumes
    }
  }

  foundation = {
    name                = var.name
    namespace           = module.foundation.foundation.namespace
    registry            = { login_server = local.image.registry, pull_secrets = var.image_pull_secrets }
    secrets_revision    = "${module.foundation.foundation.secrets_revision}${var.secrets_revision}"
    console_token       = var.console_token_reference
    prometheus_operator = var.prometheus_operator_labels == null ? null : { labels = var.prometheus_operator_labels, lowest_severity = var.lowest_severity }

    database = {
      host                   = var.database_host
      port                   = var.database_port
      connections            = var.database_connections
      administrator          = local.administrator
      administrator_database = var.database_administrator_database
      administrator_password = lookup(var.database_password_references, "administrator", module.foundation.database.administrator_password)
      certificate_authority  = try(coalesce(local.own_authority), module.foundation.database.certificate_authority)
    }

    services = {
      (local.service) = {
        database       = coalesce(var.database_name, "${local.service}_${replace(var.environment, "-", "_")}")
        logins         = merge(var.database_logins, var.existing_logins)
        passwords      = merge(module.foundation.services[local.service].passwords, local.own_passwords)
        secrets        = merge(module.foundation.services[local.service].secrets, var.secret_references)
        network_policy = var.network_policy_from == null ? null : { from = var.network_policy_from }

        environment_from_config_maps = var.environment_from_config_maps
        environment_from_secrets     = var.environment_from_secrets
        service_account_annotations  = var.service_account_annotations
        service_account_name         = var.service_account_name
      }
    }

    scheduling = {
      node_selector       = local.node_selector
      tolerations         = local.tolerations
      priority_class_name = var.priority_class_name
      spread_nodes        = var.spread_nodes
      spread_zones        = var.spread_zones
      evict_unready       = var.evict_unready
    }

    console_url             = var.console_url
    ephemeral_storage       = var.ephemeral_storage
    installation            = var.installation
    labels                  = var.labels
    previous_installation   = var.previous_installation
    share_process_namespace = var.share_process_namespace
  }

  console = { image = local.image.name, program = local.program, resources = var.console_resources, service_account_name = var.service_account_name }

  alert_tuning      = var.alert_tuning
  other_connections = var.other_connections
  runbook_base_url  = var.runbook_base_url
  start_seconds     = var.start_seconds
}
