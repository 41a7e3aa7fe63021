locals {
  migration_labels = merge(local.labels, { "app.kubernetes.io/component" = "migration" })

  default_migration_args = var.adopted == null ? ["migrate", "--service", var.service, "--worker-login", var.database.worker] : flatten([
    ["adopt", "--application", coalesce(var.adopted.application, var.service), "--yes"],
    var.adopted.create_database ? ["--create-database"] : [],
    [for schema in var.adopted.schemas : ["--schema", schema]],
    [for table in var.adopted.tables : ["--table", table]],
  ])

  migration_digest = try(split("@", var.migration.image)[1], "")

  # A Job that is skipped still runs, because the staging test reads the owner's login from it. Without --yes, adopt changes nothing.
  skipped_migration_args = var.adopted == null ? ["migrate", "--help"] : slice(local.default_migration_args, 0, 3)
  skips_migration        = contains(try(var.migration.skip_for, []), local.migration_digest)
  migration_args         = local.skips_migration ? local.skipped_migration_args : try(coalesce(var.migration.args), local.default_migration_args)

  migration_command = try([for word in var.migration.command : replace(word, "$", "$$")], var.migration.image == var.image ? local.command : null, null)
  migration_user    = try(coalesce(var.migration.run_as_user), local.run_as_user)

  # Two tries with the pauses between the pods, or one try that waits for its node.
  migration_deadline = var.migration == null ? null : max(
    2 * var.migration.timeout_seconds + (local.shows_failure ? 90 : 0),
    var.migration.timeout_seconds + coalesce(var.start_seconds, 0),
  )

  adoption_variables = var.adopted == null ? {} : { KESITA_COMMAND = "adopt", KESITA_IMAGE_DIGEST = local.migration_digest }

  installation_variables = merge(
    { KESITA_INSTALLATION = local.installation },
    { for name in var.previous_installation[*] : "KESITA_PREVIOUS_INSTALLATION" => name },
  )

  # Some settings are hashed only when they are in use, so that their defaults do not rename an existing Job.
  hashed_database = merge(var.database, {
    certificate_authority = one([for authority in local.authority : { for key, value in authority : key => value if key != "verify_host" || !authority.verify_host }])
  })
  hashed_migration = one([
    for migration in var.migration[*] : { for key, value in migration : key => value if !contains(["command", "run_as_user", "show_failure", "skip_for"], key) }
  ])
  hashed_if_set = [
    local.migration_command,
    local.skips_migration ? "skipped" : null,
    local.shows_failure ? local.attempt : null, # such a Job completes even if the migration fails, and must then run again
  ]

  # A Job runs once and cannot be changed, so whatever should run it again is part of its name. A new image of an adopted application
  # does, because its last release may have created tables that have no guard yet.
  migration_hash = substr(sha256(jsonencode(concat(
    [local.hashed_migration, local.hashed_database, local.default_migration_args, local.installation_variables, var.secrets_revision],
    [var.adopted == null ? null : var.image],
    [for value in local.hashed_if_set : value if value != null],
  ))), 0, 8)
}

# The only pod of this module that holds the owner's password. If it fails, the Deployment stays as it is, and the next apply runs the
# Job again. The finished Job is kept, because Terraform would otherwise recreate it at every apply.
resource "kubernetes_job_v1" "migration" {
  count = var.migration == null ? 0 : 1

  metadata {
    # The name of an indexed Job must leave room for the index.
    generate_name = "${local.shows_failure ? substr(var.name, 0, 36) : var.name}-migration-${local.migration_hash}-"
    namespace     = var.namespace
    labels        = local.migration_labels
  }

  spec {
    active_deadline_seconds = local.migration_deadline

    # A migration may be repeated. migration_verdict.tf explains the further pod, and the index.
    backoff_limit           = local.shows_failure ? local.migration_tries : local.migration_tries - 1
    backoff_limit_per_index = local.shows_failure ? local.migration_tries : null
    completion_mode         = local.shows_failure ? "Indexed" : null

    template {
      metadata {
        labels      = local.migration_labels
        annotations = merge(local.mesh_annotations, var.migration.pod_annotations)
      }

      spec {
        restart_policy                  = "Never"
        active_deadline_seconds         = var.migration.timeout_seconds
        service_account_name            = var.service_account_name
        automount_service_account_token = false
        enable_service_links            = false
        node_selector                   = var.scheduling.node_selector
        priority_class_name             = var.scheduling.priority_class_name

        security_context {
          run_as_non_root = true
          run_as_user     = local.migration_user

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
          command                    = local.migration_command
          args                       = local.migration_args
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
            for_each = merge(
              var.migration.environment_variables, local.authority_variables, local.installation_variables, local.adoption_variables,
              { DATABASE_URL = "postgres://${var.migration.owner}@${local.database}" },
            )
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
                  name     = env.value.name
                  key      = env.value.key
                  optional = env.key == "ADMIN_DATABASE_PASSWORD" # only a new or changed database or login needs it
                }
              }
            }
          }

          dynamic "env" {
            for_each = local.shows_failure ? ["KESITA_FAILED_MIGRATIONS"] : []
            content {
              name = env.value

              value_from {
                field_ref {
                  field_path = "metadata.annotations['${local.failure_count}']"
                }
              }
            }
          }

          volume_mount {
            name       = "kesita-tmp"
            mount_path = "/tmp"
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

        volume {
          name = "kesita-tmp"

          empty_dir {}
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
    create = "${local.migration_deadline + 60}s"
    update = "${local.migration_deadline + 60}s"
  }

  lifecycle {
    create_before_destroy = true # see earlier.tf

    # A platform's additions to the pod, such as GKE Autopilot's resources, must not run the Job again. Nor must Kubernetes before 1.29,
    # which drops the limit per index.
    ignore_changes = [metadata[0].annotations, spec[0].template, spec[0].backoff_limit_per_index]
  }
}
