mock_provider "kubernetes" {}

run "the_defaults_keep_two_workers" {
  command = plan

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].replicas == "2"
    error_message = "two replicas"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].strategy[0].rolling_update[0].max_unavailable == "0"
    error_message = "a rollout stops no pod before its replacement is ready"
  }

  assert {
    condition     = kubernetes_pod_disruption_budget_v1.this["current"].spec[0].max_unavailable == "1"
    error_message = "a drain takes one pod at a time"
  }

  assert {
    condition     = kubernetes_pod_disruption_budget_v1.this["current"].spec[0].selector[0].match_labels["app.kubernetes.io/component"] == "worker"
    error_message = "the budget does not count the migration"
  }

  assert {
    condition     = { for spread in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].topology_spread_constraint : spread.topology_key => spread.when_unsatisfiable } == { "kubernetes.io/hostname" = "DoNotSchedule", "topology.kubernetes.io/zone" = "ScheduleAnyway" }
    error_message = "pods are spread over nodes, and over zones where there are any"
  }

  assert {
    condition     = alltrue([for c in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container : c.security_context[0].run_as_non_root && !c.security_context[0].allow_privilege_escalation && c.security_context[0].read_only_root_filesystem && contains(c.security_context[0].capabilities[0].drop, "ALL")]) && kubernetes_deployment_v1.this.spec[0].template[0].spec[0].security_context[0].seccomp_profile[0].type == "RuntimeDefault" && !kubernetes_deployment_v1.this.spec[0].template[0].spec[0].automount_service_account_token
    error_message = "the workers satisfy the restricted profile"
  }

  assert {
    condition     = alltrue([for c in kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container : c.security_context[0].run_as_non_root && !c.security_context[0].allow_privilege_escalation && c.security_context[0].read_only_root_filesystem && contains(c.security_context[0].capabilities[0].drop, "ALL")]) && kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].security_context[0].seccomp_profile[0].type == "RuntimeDefault" && !kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].automount_service_account_token
    error_message = "the migration satisfies the restricted profile"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "DATABASE_URL"]) == "postgres://orders_worker@postgres.example.com:5432/orders?sslmode=verify-full"
    error_message = "the URL has no password, and verifies the server"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : "${env.value_from[0].secret_key_ref[0].name}/${env.value_from[0].secret_key_ref[0].key}" if env.name == "PGPASSWORD"]) == "orders-database/worker"
    error_message = "the password is a reference"
  }

  assert {
    condition     = one([for env in kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container[0].env : "${env.value_from[0].secret_key_ref[0].name}/${env.value_from[0].secret_key_ref[0].key}" if env.name == "PGPASSWORD"]) == "orders-database/owner"
    error_message = "the migration has the password of the owner"
  }

  assert {
    condition     = kubernetes_job_v1.migration[0].wait_for_completion
    error_message = "the apply waits for the migration"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].metadata[0].annotations["prometheus.io/port"] == tostring(kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].port[0].container_port)
    error_message = "Prometheus finds the metrics"
  }

  assert {
    condition     = length(kubernetes_service_v1.this) + length(kubernetes_manifest.pod_monitor) == 0
    error_message = "no Service and no PodMonitor unless asked for"
  }

  assert {
    condition     = output.connections == 2 * 2 * (10 + 20 + 7) + 5
    error_message = "a rollout doubles the replicas"
  }
}

