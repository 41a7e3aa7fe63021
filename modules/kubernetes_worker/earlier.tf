locals {
  # A version's name need not be a valid label, so its pods are known by a hash. Their instance keeps them out of the Service.
  earlier_selectors = {
    for version in keys(var.earlier_versions) :
    version => merge(local.selector, { "app.kubernetes.io/instance" = "${var.name}-${substr(sha256(version), 0, 6)}" })
  }

  earlier = {
    for version, kept in var.earlier_versions : version => {
      instance = local.earlier_selectors[version]["app.kubernetes.io/instance"]
      selector = local.earlier_selectors[version]
      labels   = merge(local.labels, local.earlier_selectors[version], { "kesita/earlier-version-of" = var.name })
      replicas = kept.replicas

      run_as_user = kept.run_as_user == null ? local.run_as_user : kept.run_as_user

      containers = concat([merge(local.worker, {
        image   = kept.image
        command = kept.command == null ? local.command : [for word in kept.command : replace(word, "$", "$$")]
        args    = kept.args == null ? local.args : [for word in kept.args : replace(word, "$", "$$")]

        environment_variables = merge(
          var.environment_variables,
          kept.environment_variables,
          { for name, value in local.derived : name => value if name != "KESITA_MOVE_WORKFLOWS" },
          { KESITA_EARLIER_VERSION = "true" },
        )
      })], local.sidecars)
    }
  }
}

# The pod is that of main.tf, which explains it; a test keeps the two alike. They are separate resources because one must wait for the
# other.
resource "kubernetes_deployment_v1" "earlier" {
  for_each = local.earlier

  metadata {
    generate_name = "${each.value.instance}-"
    namespace     = var.namespace
    labels        = merge(each.value.labels, { "kesita/rollout" = substr(sha256(local.attempt), 0, 16) })
    annotations   = { "kesita/version" = each.key }
  }

  spec {
    replicas                  = each.value.replicas
    min_ready_seconds         = local.probes.readiness.interval
    progress_deadline_seconds = local.progress_deadline

    selector {
      match_labels = each.value.selector
    }

    strategy {
      type = "RollingUpdate"

      rolling_update {
        max_unavailable = 0
        max_surge       = "25%"
      }
    }

    template {
      metadata {
        labels      = each.value.labels
        annotations = local.pod_annotations
      }

      spec {
        service_account_name             = local.service_account
        automount_service_account_token  = false
        enable_service_links             = false
        share_process_namespace          = var.share_process_namespace
        termination_grace_period_seconds = local.pod_grace
        node_selector                    = var.scheduling.node_selector
        priority_class_name              = var.scheduling.priority_class_name

        security_context {
          run_as_non_root = true
          run_as_user     = each.value.run_as_user
          fs_group        = var.security_context.fs_group

          seccomp_profile {
            type = "RuntimeDefault"
          }
        }

        dynamic "topology_spread_constraint" {
          for_each = { "kubernetes.io/hostname" = var.scheduling.spread_nodes, "topology.kubernetes.io/zone" = var.scheduling.spread_zones }
          content {
            topology_key       = topology_spread_constraint.key
            when_unsatisfiable = topology_spread_constraint.value
            max_skew           = 1
            match_label_keys   = ["pod-template-hash"]
            node_taints_policy = "Honor"

            label_selector {
              match_labels = each.value.selector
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
          for_each = each.value.containers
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
                value = replace(env.value, "$", "$$")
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
    # This makes Terraform remove a version only after the replay check and the rollout have succeeded, so that a rollback to that
    # version leaves no gap either. It spreads to the Jobs, which is why all of them have generated names.
    create_before_destroy = true

    ignore_changes = [
      spec[0].template[0].metadata[0].annotations["kubectl.kubernetes.io/restartedAt"],
      spec[0].template[0].metadata[0].annotations["cattle.io/timestamp"],
      spec[0].template[0].metadata[0].annotations["openshift.openshift.io/restartedAt"],
      spec[0].template[0].metadata[0].annotations["reloader.stakater.com/last-reloaded-from"],
      metadata[0].annotations,
    ]

    postcondition {
      condition     = anytrue([for container in self.spec[0].template[0].spec[0].container : endswith(container.image, split("@", each.value.containers[0].image)[1])])
      error_message = "The Deployment ${self.metadata[0].name} does not run ${each.value.containers[0].image}. It was changed during the apply, for example by kubectl rollout undo. Apply the release that should run."
    }
  }

  depends_on = [kubernetes_job_v1.migration, terraform_data.migration_verdict, terraform_data.replay_verdict]
}
