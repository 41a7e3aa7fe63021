# What follows from the runtime, on every platform. `go generate ./test/deployment/terraform` writes runtime.json, and copies this
# file from modules/worker_service to modules/kubernetes_worker. Edit only the original.
locals {
  runtime = jsondecode(file("${path.module}/../shared/runtime.json"))
  timing  = local.runtime.timing_seconds
  port    = tonumber(trimprefix(local.runtime.settings.HTTP_ADDRESS.default, ":"))

  # The longest orderly stop, and half as much again.
  grace = ceil(1.5 * (local.timing.shutdown + local.timing.forced_exit))

  probes = {
    # A start waits for its database: thirty of the longest pauses.
    startup = { interval = local.timing.scan, failures = ceil(30 * local.timing.startup_cap / local.timing.scan) }
    # Slower than the watchdog, which ends a worker with a reason.
    liveness  = { interval = local.timing.probe, failures = ceil((local.timing.watchdog + local.timing.forced_exit) / local.timing.probe) + 1 }
    readiness = { interval = local.timing.scan, failures = 3 }
  }
}

# What inputs are checked against.
locals {
  name_pattern  = "^[a-zA-Z0-9_.-]+$"
  image_pattern = "^[a-z0-9][a-z0-9.-]*(:[0-9]+)?(/[a-z0-9]+([._-]+[a-z0-9]+)*)+@sha256:[0-9a-f]{64}$"

  settings         = local.runtime.settings
  secret_variables = setunion(["PGPASSWORD", "OTEL_EXPORTER_OTLP_HEADERS"], var.secret_variables)
  given            = concat(keys(var.environment_variables), keys(var.secrets))

  # The worker checks values of other kinds itself.
  integers  = { for name, value in var.environment_variables : name => value if try(local.settings[name].kind, "") == "integer" }
  durations = { for name, value in var.environment_variables : name => value if try(local.settings[name].kind, "") == "duration" }

  # A duration such as "1m30s" consists of parts, each of which is a number and a unit.
  duration_part    = "(?P<number>[0-9]+(?:[.][0-9]+)?)(?P<unit>ms|s|m|h)"
  seconds_per_unit = { ms = 0.001, s = 1, m = 60, h = 3600 }

  # Integers, and durations in seconds. A malformed value counts as -1, which is below every minimum.
  amounts = merge(
    { for name, value in local.integers : name => can(regex("^[0-9]+$", value)) ? tonumber(value) : -1 },
    {
      for name, value in local.durations : name => !can(regex("^(?:${local.duration_part})+$", value)) ? -1 : sum([
        for part in regexall(local.duration_part, value) : tonumber(part.number) * local.seconds_per_unit[part.unit]
      ])
    },
  )
  value_is_good = merge(
    {
      for name, amount in local.amounts : name => (
        amount >= local.settings[name].least && amount <= local.settings[name].most &&
        !(endswith(name, "_TIMEOUT") && amount >= local.timing.step_execute) # a call must end before its step does
      )
    },
    { for name, value in var.environment_variables : name => contains(["debug", "info", "warn", "error"], value) if name == "LOG_LEVEL" },
  )
}

# How many replicas run, and how many connections each opens.
locals {
  replicas = { min = var.replicas.min, max = coalesce(var.replicas.max, var.replicas.min) }

  replica_connections = sum(concat(
    [for name in ["BUSINESS_CONNECTIONS", "JOURNAL_CONNECTIONS"] : lookup(local.amounts, name, local.settings[name].default)],
    [local.runtime.runtime_connections, local.extra_connections],
  ))
  extra_connections = coalesce(var.extra_connections, 3 * length([for name in keys(var.secrets) : name if endswith(name, "_DATABASE_URL")]))
}