run "a_private_authority_reaches_the_workers_and_the_migration" {
  command = plan

  variables {
    database = { host = "db", name = "orders", worker = "orders_worker", port = 6432, certificate_authority = { secret = "authority", key = "root.pem" } }
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "PGSSLROOTCERT"]) == "/etc/kesita/database/ca.crt"
    error_message = "the workers are told"
  }

  assert {
    condition     = one([for env in kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "PGSSLROOTCERT"]) == "/etc/kesita/database/ca.crt"
    error_message = "the migration is told"
  }

  assert {
    condition     = alltrue([for pod in [kubernetes_deployment_v1.this.spec[0].template[0].spec[0], kubernetes_job_v1.migration[0].spec[0].template[0].spec[0]] : contains(pod.container[0].volume_mount[*].mount_path, "/etc/kesita/database")])
    error_message = "both mount it"
  }

  assert {
    condition     = one([for volume in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].volume : one(volume.secret[0].items).key if volume.name == "kesita-authority"]) == "root.pem"
    error_message = "only the certificate is mounted"
  }

  assert {
    condition     = strcontains(one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "DATABASE_URL"]), "@db:6432/")
    error_message = "the port is used"
  }

  assert {
    condition     = kubernetes_job_v1.migration[0].metadata[0].generate_name == "shop-orders-migration-8c315671-"
    error_message = "the Job has the name that released modules gave it, so an upgrade does not replace it"
  }
}

run "switching_verify_host_off_migrates_again" {
  command = plan

  variables {
    database = { host = "db", name = "orders", worker = "orders_worker", port = 6432, certificate_authority = { secret = "authority", key = "root.pem", verify_host = false } }
  }

  assert {
    condition     = kubernetes_job_v1.migration[0].metadata[0].generate_name != "shop-orders-migration-8c315671-"
    error_message = "the Job has another name"
  }
}

run "a_new_secrets_revision_migrates_again" {
  command = plan

  variables {
    secrets_revision = "2"
  }

  assert {
    condition     = kubernetes_job_v1.migration[0].metadata[0].generate_name != "shop-orders-migration-${substr(sha256(jsonencode([var.migration, var.database, local.default_migration_args, local.installation_variables, "", null])), 0, 8)}-"
    error_message = "the Job has another name"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].metadata[0].annotations["kesita/secrets-revision"] != substr(sha256(""), 0, 16)
    error_message = "the pods are replaced"
  }
}

run "optional_parts" {
  command = plan

  variables {
    migration             = null
    expose                = {}
    pod_monitor           = { labels = { release = "monitoring" } }
    labels                = { team = "shop", "app.kubernetes.io/component" = "other" }
    environment_variables = { PROMPT = "costs $(PRICE)" }
    sidecars              = { collector = { image = "example.com/kesita@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", args = ["--verbose"] } }
    volumes               = { cache = { path = "/cache" }, documents = { path = "/documents", claim = "documents", read_only = true } }
    scheduling            = { tolerations = [{ key = "node.kubernetes.io/unreachable", effect = "NoExecute", seconds = 600 }] }
  }

  assert {
    condition     = length(kubernetes_job_v1.migration) == 0
    error_message = "no Job without a migration"
  }

  assert {
    condition     = output.url == "http://shop-orders.shop.svc:80"
    error_message = "the Service has an address"
  }

  assert {
    condition     = kubernetes_manifest.pod_monitor[0].manifest.metadata.labels.release == "monitoring"
    error_message = "Prometheus can select the PodMonitor"
  }

  assert {
    condition     = kubernetes_manifest.pod_monitor[0].manifest.spec.podMetricsEndpoints[0].relabelings[0].replacement == "kesita-workers"
    error_message = "the alert rules find the job"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].metadata[0].labels["app.kubernetes.io/component"] == "worker"
    error_message = "a label cannot detach pods from their selector"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "PROMPT"]) == join("", ["costs $", "$(PRICE)"])
    error_message = "a dollar sign is escaped"
  }

  assert {
    condition     = join(" ", kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[*].name) == "orders collector"
    error_message = "the worker comes first"
  }

  assert {
    condition     = length(kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[1].liveness_probe) == 0
    error_message = "a sidecar is not probed as a worker"
  }

  assert {
    condition     = alltrue([for c in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container : c.security_context[0].run_as_non_root && !c.security_context[0].allow_privilege_escalation && c.security_context[0].read_only_root_filesystem && contains(c.security_context[0].capabilities[0].drop, "ALL")]) && kubernetes_deployment_v1.this.spec[0].template[0].spec[0].security_context[0].seccomp_profile[0].type == "RuntimeDefault" && !kubernetes_deployment_v1.this.spec[0].template[0].spec[0].automount_service_account_token
    error_message = "a sidecar is restricted too"
  }

  assert {
    condition     = one([for volume in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].volume : volume.persistent_volume_claim[0].claim_name if volume.name == "documents"]) == "documents"
    error_message = "the claim is mounted"
  }

  assert {
    condition     = one([for t in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].toleration : t.toleration_seconds if t.key == "node.kubernetes.io/unreachable"]) == "600"
    error_message = "the caller's toleration replaces the module's"
  }
}

