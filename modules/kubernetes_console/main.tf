locals {
  port = 8080

  selector = { "app.kubernetes.io/instance" = var.name, "app.kubernetes.io/component" = "console" }
  labels   = merge(var.labels, local.selector, { "app.kubernetes.io/name" = "console", "app.kubernetes.io/part-of" = "kesita" })

  # The authority is a list of zero or one, for dynamic blocks.
  authority        = var.certificate_authority[*]
  authority_folder = "/etc/kesita/database"
  sslmode          = alltrue(local.authority[*].verify_host) ? "verify-full" : "verify-ca"

  hosts = { for service in keys(var.services) : service => concat([var.database_host], lookup(var.further_database_hosts, service, [])) }

  # The logins of each service, by the part of their variables' names. An adopted application's one login serves for everything.
  roles = { for name, service in var.services : name => service.adopted ? tomap({ owner = "" }) : tomap({ reader = "", worker = "_WORKER", owner = "_OPERATOR" }) }

  databases = { for name, service in var.services : name => coalesce(service.database, name) }

  logins = merge([
    for name, service in var.services : {
      for role, infix in local.roles[name] : "${upper(name)}${infix}_DATABASE" => {
        user     = coalesce(service.logins[role], service.adopted ? local.databases[name] : "${local.databases[name]}_${role}")
        places   = [for host in local.hosts[name] : "${host}:${var.database_port}/${local.databases[name]}"]
        password = service[role]
      }
    }
  ]...)

  secrets = merge({ for name, login in local.logins : "${name}_PASSWORD" => login.password }, { CONSOLE_TOKEN = var.token_secret })

  variables = merge(
    { for name, login in local.logins : "${name}_URL" => join(" ", formatlist("postgres://%s@%s?sslmode=${local.sslmode}", login.user, login.places)) },
    { for name in var.installation[*] : "KESITA_INSTALLATION" => name },
    { for authority in local.authority : "PGSSLROOTCERT" => "${local.authority_folder}/ca.crt" },
    anytrue(values(var.services)[*].adopted) ? { KESITA_COMMAND = "console" } : {},
    { CONSOLE_NAME = trimsuffix(var.name, "-console"), KESITA_SERVICES = join(",", keys(var.services)) },
  )

  ephemeral_storage = { for size in var.ephemeral_storage[*] : "ephemeral-storage" => size }

  # On a lost node the console is replaced as soon as a worker is, after the length of a lease. Most alerts have no data without it.
  tolerations = concat(var.scheduling.tolerations, [
    for key in ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"] :
    { key = key, value = null, effect = "NoExecute", seconds = 75 } if !contains(var.scheduling.tolerations[*].key, key)
  ])
}

resource "kubernetes_deployment_v1" "this" {
  metadata {
    name      = var.name
    namespace = var.namespace
    labels    = merge(local.labels, { "kesita/rollout" = substr(sha256(local.attempt), 0, 16) })
  }

  spec {
    replicas                  = 1
    progress_deadline_seconds = var.start_seconds

    selector {
      match_labels = local.selector
    }

    template {
      metadata {
        labels = local.labels
        annotations = {
          "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" = "kesita-tmp"
          "kesita/secrets-revision"                                      = substr(sha256(var.secrets_revision), 0, 16)
        }
      }

      spec {
        service_account_name            = coalesce(var.service_account_name, "default") # with null, the provider would keep an earlier name
        automount_service_account_token = false
        enable_service_links            = false
        node_selector                   = var.scheduling.node_selector
        priority_class_name             = var.scheduling.priority_class_name

        security_context {
          run_as_non_root = true
          run_as_user     = var.run_as_user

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
          name                       = "console"
          image                      = var.image
          image_pull_policy          = "IfNotPresent"
          command                    = [for word in var.command : replace(word, "$", "$$")] # Kubernetes would expand $(NAME)
          args                       = ["console", "--address", ":${local.port}"]
          termination_message_policy = "FallbackToLogsOnError"

          port {
            name           = "http"
            container_port = local.port
          }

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

          volume_mount {
            name       = "kesita-tmp"
            mount_path = "/tmp"
          }

          # Requests keep arriving until every node has taken the pod out of the Service, so SIGTERM waits for this answer.
          lifecycle {
            pre_stop {
              http_get {
                path = "/health/pause"
                port = local.port
              }
            }
          }

          # Neither probe asks a database: an outage is when people need the console.
          liveness_probe {
            timeout_seconds = 5

            http_get {
              path = "/health/live"
              port = "http"
            }
          }

          readiness_probe {
            period_seconds  = 5
            timeout_seconds = 5

            http_get {
              path = "/health/live"
              port = "http"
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

        volume {
          name = "kesita-tmp"

          empty_dir {}
        }
      }
    }
  }

  dynamic "timeouts" {
    for_each = var.start_seconds[*]
    content {
      create = "${timeouts.value + 60}s"
      update = "${timeouts.value + 60}s"
    }
  }

  lifecycle {
    ignore_changes = [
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
  }
}
