resource "kubernetes_deployment_v1" "this" {
  metadata {
    name      = var.name
    namespace = var.namespace
    labels    = merge(local.labels, { "kesita/rollout" = local.rollout })
  }

  spec {
    replicas                  = local.planned_replicas
    min_ready_seconds         = local.probes.readiness.interval
    progress_deadline_seconds = local.progress_deadline

    selector {
      match_labels = local.selector
    }

    # An old pod stops only after its replacement is ready.
    strategy {
      type = "RollingUpdate"

      rolling_update {
        max_unavailable = 0
        max_surge       = "25%"
      }
    }

    template {
      metadata {
        labels      = local.labels
        annotations = local.pod_annotations
      }

      spec {
        service_account_name             = local.service_account
        automount_service_account_token  = false
        enable_service_links             = false # a Service named provider would set PROVIDER_PORT, which looks like a misspelt setting
        share_process_namespace          = var.share_process_namespace
        termination_grace_period_seconds = local.pod_grace
        node_selector                    = var.scheduling.node_selector
        priority_class_name              = var.scheduling.priority_class_name

        security_context {
          run_as_non_root = true
          run_as_user     = local.run_as_user
          fs_group        = var.security_context.fs_group

          seccomp_profile {
            type = "RuntimeDefault"
          }
        }

        # Each revision is spread by itself, or a rollout could end with all new pods on one node. Drained and lost nodes do not count.
        dynamic "topology_spread_constraint" {
          for_each = { "kubernetes.io/hostname" = var.scheduling.spread_nodes, "topology.kubernetes.io/zone" = var.scheduling.spread_zones }
          content {
            topology_key       = topology_spread_constraint.key
            when_unsatisfiable = topology_spread_constraint.value
            max_skew           = 1
            match_label_keys   = ["pod-template-hash"]
            node_taints_policy = "Honor"

            label_selector {
              match_labels = local.selector
            }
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

        dynamic "container" {
          for_each = local.containers
          content {
            name                       = container.value.name
            image                      = container.value.image
            image_pull_policy          = "IfNotPresent"
            command                    = container.value.command
            args                       = container.value.args
            termination_message_policy = "FallbackToLogsOnError"

            resources {
              requests = merge(local.ephemeral_storage, container.value.resources.requests)
              limits   = merge(local.ephemeral_storage, container.value.resources.limits)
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
              for_each = container.value.worker ? var.environment_from_config_maps : []
              content {
                config_map_ref {
                  name = env_from.value
                }
              }
            }

            dynamic "env_from" {
              for_each = container.value.worker ? var.environment_from_secrets : []
              content {
                secret_ref {
                  name = env_from.value
                }
              }
            }

            dynamic "env" {
              for_each = container.value.environment_variables
              content {
                name  = env.key
                value = replace(env.value, "$", "$$") # Kubernetes would expand $(NAME)
              }
            }

            dynamic "env" {
              for_each = container.value.secrets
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

            dynamic "port" {
              for_each = container.value.worker ? [local.http_port] : []
              content {
                name           = "http"
                container_port = port.value
              }
            }

            # Requests keep arriving until every node has taken the pod out of its Services, so SIGTERM waits for this answer.
            dynamic "lifecycle" {
              for_each = container.value.worker ? [local.pause_path] : []
              content {
                pre_stop {
                  http_get {
                    path = lifecycle.value
                    port = local.http_port
                  }
                }
              }
            }

            dynamic "startup_probe" {
              for_each = container.value.worker ? [local.probes.startup] : []
              content {
                period_seconds    = startup_probe.value.interval
                failure_threshold = startup_probe.value.failures
                timeout_seconds   = local.timing.connect

                http_get {
                  path = local.health_paths.startup
                  port = "http"
                }
              }
            }

            dynamic "liveness_probe" {
              for_each = container.value.worker ? [local.probes.liveness] : []
              content {
                period_seconds    = liveness_probe.value.interval
                failure_threshold = liveness_probe.value.failures
                timeout_seconds   = local.timing.connect

                http_get {
                  path = local.health_paths.liveness
                  port = "http"
                }
              }
            }

            dynamic "readiness_probe" {
              for_each = container.value.worker ? [local.probes.readiness] : []
              content {
                period_seconds    = readiness_probe.value.interval
                failure_threshold = readiness_probe.value.failures
                timeout_seconds   = local.timing.connect

                http_get {
                  path = local.health_paths.readiness
                  port = "http"
                }
              }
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

  wait_for_rollout = true

  timeouts {
    create = coalesce(var.timeouts.create, "${local.rollout_timeout}s")
    update = coalesce(var.timeouts.update, "${local.rollout_timeout}s")
    delete = var.timeouts.delete
  }

  lifecycle {
    ignore_changes = [
      # Without these, the apply after a restart by kubectl or another tool would replace all pods once more.
      spec[0].template[0].metadata[0].annotations["kubectl.kubernetes.io/restartedAt"],
      spec[0].template[0].metadata[0].annotations["cattle.io/timestamp"],
      spec[0].template[0].metadata[0].annotations["openshift.openshift.io/restartedAt"],
      spec[0].template[0].metadata[0].annotations["reloader.stakater.com/last-reloaded-from"],
      metadata[0].annotations,
    ]

    # The provider waits for any rollout to end, even one that undoes its own. Only the digest counts: a cluster may rewrite the registry.
    postcondition {
      condition     = anytrue([for container in self.spec[0].template[0].spec[0].container : endswith(container.image, split("@", var.image)[1])])
      error_message = "The Deployment ${self.metadata[0].name} does not run ${var.image}. It was changed during the apply, for example by kubectl rollout undo. Apply the release that should run."
    }

    precondition {
      condition     = length(setsubtract(local.given, local.reserved_variables)) == length(local.given)
      error_message = "A variable is set twice. Write it into either environment_variables or secrets, and leave ${join(", ", local.reserved_variables)} to the module."
    }

    precondition {
      condition     = length(setsubtract(var.required_variables, local.given)) == 0 || length(concat(var.environment_from_config_maps, var.environment_from_secrets)) > 0
      error_message = "${var.service} does not start without ${join(", ", setsubtract(var.required_variables, local.given))}. Write each into secrets or environment_variables."
    }

    precondition {
      condition     = var.adopted != null || alltrue(values(local.value_is_good))
      error_message = "The worker would refuse a value of environment_variables. Write ${join("; ", [for name, good in local.value_is_good : "for ${name} ${local.settings[name].accepts}" if !good])}."
    }

    precondition {
      condition = var.migration == null || var.adopted != null || try(
        !contains(flatten([for container in local.containers : values(container.secrets)]), var.migration.secrets.PGPASSWORD) &&
        !contains(concat(values(var.volumes)[*].secret, var.environment_from_secrets), var.migration.secrets.PGPASSWORD.name), true
      )
      error_message = "A worker's pod would hold the owner's password. Give the worker a key of its own, and do not mount the owner's Secret."
    }
  }

  depends_on = [
    kubernetes_job_v1.migration,
    terraform_data.migration_verdict,
    terraform_data.replay_verdict,

    # The workers of a kept version are ready before these stop running it. They and their budget are removed only afterwards.
    kubernetes_deployment_v1.earlier,
    kubernetes_pod_disruption_budget_v1.this,
    kubernetes_manifest.disruption_budget,
  ]
}