run "the_defaults_suit_common_platforms" {
  command = plan

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].lifecycle[0].pre_stop[0].http_get[0].path == "/health/pause"
    error_message = "a pod leaves the Service before SIGTERM"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].metadata[0].annotations["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"] == "kesita-tmp"
    error_message = "/tmp does not keep a node from being removed"
  }

  assert {
    condition     = alltrue([for one in [kubernetes_deployment_v1.this, kubernetes_job_v1.migration[0]] : one.spec[0].template[0].metadata[0].annotations["sidecar.istio.io/nativeSidecar"] == "true"])
    error_message = "a mesh's proxy outlives a worker, and lets the Job end"
  }

  assert {
    condition     = !contains(keys(kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].resources[0].limits), "ephemeral-storage")
    error_message = "no limit of disk unless asked for"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_INSTALLATION"]) == "shop/shop-orders" && one([for env in kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_INSTALLATION"]) == "shop/shop-orders"
    error_message = "the installation is named after the namespace and the name"
  }
}

run "a_handover_is_the_migrations" {
  command = plan

  variables {
    installation          = "production"
    previous_installation = "staging"
    ephemeral_storage     = "1Gi"
  }

  assert {
    condition     = one([for env in kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_PREVIOUS_INSTALLATION"]) == "staging" && one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_PREVIOUS_INSTALLATION"]) == null
    error_message = "only the Job takes a database over"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_INSTALLATION"]) == "production"
    error_message = "the name can be given"
  }

  assert {
    condition     = alltrue([for pod in [kubernetes_deployment_v1.this.spec[0].template[0].spec[0], kubernetes_job_v1.migration[0].spec[0].template[0].spec[0]] : pod.container[0].resources[0].requests["ephemeral-storage"] == "1Gi" && pod.container[0].resources[0].limits["ephemeral-storage"] == "1Gi"])
    error_message = "Autopilot has no disk to add"
  }
}

run "a_long_drain_lengthens_the_stop_and_the_rollout" {
  command = plan

  variables {
    drain_seconds = 615
    replicas      = { min = 3 }
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_DRAIN_TIME"]) == "615s"
    error_message = "the worker is told"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].spec[0].termination_grace_period_seconds == 5 + 45 + 600
    error_message = "the grace period has the pause, and what exceeds the default drain"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].progress_deadline_seconds == 1200 + 600
    error_message = "a new pod may wait for the room of an old one"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.timeouts.update == "${1260 + 3 * 600}s"
    error_message = "each pod may do so"
  }
}

run "no_drain_keeps_the_time_for_a_stop" {
  command = plan

  variables {
    drain_seconds = 0
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_DRAIN_TIME"]) == "0s" && kubernetes_deployment_v1.this.spec[0].template[0].spec[0].termination_grace_period_seconds == 50
    error_message = "only the drain is switched off"
  }
}

