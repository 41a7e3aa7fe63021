locals {
  container = replace(var.service, "_", "-")

  # A selector cannot change after creation, so it has only the labels that the module controls.
  selector = { "app.kubernetes.io/instance" = var.name, "app.kubernetes.io/component" = "worker" }
  labels   = merge(var.labels, local.selector, { "app.kubernetes.io/name" = var.service, "app.kubernetes.io/part-of" = "kesita" })

  sslmode      = alltrue(local.authority[*].verify_host) ? "verify-full" : "verify-ca"
  database     = "${var.database.host}:${var.database.port}/${var.database.name}?sslmode=${local.sslmode}"
  installation = coalesce(var.installation, "${var.namespace}/${var.name}")

  # The authority is a list of zero or one, for dynamic blocks.
  authority           = var.database.certificate_authority[*]
  authority_folder    = "/etc/kesita/database"
  authority_variables = { for authority in local.authority : "PGSSLROOTCERT" => "${local.authority_folder}/ca.crt" }
}

# What a worker serves. An adopted application has a server of its own.
locals {
  http_port    = try(var.adopted.port, local.port)
  metrics_path = try(var.adopted.metrics_path, "/metrics")
  health_paths = var.adopted == null ? local.runtime.health : var.adopted.health
  pause_path   = try(coalesce(var.adopted.health.pause), replace(local.health_paths.liveness, "/[^/]*$/", "pause"))
}

# The variables of a worker.
locals {
  # The library's options, each of which has an input. They are set only where they differ from its defaults.
  options = {
    KESITA_DRAIN_TIME      = var.drain_seconds == null ? null : "${var.drain_seconds}s"
    KESITA_EARLIER_VERSION = null
    KESITA_FAILURE_MINIMUM = tostring(var.failure_alert.minimum)
    KESITA_FAILURE_MINUTES = tostring(var.failure_alert.minutes)
    KESITA_FAILURE_PERCENT = tostring(var.failure_alert.percent)
    KESITA_INSTALLATION    = local.installation
    KESITA_MOVE_WORKFLOWS  = var.move_workflows ? "true" : null
    KESITA_REPLAY          = null
    KESITA_REPLAY_DOUBTFUL = var.accept_doubtful ? "accept" : length(var.accepted_doubts) > 0 ? join(",", var.accepted_doubts) : null
    KESITA_SHOW_ERRORS     = var.show_errors ? "true" : null
  }

  derived = merge(
    local.authority_variables,
    { for name, value in local.options : name => value if value != null },
    { (try(var.adopted.database_url_variable, "DATABASE_URL")) = "postgres://${var.database.worker}@${local.database}" },
    var.adopted == null ? { HTTP_ADDRESS = ":${local.port}", TIMING = "production" } : {},
  )
  reserved_variables = setunion(keys(local.derived), keys(local.options))
}

# The parts of a worker's pod.
locals {
  # Kubernetes would expand $(NAME).
  command = var.command == null ? null : [for word in var.command : replace(word, "$", "$$")]
  args    = var.args == null ? null : [for word in var.args : replace(word, "$", "$$")]

  run_as_user     = var.security_context.run_as_user
  service_account = coalesce(var.service_account_name, one(kubernetes_service_account_v1.this[*].metadata[0].name))

  worker = {
    name                  = local.container
    worker                = true
    image                 = var.image
    command               = local.command
    args                  = local.args
    environment_variables = merge(var.environment_variables, local.derived)
    secrets               = var.secrets
    resources             = var.resources
  }
  sidecars = [for name, sidecar in var.sidecars : merge(sidecar, { name = name, worker = false, command = null })]

  # The worker comes first, because kubectl logs and kubectl exec default to the first container.
  containers = concat([local.worker], local.sidecars)

  ephemeral_storage = { for size in var.ephemeral_storage[*] : "ephemeral-storage" => size }

  volumes       = merge(var.volumes, { kesita-tmp = { path = "/tmp", config_map = null, secret = null, claim = null, read_only = false } })
  empty_folders = [for name, volume in local.volumes : name if length(compact([volume.config_map, volume.secret, volume.claim])) == 0]
  mounts        = merge(local.volumes, { for authority in local.authority : "kesita-authority" => { path = local.authority_folder, read_only = true } })

  # As an ordinary container, a mesh's proxy keeps a Job from ending, and cuts off the database while a worker finishes its steps.
  mesh_annotations = {
    "sidecar.istio.io/nativeSidecar"                      = "true"
    "config.alpha.linkerd.io/proxy-enable-native-sidecar" = "true"
    "config.beta.linkerd.io/proxy-enable-native-sidecar"  = "true"
  }

  pod_annotations = merge(
    local.mesh_annotations,
    { "prometheus.io/scrape" = "true", "prometheus.io/port" = local.http_port, "prometheus.io/path" = local.metrics_path },
    { "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" = join(",", local.empty_folders) },
    var.pod_annotations,
    { "kesita/secrets-revision" = substr(sha256(var.secrets_revision), 0, 16) },
  )

  # Kubernetes would wait five minutes before it replaces a pod on a lost node. Once the lease is over, there is nothing to wait for.
  tolerations = concat(var.scheduling.tolerations, [
    for key in ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"] :
    { key = key, value = null, effect = "NoExecute", seconds = ceil(local.timing.lease) } if !contains(var.scheduling.tolerations[*].key, key)
  ])
}

# How long a stop and a rollout may take, in seconds.
locals {
  # The time in which the pause path answers, and the drain for which local.grace leaves room.
  stop_pause     = 5
  included_drain = 15
  longer_drain   = max(0, coalesce(var.drain_seconds, 0) - local.included_drain)
  pod_grace      = local.stop_pause + local.grace + local.longer_drain

  # By default a pod may use the whole of its startup probe, after five minutes for scheduling and pulling. In a full cluster, it
  # first waits until an old pod has finished its steps.
  start_seconds     = coalesce(var.start_seconds, local.probes.startup.interval * local.probes.startup.failures + 300)
  progress_deadline = local.start_seconds + local.longer_drain

  # Kubernetes begins its deadline anew with each pod, while Terraform's covers them all. The default start is long enough for that.
  further_pods        = max(local.replicas.max, values(var.earlier_versions)[*].replicas...) - 1
  further_pod_seconds = var.start_seconds == null ? local.longer_drain : local.progress_deadline + local.probes.readiness.interval
  rollout_timeout     = local.progress_deadline + 60 + local.further_pods * local.further_pod_seconds
}

# The connections of one worker, and of all workers of each kept version.
locals {
  # The settings of a service mean nothing to an adopted application. It has the SDK's pool, and pools of its own.
  adopted_journal     = try(coalesce(var.adopted.journal_connections), local.settings.JOURNAL_CONNECTIONS.default)
  adopted_connections = local.runtime.runtime_connections + local.adopted_journal + coalesce(var.extra_connections, 10)
  worker_connections  = var.adopted == null ? local.replica_connections : local.adopted_connections

  earlier_connections = [
    for kept in values(var.earlier_versions) : kept.replicas * sum(concat([local.worker_connections], [
      for name in ["BUSINESS_CONNECTIONS", "JOURNAL_CONNECTIONS"] :
      try(kept.environment_variables[name] - lookup(local.amounts, name, local.settings[name].default), 0) if var.adopted == null
    ]))
  ]
}
