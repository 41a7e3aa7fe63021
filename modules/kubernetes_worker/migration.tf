locals {
  migration_labels = merge(local.labels, { "app.kubernetes.io/component" = "migration" })

  default_migration_args = var.adopted == null ? ["migrate", "--service", var.service, "--worker-login", var.database.worker] : flatten([
    ["adopt", "--application", coalesce(var.adopted.application, var.service), "--yes"],
    var.adopted.create_database ? ["--create-database"] : [],
    [for schema in var.adopted.schemas : ["--schema", schema]],
    [for table in var.adopted.tables : ["--table", table]],
  ])

  installation_variables = merge(
    { KESITA_INSTALLATION = local.installation },
    { for name in var.previous_installation[*] : "KESITA_PREVIOUS_INSTALLATION" => name },
  )

  # verify_host is hashed only when it is false, so that the default does not rename an existing Job.
  hashed_database = merge(var.database, {
    certificate_authority = one([for authority in local.authority : { for key, value in authority : key => value if key != "verify_host" || !authority.verify_host }])
  })

  # A Job runs once and cannot be changed, so whatever should run it again is part of its name. A new image of an adopted application
  # does, because its last release may have created tables that have no guard yet.
  migration_hash = substr(sha256(jsonencode([
    var.migration, local.hashed_database, local.default_migration_args, local.installation_variables, var.secrets_revision,
    var.adopted == null ? null : var.image,
  ])), 0, 8)
}

# The only pod of this module that holds the owner's password. If it fails, the Deployment stays as it is, and the next apply runs the
# Job again. The finished Job is kept, because Terraform would otherwise recreate it at every apply.
resource "kubernetes_job_v1" "migration" {
  count = var.migration == null ? 0 : 1

  metadata {
    generate_name = "${var.name}-migration-${local.migration_hash}-"
    namespace     = var.namespace
    labels        = local.migration_labels
  }

  spec {
    backoff_limit           = 1 # a migration may be repeated
    active_deadline_seconds = 2 * var.migration.timeout_seconds

    template {
      metadata {
        labels      = local.migration_labels
        annotations = merge(local.mesh_annotations, var.migration.pod_annotations)
      }

      spec {
        restart_policy                  = "Never"
        active_deadline_seconds         = var.migration.timeout_seconds
        automount_service_account_token = false
        enable_service_links            = false
        node_selector                   = var.scheduling.node_selector
        priority_class_name             = var.scheduling.priority_class_name

        security_context {
          run_as_non_root = true
          run_as_user     = var.security_context.run_as_user

          seccomp_profile {
            type = "RuntimeDefault"
          }
        }

        dynamic "toleration" {
          for_each = var.scheduling.tolerations
          content {
            key                = toleration.value.key
            operator           = toleration.value.value == null ? "Exists" : "Equal"
            value              = toleration.value.value
            effect             = toleration.value.effect
            toleration_seconds = toleration.value.seconds
          }
        }

        dynamic "image_pull_secrets" {
          for_each = var.image_pull_secrets
          content {
            name = image_pull_secrets.value
          }
        }

        container {
          name                       = "migrate"
          image                      = var.migration.image
          image_pull_policy          = "IfNotPresent"
          args                       = coalesce(var.migration.args, local.default_migration_args)
          termination_message_policy = "FallbackToLogsOnError"

          resources {
            requests = merge(local.ephemeral_storage, var.migration.resources.requests)
            limits   = merge(local.ephemeral_storage, var.migration.resources.limits)
          }

          security_context {
            run_as_non_root            = true
            allow_privilege_escalation = false
            read_only_root_filesystem  = true

            capabilities {
              drop = ["ALL"]
            }
          }

          dynamic "env" {
            for_each = merge(var.migration.environment_variables, local.authority_variables, local.installation_variables, { DATABASE_URL = "postgres://${var.migration.owner}@${local.database}" })
            content {
              name  = env.key
              value = replace(env.value, "$", "$$")
            }
          }

          dynamic "env" {
            for_each = var.migration.secrets
            content {
              name = env.key

              value_from {
                secret_key_ref {
                  name = env.value.name
                  key  = env.value.key
                }
              }
            }
          }

          dynamic "volume_mount" {
            for_each = local.authority
            content {
              name       = "kesita-authority"
              mount_path = local.authority_folder
              read_only  = true
            }
          }
        }

        # Only the certificate is mounted: the same Secret may hold the authority's private key.
        dynamic "volume" {
          for_each = local.authority
          content {
            name = "kesita-authority"

            dynamic "config_map" {
              for_each = volume.value.config_map[*]
              content {
                name = config_map.value

                items {
                  key  = volume.value.key
                  path = "ca.crt"
                }
              }
            }

            dynamic "secret" {
              for_each = volume.value.secret[*]
              content {
                secret_name = secret.value

                items {
                  key  = volume.value.key
                  path = "ca.crt"
                }
              }
            }
          }
        }
      }
    }
  }

  wait_for_completion = true

  # Longer than the Job's deadline, so that a failure is reported by Kubernetes, with its reason.
  timeouts {
    create = "${2 * var.migration.timeout_seconds + 60}s"
    update = "${2 * var.migration.timeout_seconds + 60}s"
  }

  lifecycle {
    create_before_destroy = true # see earlier.tf

    # A platform's additions to the pod, such as GKE Autopilot's resources, must not run the Job again.
    ignore_changes = [metadata[0].annotations, spec[0].template]
  }
}