run "an_earlier_version_keeps_its_workers" {
  command = plan

  variables {
    expose          = {}
    pod_monitor     = {}
    move_workflows  = true
    replay_check    = true
    accept_doubtful = true
    earlier_versions = {
      v1          = { image = "registry.example.com/orders@sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", environment_variables = { JOURNAL_CONNECTIONS = "5" } }
      "Build 7/8" = { image = "registry.example.com/orders@sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", replicas = 3 }
    }
  }

  assert {
    condition     = kubernetes_deployment_v1.earlier["v1"].spec[0].template[0].spec[0].container[0].image == var.earlier_versions.v1.image && one([for env in kubernetes_deployment_v1.earlier["v1"].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_EARLIER_VERSION"]) == "true"
    error_message = "they run the old image, and know that they are kept"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.earlier["v1"].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_MOVE_WORKFLOWS"]) == null && one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_MOVE_WORKFLOWS"]) == "true"
    error_message = "only the current workers move workflows"
  }

  assert {
    condition     = kubernetes_deployment_v1.earlier["v1"].spec[0].template[0].metadata[0].labels["app.kubernetes.io/instance"] != kubernetes_service_v1.this[0].spec[0].selector["app.kubernetes.io/instance"]
    error_message = "they get no requests"
  }

  assert {
    condition     = contains(kubernetes_manifest.pod_monitor[0].manifest.spec.selector.matchExpressions[0].values, kubernetes_deployment_v1.earlier["v1"].spec[0].template[0].metadata[0].labels["app.kubernetes.io/instance"])
    error_message = "they are scraped"
  }

  assert {
    condition     = kubernetes_pod_disruption_budget_v1.this["version v1"].spec[0].selector[0].match_labels == kubernetes_deployment_v1.earlier["v1"].spec[0].selector[0].match_labels
    error_message = "a drain leaves one of them"
  }

  assert {
    condition     = output.connections == 2 * (2 * 37 + 3 * 37 + 2 * 22) + 5
    error_message = "the budget counts them, with their own pools"
  }

  assert {
    condition     = join(" ", kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].args) == "replay gate" && kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].image == var.image
    error_message = "the new image checks"
  }

  assert {
    condition     = one([for env in kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_KEPT_VERSIONS"]) == "Build 7/8,v1" && one([for env in kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_MOVE_WORKFLOWS"]) == "true" && one([for env in kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_REPLAY_DOUBTFUL"]) == "accept"
    error_message = "the check knows what happens to old work"
  }

  assert {
    condition     = one([for env in kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "DATABASE_URL"]) == one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "DATABASE_URL"])
    error_message = "the check has the workers' login"
  }

  assert {
    condition     = kubernetes_job_v1.replay_check[0].spec[0].template[0].metadata[0].labels["app.kubernetes.io/component"] == "replay-check"
    error_message = "the check is not taken for a worker"
  }
}

run "an_adopted_application_has_one_login_and_its_own_server" {
  command = plan

  variables {
    replay_check          = true
    database              = { host = "db", name = "shop", worker = "shop" }
    secrets               = { PGPASSWORD = { name = "shop", key = "password" } }
    environment_variables = { LOG_LEVEL = "TRACE", TIMING = "ours" }
    migration             = { image = "example.com/kesita@sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", owner = "shop", secrets = { PGPASSWORD = { name = "shop", key = "password" } } }
    adopted = {
      application           = "Shop"
      port                  = 3000
      database_url_variable = "SHOP_DB"
      metrics_path          = "/stats"
      health                = { startup = "/z/startup", liveness = "/z/live", readiness = "/z/ready" }
      schemas               = ["billing"]
      tables                = ["audit.log"]
    }
  }

  assert {
    condition     = join(" ", kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container[0].args) == "adopt --application Shop --yes --schema billing --table audit.log"
    error_message = "adopt is the migration"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "SHOP_DB"]) == one([for env in kubernetes_job_v1.migration[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "DATABASE_URL"]) && one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "DATABASE_URL"]) == null
    error_message = "the URL is in its own variable"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].port[0].container_port == 3000 && kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].readiness_probe[0].http_get[0].path == "/z/ready"
    error_message = "it is probed where it answers"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].lifecycle[0].pre_stop[0].http_get[0].path == "/z/pause" && kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].lifecycle[0].pre_stop[0].http_get[0].port == "3000"
    error_message = "the pause is beside the probes"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].metadata[0].annotations["prometheus.io/path"] == "/stats"
    error_message = "Prometheus finds its metrics"
  }

  assert {
    condition     = one([for env in kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_REPLAY"]) == "gate" && kubernetes_job_v1.replay_check[0].spec[0].template[0].spec[0].container[0].args == null
    error_message = "the check needs no argument of the application"
  }

  assert {
    condition     = output.connections == 2 * 2 * (27 + 10) + 5
    error_message = "the budget counts a pool of its own"
  }
}

run "an_autoscaler_has_the_bounds_of_the_replicas" {
  command = plan

  variables {
    replicas    = { max = 6 }
    autoscaling = { url = "http://shop-console.shop.svc:8080/scaling/orders", token = { name = "console", key = "token" } }
  }

  assert {
    condition     = kubernetes_manifest.scaled_object[0].manifest.spec.minReplicaCount == 2 && kubernetes_manifest.scaled_object[0].manifest.spec.maxReplicaCount == 6
    error_message = "the minimum stays at two"
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].replicas == "2"
    error_message = "a new Deployment does not wait for KEDA to get its second worker"
  }

  assert {
    condition     = kubernetes_manifest.scaled_object[0].manifest.spec.triggers[0].authenticationRef.name == kubernetes_manifest.trigger_authentication[0].manifest.metadata.name
    error_message = "KEDA sends the token"
  }

  assert {
    condition     = output.connections == 2 * 6 * 37 + 5
    error_message = "the budget counts the maximum"
  }
}

