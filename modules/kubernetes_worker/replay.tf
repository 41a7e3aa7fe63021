locals {
  replay_labels = merge(local.labels, { "app.kubernetes.io/component" = "replay-check" })

  # A service takes arguments, so that an image from before the check refuses them instead of becoming a worker.
  replay_args = var.adopted == null ? ["replay", "gate"] : local.args

  replay_variables = merge(local.worker.environment_variables, var.adopted == null ? {} : { KESITA_REPLAY = "gate" }, {
    KESITA_KEPT_VERSIONS  = join(",", keys(var.earlier_versions))
    KESITA_REPLAY_SUMMARY = "/dev/termination-log"
    KESITA_REPLAY_VERDICT = "summary"
  })

  replay_timeout = try(var.migration.timeout_seconds, 1800) + coalesce(var.start_seconds, 0)

  # The check runs again when one of these changes. The attempt does so after every apply that has failed.
  replay_hash = substr(sha256(jsonencode([
    var.image, local.replay_variables, var.secrets, var.secrets_revision, var.volumes, local.migration_hash, local.attempt,
    var.command, var.args, local.run_as_user, var.environment_from_config_maps, var.environment_from_secrets, var.service_account_name,
  ])), 0, 8)
}

# The new image, with the workers' variables, login and volumes. Terraform reads nothing after a Job has failed, so this one succeeds
# whenever it has a verdict, which it leaves as its termination message.
resource "kubernetes_job_v1" "replay_check" {
  count = var.replay_check ? 1 : 0

  metadata {
    generate_name = "${var.name}-replay-${local.replay_hash}-"
    namespace     = var.namespace
    labels        = local.replay_labels
  }

  spec {
    backoff_limit           = 1
    active_deadline_seconds = local.replay_timeout

    template {
      metadata {
        labels      = local.replay_labels
        annotations = merge(local.pod_annotations, { "prometheus.io/scrape" = "false" })
      }

      spec {
        restart_policy                  = "Never"
        service_account_name            = local.service_account
        automount_service_account_token = false
        enable_service_links            = false
        node_selector                   = var.scheduling.node_selector
        priority_class_name             = var.scheduling.priority_class_name

        security_context {
          run_as_non_root = true
          run_as_user     = local.run_as_user
          fs_group        = var.security_context.fs_group

          seccomp_profile {
            type = "RuntimeDefault"
          }
        }

        dynamic "toleration" {
          for_each = local.tolerations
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
          name                       = "check"
          image                      = var.image
          image_pull_policy          = "IfNotPresent"
          command                    = local.command
          args                       = local.replay_args
          termination_message_policy = "FallbackToLogsOnError"

          resources {
            requests = merge(local.ephemeral_storage, var.resources.requests)
            limits   = merge(local.ephemeral_storage, var.resources.limits)
          }

          security_context {
            run_as_non_root            = true
            allow_privilege_escalation = false
            read_only_root_filesystem  = true

            capabilities {
              drop = ["ALL"]
            }
          }

          dynamic "env_from" {
            for_each = var.environment_from_config_maps
            content {
              config_map_ref {
                name = env_from.value
              }
            }
          }

          dynamic "env_from" {
            for_each = var.environment_from_secrets
            content {
              secret_ref {
                name = env_from.value
              }
            }
          }

          dynamic "env" {
            for_each = local.replay_variables
            content {
              name  = env.key
              value = replace(env.value, "$", "$$")
            }
          }

          dynamic "env" {
            for_each = var.secrets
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
            for_each = local.mounts
            content {
              name       = volume_mount.key
              mount_path = volume_mount.value.path
              read_only  = volume_mount.value.read_only
            }
          }
        }

        dynamic "volume" {
          for_each = local.volumes
          content {
            name = volume.key

            dynamic "config_map" {
              for_each = volume.value.config_map[*]
              content {
                name = config_map.value
              }
            }

            dynamic "secret" {
              for_each = volume.value.secret[*]
              content {
                secret_name = secret.value
              }
            }

            dynamic "persistent_volume_claim" {
              for_each = volume.value.claim[*]
              content {
                claim_name = persistent_volume_claim.value
                read_only  = volume.value.read_only
              }
            }

            dynamic "empty_dir" {
              for_each = contains(local.empty_folders, volume.key) ? [true] : []
              content {}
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

  timeouts {
    create = "${local.replay_timeout + 60}s"
    update = "${local.replay_timeout + 60}s"
  }

  lifecycle {
    create_before_destroy = true # see earlier.tf

    # A platform's additions to the pod, such as GKE Autopilot's resources, must not run the Job again.
    ignore_changes = [metadata[0].annotations, spec[0].template]
  }

  depends_on = [kubernetes_job_v1.migration, terraform_data.migration_verdict]
}

data "kubernetes_resources" "replay_check" {
  count = var.replay_check ? 1 : 0

  api_version    = "v1"
  kind           = "Pod"
  namespace      = var.namespace
  label_selector = "job-name=${basename(kubernetes_job_v1.replay_check[0].id)}"
}

# The verdict is kept in the state, because the cluster may delete the finished pod at any time.
resource "terraform_data" "replay_verdict" {
  count = var.replay_check ? 1 : 0

  triggers_replace = kubernetes_job_v1.replay_check[0].id

  input = try([
    for status in flatten([for pod in data.kubernetes_resources.replay_check[0].objects : pod.status.containerStatuses if pod.status.phase == "Succeeded"]) :
    trimspace(status.state.terminated.message) if status.name == "check"
  ][0], "It left no verdict. If the worker is a subcommand, set args. Otherwise the image needs a release of Kesita that has the check.")

  lifecycle {
    ignore_changes = [input]

    postcondition {
      # With self.output in the condition, Terraform would print the list a second time.
      condition     = split("\n", lookup(self, "output", ""))[0] == "passed"
      error_message = <<-EOT
        The replay check refused this release of ${var.name}. Its workers have not changed.

          ${indent(2, trimprefix(self.output, "refused\n"))}

        Change the code, or keep the workflows' version in earlier_versions. If they fit, move_workflows moves them. For the whole report:

          kubectl -n ${var.namespace} logs job/${basename(self.triggers_replace)}
      EOT
    }
  }
}
