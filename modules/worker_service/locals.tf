locals {
  secret_pattern = "^https://[a-zA-Z0-9-]+\\.vault\\.[a-z0-9.]+/secrets/([0-9a-zA-Z-]+)/[0-9a-f]{32}$"

  # Inputs of their own set these variables, and other settings must agree with them.
  reserved_variables = [
    "KESITA_DRAIN_TIME", "KESITA_EARLIER_VERSION", "KESITA_INSTALLATION", "KESITA_KEPT_VERSIONS", "KESITA_MOVE_WORKFLOWS", "KESITA_REPLAY",
    "KESITA_REPLAY_DOUBTFUL", "KESITA_FAILURE_MINIMUM", "KESITA_FAILURE_MINUTES", "KESITA_FAILURE_PERCENT", "KESITA_SHOW_ERRORS",
  ]
}

# The runtime's grace period includes the default drain time. Container Apps allows a grace period of at most 600 s.
locals {
  default_drain_seconds = 15
  longest_drain_seconds = 600 - local.grace + local.default_drain_seconds
  grace_seconds         = local.grace + max(0, coalesce(var.drain_seconds, 0) - local.default_drain_seconds)
}

# What Azure is told. Maps are sorted by key, whatever order they were written in.
locals {
  registries = var.registries == null ? toset([split("/", var.image)[0]]) : var.registries
  database   = "${var.database.host}:5432/${var.database.name}?sslmode=verify-full"

  listen_port = var.adopted == null ? local.port : var.adopted.port
  health      = var.adopted == null ? local.runtime.health : var.adopted.health

  # PAYMENT_URL is the secret payment-url; a sidecar's begins with its name.
  worker_secrets = { for name, id in var.secrets : lower(replace(name, "_", "-")) => id }
  secrets = merge(
    local.worker_secrets,
    [for key, sidecar in var.sidecars : { for name, id in sidecar.secrets : lower(replace("${key}-${name}", "_", "-")) => id }]...
  )

  # Only the scale rule reads this secret; no container has it.
  scaling_secrets = var.autoscaling == null ? {} : { kesita-scaling-token = var.autoscaling.token }

  installation = var.installation == null ? {} : { KESITA_INSTALLATION = var.installation }

  # The variables that the module sets for all workers and for the replay check.
  derived = merge(
    {
      (var.adopted == null ? "DATABASE_URL" : var.adopted.database_url_variable) = "postgres://${var.database.worker}@${local.database}"

      AZURE_CLIENT_ID  = var.managed_identities.worker.client_id                                        # Azure gives a token only to a client that names its identity
      SECRETS_REVISION = substr(sha256(jsonencode(merge(local.secrets, local.scaling_secrets))), 0, 16) # a new secret alone would reach no running replica
    },
    local.installation,
    var.adopted == null ? { HTTP_ADDRESS = ":${local.port}", TIMING = "production" } : {},
    var.adopted == null ? {} : { KESITA_LOG_FORMAT = "json" }, # the alerts read JSON, whatever the application's own logger writes
    var.database.entra ? { DATABASE_IDENTITY = var.managed_identities.worker.client_id } : {},
    var.drain_seconds == null ? {} : { KESITA_DRAIN_TIME = "${var.drain_seconds}s" },
    { for name, value in var.failure_alert : "KESITA_FAILURE_${upper(name)}" => tostring(value) if value != null },
    var.show_errors ? { KESITA_SHOW_ERRORS = "true" } : {},
  )

  # Workers of earlier versions do not get these.
  moving = merge(
    var.move_workflows ? { KESITA_MOVE_WORKFLOWS = "true" } : {},
    length(var.accepted_doubts) > 0 ? { KESITA_REPLAY_DOUBTFUL = join(",", var.accepted_doubts) } : {},
    var.accept_doubtful ? { KESITA_REPLAY_DOUBTFUL = "accept" } : {},
  )

  variables = merge(var.environment_variables, local.derived, local.moving)
}

# The connections of one replica. An adopted application has the SDK's pool, and its own pools instead of the runtime's.
locals {
  worker_connections = var.adopted == null ? local.replica_connections : sum([
    try(coalesce(var.adopted.journal_connections), local.settings.JOURNAL_CONNECTIONS.default),
    local.runtime.runtime_connections,
    coalesce(var.extra_connections, local.settings.BUSINESS_CONNECTIONS.default),
  ])

  earlier_connections = {
    for version, earlier in var.earlier_versions : version => local.worker_connections + (var.adopted != null ? 0 : sum([
      for name in ["BUSINESS_CONNECTIONS", "JOURNAL_CONNECTIONS"] :
      try(earlier.environment_variables[name] - lookup(local.amounts, name, local.settings[name].default), 0)
    ]))
  }
}