run "a_drain_can_evict_workers_that_are_not_ready" {
  command = plan

  variables {
    scheduling = { evict_unready = true }
  }

  assert {
    condition     = kubernetes_manifest.disruption_budget["current"].manifest.spec.unhealthyPodEvictionPolicy == "AlwaysAllow"
    error_message = "the budget allows it"
  }

  assert {
    condition     = length(kubernetes_pod_disruption_budget_v1.this) == 0
    error_message = "Kubernetes evicts no pod that has two budgets"
  }
}

run "the_callers_own_endpoint_groups_are_applied" {
  command = plan

  variables {
    expose = { annotations = { "cloud.google.com/neg" = "exposed", other = "kept" } }
  }

  assert {
    condition     = kubernetes_annotations.endpoint_groups[0].annotations == tomap({ "cloud.google.com/neg" = "exposed" })
    error_message = "the Service would ignore a change of it"
  }
}

run "a_network_policy_admits_only_its_sources_to_the_workers_port" {
  command = plan

  variables {
    adopted          = { port = 3000 }
    earlier_versions = { v1 = { image = var.image } }
    network_policy   = { from = [{ namespace = "monitoring", pod_labels = { app = "prometheus" } }, { pod_labels = { app = "web" } }, { cidr = "10.0.0.0/16" }] }
  }

  assert {
    condition = [
      for rule in kubernetes_network_policy_v1.this["shop-orders"].spec[0].ingress : join(" ", concat(
        rule.ports[*].port, rule.from[0].ip_block[*].cidr,
        flatten([for selector in rule.from[0].namespace_selector : values(selector.match_labels)]),
        flatten([for selector in rule.from[0].pod_selector : values(selector.match_labels)]),
      ))
    ] == ["3000 monitoring prometheus", "3000 web", "3000 10.0.0.0/16"]
    error_message = "a namespace and its labels are one source"
  }

  assert {
    condition = alltrue([
      for name, deployment in { shop-orders = kubernetes_deployment_v1.this, shop-orders-earlier = kubernetes_deployment_v1.earlier["v1"] } : alltrue([
        for label, value in kubernetes_network_policy_v1.this[name].spec[0].pod_selector[0].match_labels : deployment.spec[0].template[0].metadata[0].labels[label] == value
      ])
    ])
    error_message = "current and kept workers are protected"
  }
}

run "a_network_policy_without_a_source_admits_nobody" {
  command = plan

  variables {
    network_policy = { from = [] }
  }

  assert {
    condition     = length(kubernetes_network_policy_v1.this["shop-orders"].spec[0].ingress) == 0 && join(",", kubernetes_network_policy_v1.this["shop-orders"].spec[0].policy_types) == "Ingress"
    error_message = "no rule, and outgoing connections stay open"
  }
}

run "refuses_a_url_as_the_host" {
  command = plan

  variables {
    database = { host = "db:5432", name = "orders", worker = "orders_worker" }
  }

  expect_failures = [var.database]
}

run "refuses_a_port_out_of_range" {
  command = plan

  variables {
    database = { host = "db", name = "orders", worker = "orders_worker", port = 70000 }
  }

  expect_failures = [var.database]
}

run "refuses_an_authority_without_a_source" {
  command = plan

  variables {
    database = { host = "db", name = "orders", worker = "orders_worker", certificate_authority = {} }
  }

  expect_failures = [var.database]
}

run "refuses_a_tag" {
  command = plan

  variables {
    image = "example.com/orders:v1"
  }

  expect_failures = [var.image]
}

run "refuses_a_migration_by_tag" {
  command = plan

  variables {
    migration = { image = "example.com/kesita:v1", owner = "owner", secrets = { PGPASSWORD = { name = "owner", key = "password" } } }
  }

  expect_failures = [var.migration]
}

run "refuses_a_worker_that_owns" {
  command = plan

  variables {
    migration = { image = "example.com/kesita@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", owner = "orders_worker", secrets = { PGPASSWORD = { name = "owner", key = "password" } } }
  }

  expect_failures = [var.migration]
}

run "refuses_a_migration_without_a_password" {
  command = plan

  variables {
    migration = { image = "example.com/kesita@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", owner = "owner", secrets = {} }
  }

  expect_failures = [var.migration]
}

run "refuses_a_password_in_the_job" {
  command = plan

  variables {
    migration = { image = "example.com/kesita@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", owner = "owner", secrets = { PGPASSWORD = { name = "owner", key = "password" } }, environment_variables = { ORDERS_API_PASSWORD = "x" } }
  }

  expect_failures = [var.migration]
}

run "refuses_a_migration_without_time" {
  command = plan

  variables {
    migration = { image = "example.com/kesita@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", owner = "owner", secrets = { PGPASSWORD = { name = "owner", key = "password" } }, timeout_seconds = 0 }
  }

  expect_failures = [var.migration]
}

run "refuses_a_long_name" {
  command = plan

  variables {
    name = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
  }

  expect_failures = [var.name]
}

run "refuses_a_worker_without_a_password" {
  command = plan

  variables {
    secrets = {}
  }

  expect_failures = [var.secrets]
}

run "refuses_a_service_in_capitals" {
  command = plan

  variables {
    service = "Orders"
  }

  expect_failures = [var.service]
}

run "refuses_a_secret_in_plain_sight" {
  command = plan

  variables {
    secret_variables      = ["MAIL_URL"]
    environment_variables = { MAIL_URL = "x" }
  }

  expect_failures = [var.environment_variables]
}

run "refuses_negative_connections" {
  command = plan

  variables {
    extra_connections = -1
  }

  expect_failures = [var.extra_connections]
}

run "refuses_one_replica" {
  command = plan

  variables {
    replicas = { min = 1 }
  }

  expect_failures = [var.replicas]
}

run "refuses_a_maximum_below_the_minimum" {
  command = plan

  variables {
    replicas = { min = 3, max = 2 }
  }

  expect_failures = [var.replicas]
}

run "refuses_half_a_replica" {
  command = plan

  variables {
    replicas = { min = 2.5 }
  }

  expect_failures = [var.replicas]
}

run "refuses_an_unknown_way_to_spread" {
  command = plan

  variables {
    scheduling = { spread_zones = "always" }
  }

  expect_failures = [var.scheduling]
}

run "refuses_root" {
  command = plan

  variables {
    security_context = { run_as_user = 0 }
  }

  expect_failures = [var.security_context]
}

run "refuses_a_sidecar_by_tag" {
  command = plan

  variables {
    sidecars = { agent = { image = "example.com/agent:v1" } }
  }

  expect_failures = [var.sidecars]
}

run "refuses_a_sidecar_named_as_the_worker" {
  command = plan

  variables {
    sidecars = { orders = { image = "example.com/kesita@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" } }
  }

  expect_failures = [var.sidecars]
}

run "refuses_a_volume_with_two_sources" {
  command = plan

  variables {
    volumes = { a = { path = "/a", secret = "a", claim = "a" } }
  }

  expect_failures = [var.volumes]
}

run "refuses_a_volume_over_tmp" {
  command = plan

  variables {
    volumes = { a = { path = "/tmp" } }
  }

  expect_failures = [var.volumes]
}

run "refuses_another_timing" {
  command = plan

  variables {
    environment_variables = { TIMING = "demo" }
  }

  expect_failures = [kubernetes_deployment_v1.this]
}

run "refuses_a_missing_variable" {
  command = plan

  variables {
    required_variables = ["MAIL_URL"]
  }

  expect_failures = [kubernetes_deployment_v1.this]
}

run "refuses_a_value_that_the_worker_would_refuse" {
  command = plan

  variables {
    environment_variables = { QUEUE_CONCURRENCY = "0" }
  }

  expect_failures = [kubernetes_deployment_v1.this]
}

run "refuses_the_owners_password_in_a_worker" {
  command = plan

  variables {
    secrets = { PGPASSWORD = { name = "orders-database", key = "owner" } }
  }

  expect_failures = [kubernetes_deployment_v1.this]
}

run "refuses_the_owners_secret_as_a_volume" {
  command = plan

  variables {
    volumes = { a = { path = "/a", secret = "orders-database" } }
  }

  expect_failures = [kubernetes_deployment_v1.this]
}

run "refuses_an_adopted_port_out_of_range" {
  command = plan

  variables {
    adopted = { port = 0 }
  }

  expect_failures = [var.adopted]
}

run "refuses_a_path_without_a_slash" {
  command = plan

  variables {
    adopted = { health = { liveness = "live" } }
  }

  expect_failures = [var.adopted]
}

run "refuses_the_password_as_the_variable_of_the_url" {
  command = plan

  variables {
    adopted = { database_url_variable = "PGPASSWORD" }
  }

  expect_failures = [var.adopted]
}

run "refuses_autoscaling_without_a_maximum" {
  command = plan

  variables {
    autoscaling = { url = "http://shop-console.shop.svc:8080/scaling/orders", token = { name = "console", key = "token" } }
  }

  expect_failures = [var.autoscaling]
}

run "refuses_autoscaling_without_an_address" {
  command = plan

  variables {
    replicas    = { max = 4 }
    autoscaling = { url = "console", token = { name = "console", key = "token" } }
  }

  expect_failures = [var.autoscaling]
}

run "refuses_scaling_down_after_a_day" {
  command = plan

  variables {
    replicas    = { max = 4 }
    autoscaling = { url = "http://shop-console.shop.svc:8080/scaling/orders", token = { name = "console", key = "token" }, scale_down_after_seconds = 86400 }
  }

  expect_failures = [var.autoscaling]
}

run "refuses_a_drain_longer_than_a_step" {
  command = plan

  variables {
    drain_seconds = 1801
  }

  expect_failures = [var.drain_seconds]
}

run "refuses_a_drain_that_the_grace_period_would_not_follow" {
  command = plan

  variables {
    environment_variables = { KESITA_DRAIN_TIME = "10m" }
  }

  expect_failures = [kubernetes_deployment_v1.this]
}

run "refuses_two_versions_in_one_key" {
  command = plan

  variables {
    earlier_versions = { "v1,v2" = { image = "registry.example.com/orders@sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb" } }
  }

  expect_failures = [var.earlier_versions]
}

run "refuses_an_earlier_version_by_tag" {
  command = plan

  variables {
    earlier_versions = { v1 = { image = "example.com/orders:v1" } }
  }

  expect_failures = [var.earlier_versions]
}

run "refuses_one_worker_of_an_earlier_version" {
  command = plan

  variables {
    earlier_versions = { v1 = { image = "registry.example.com/orders@sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", replicas = 1 } }
  }

  expect_failures = [var.earlier_versions]
}

run "refuses_a_secret_of_an_earlier_version_in_plain_sight" {
  command = plan

  variables {
    earlier_versions = { v1 = { image = "registry.example.com/orders@sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb", environment_variables = { PAYMENT_URL = "x" } } }
  }

  expect_failures = [var.earlier_versions]
}

run "refuses_disk_without_a_unit" {
  command = plan

  variables {
    ephemeral_storage = "1"
  }

  expect_failures = [var.ephemeral_storage]
}

run "refuses_an_installation_with_a_space" {
  command = plan

  variables {
    installation = "my shop"
  }

  expect_failures = [var.installation]
}

run "refuses_an_empty_previous_installation" {
  command = plan

  variables {
    previous_installation = ""
  }

  expect_failures = [var.previous_installation]
}

run "refuses_an_empty_source" {
  command = plan

  variables {
    network_policy = { from = [{}] }
  }

  expect_failures = [var.network_policy]
}

run "refuses_an_address_without_a_prefix" {
  command = plan

  variables {
    network_policy = { from = [{ cidr = "10.0.0.1" }] }
  }

  expect_failures = [var.network_policy]
}

run "single_kinds_of_doubt_are_accepted" {
  command = plan

  variables {
    accepted_doubts = ["stalled", "field"]
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_REPLAY_DOUBTFUL"]) == "field,stalled"
    error_message = "the worker gets the list"
  }
}

run "an_unknown_kind_of_doubt_is_refused" {
  command = plan

  variables {
    accepted_doubts = ["fields"]
  }

  expect_failures = [var.accepted_doubts]
}

run "refuses_a_journal_without_connections" {
  command = plan

  variables {
    adopted = { journal_connections = 0 }
  }

  expect_failures = [var.adopted]
}

run "start_seconds_bound_the_wait_for_a_pod" {
  command = plan

  variables {
    start_seconds = 120
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].progress_deadline_seconds == 120
    error_message = "Kubernetes gives up after that time"
  }
}

run "refuses_a_start_that_no_pod_can_meet" {
  command = plan

  variables {
    start_seconds = 5
  }

  expect_failures = [var.start_seconds]
}

run "a_short_start_leaves_time_for_every_replica_and_its_drain" {
  command = plan

  variables {
    start_seconds = 120
    drain_seconds = 615
    replicas      = { min = 10 }
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].progress_deadline_seconds == 720
    error_message = "a pod may have to wait for the room of an old one"
  }

  assert {
    condition     = tonumber(trimsuffix(kubernetes_deployment_v1.this.timeouts.update, "s")) > 10 * 720
    error_message = "Terraform waits for all of them"
  }
}

run "staging_can_share_the_processes" {
  command = plan

  variables {
    share_process_namespace = true
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].template[0].spec[0].share_process_namespace
    error_message = "the worker is not process 1"
  }
}

run "the_workers_get_the_settings_for_failures" {
  command = plan

  variables {
    failure_alert = { percent = 50, minutes = 60 }
    show_errors   = true
  }

  assert {
    condition = toset([
      for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env :
      "${env.name}=${env.value}" if can(regex("^KESITA_(FAILURE|SHOW)_", env.name))
    ]) == toset(["KESITA_FAILURE_PERCENT=50", "KESITA_FAILURE_MINUTES=60", "KESITA_SHOW_ERRORS=true"])
    error_message = "each setting that is given becomes a variable"
  }
}

run "refuses_a_share_of_failures_that_is_written_as_a_fraction" {
  command = plan

  variables {
    failure_alert = { percent = 0.25 }
  }

  expect_failures = [var.failure_alert]
}

run "a_skipped_migration_is_named_by_its_digest" {
  command = plan

  variables {
    migration = merge(var.migration, { skip_for = ["v1"] })
  }

  expect_failures = [var.migration]
}

run "an_existing_account_is_not_annotated" {
  command = plan

  variables {
    service_account_name        = "team"
    service_account_annotations = { role = "orders" }
  }

  expect_failures = [var.service_account_name]
}
