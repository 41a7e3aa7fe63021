variable "database" {
  description = "The service's database and its worker login. The connection uses `sslmode=verify-full`. If a private authority signed the server's certificate, `certificate_authority` names the ConfigMap or Secret that holds the authority's certificate in PEM. Its `verify_host = false` selects `sslmode=verify-ca`, for a certificate without a host name; the authority must then sign for this server alone."
  type = object({
    host                  = string
    port                  = optional(number, 5432)
    name                  = string
    worker                = string
    certificate_authority = optional(object({ config_map = optional(string), secret = optional(string), key = optional(string, "ca.crt"), verify_host = optional(bool, true) }))
  })
  nullable = false

  validation {
    condition     = alltrue([for part in ["host", "name", "worker"] : can(regex(local.name_pattern, var.database[part]))])
    error_message = "The database's host, name or login contains a port, a password or another part of a URL. Write only names there, and give the port separately."
  }

  validation {
    condition     = floor(var.database.port) == var.database.port && var.database.port >= 1 && var.database.port <= 65535
    error_message = "The database's port is not a port. Write a whole number from 1 to 65535."
  }

  validation {
    condition     = try(length(compact([var.database.certificate_authority.config_map, var.database.certificate_authority.secret])), 1) == 1
    error_message = "database.certificate_authority needs exactly one source. Write either config_map or secret."
  }
}

variable "image" {
  description = "The worker's image, by digest."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex(local.image_pattern, var.image))
    error_message = "A tag can change what runs without a plan. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }
}

variable "migration" {
  description = "The Job that must succeed before the Deployment changes, or null if you migrate elsewhere. PGPASSWORD in its `secrets` is the password of `owner`. `args` default to those of `kesita migrate`, or with `adopted` of `kesita adopt`; the service's own image takes `[\"migrate\"]`. `command` and `run_as_user` default to the workers', the first only for the same image. An image whose digest is in `skip_for` migrates nothing. With `show_failure`, by default the value of `replay_check`, the apply prints the end of a failed migration's log; Terraform then needs the right to list CustomResourceDefinitions."
  type = object({
    image                 = string
    owner                 = string
    secrets               = map(object({ name = string, key = string }))
    environment_variables = optional(map(string), {})
    args                  = optional(list(string))
    command               = optional(list(string))
    run_as_user           = optional(number)
    skip_for              = optional(set(string), [])
    show_failure          = optional(bool)
    timeout_seconds       = optional(number, 1800)
    pod_annotations       = optional(map(string), {})
    resources = optional(object({
      requests = optional(map(string), { cpu = "50m", memory = "64Mi" })
      limits   = optional(map(string), { memory = "512Mi" })
    }), {})
  })

  validation {
    condition     = var.migration == null || can(regex(local.image_pattern, var.migration.image))
    error_message = "migration.image is not named by its digest. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }

  validation {
    condition     = var.migration == null || try(regex(local.name_pattern, var.migration.owner) != var.database.worker || var.adopted != null, false)
    error_message = "Workers must not own the tables. Give the migration a login of its own as owner."
  }

  validation {
    condition     = var.migration == null || can(var.migration.secrets.PGPASSWORD)
    error_message = "The migration has no password. Write PGPASSWORD = { name = SECRET, key = KEY } into migration.secrets."
  }

  validation {
    condition     = length([for name in try(keys(var.migration.environment_variables), []) : name if endswith(name, "PASSWORD")]) == 0
    error_message = "A password among the migration's variables would be stored in the Job and in the state. Give it as one of the migration's secrets."
  }

  validation {
    condition     = try(floor(var.migration.timeout_seconds) == var.migration.timeout_seconds && var.migration.timeout_seconds >= 1, true)
    error_message = "The migration's timeout is not a number of seconds. Write a whole number from 1."
  }

  validation {
    condition     = alltrue([for digest in try(var.migration.skip_for, []) : can(regex("^sha256:[0-9a-f]{64}$", digest))])
    error_message = "An image for which the migration is skipped is not named by its digest. Write only sha256: and 64 digits 0-9a-f."
  }
}

variable "name" {
  description = "Name of the Deployment, and of the objects that belong to it. The names of the Jobs begin with NAME-migration and NAME-replay."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,42}[a-z0-9])?$", var.name))
    error_message = "Kubernetes would refuse this name, or that of the Job. Write at most 44 lower-case letters, digits and hyphens, beginning with a letter."
  }
}

variable "namespace" {
  description = "An existing namespace, which holds the Secrets and ConfigMaps that the other inputs name."
  type        = string
  nullable    = false
}

variable "secrets" {
  description = "Secret environment variables: for each, the name of a Secret and a key in it. Terraform never reads the values. PGPASSWORD is the worker's password."
  type        = map(object({ name = string, key = string }))
  nullable    = false

  validation {
    condition     = contains(keys(var.secrets), "PGPASSWORD")
    error_message = "The worker has no password. Write PGPASSWORD = { name = SECRET, key = KEY } into secrets."
  }
}

variable "service" {
  description = "The service's name, which is that of its schema, such as orders."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z]([a-z0-9_]{0,61}[a-z0-9])?$", var.service))
    error_message = "service cannot be used as a label and a container's name. Write the name of the schema: lower-case letters, digits and underscores."
  }
}

variable "accept_doubtful" {
  description = "Whether the replay check and `move_workflows` count a doubtful workflow as one that fits."
  type        = bool
  default     = false
  nullable    = false
}

variable "accepted_doubts" {
  description = "The kinds of doubt with which the replay check and `move_workflows` count a workflow as one that fits, such as `[\"field\"]`. `accept_doubtful` replaces this list with all kinds but `end`."
  type        = set(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(setsubtract(var.accepted_doubts, ["anonymous", "error", "field", "gap", "outside", "queue", "stalled", "unchecked", "end"])) == 0
    error_message = "The kinds of doubt are anonymous, error, field, gap, outside, queue, stalled, unchecked and end."
  }
}

variable "adopted" {
  description = "Set this for a DBOS application that has adopted Kesita. It has one login, so `database.worker` may also be `migration.owner`, and the migration runs `kesita adopt` for the AppName `application` (by default `service`). With `create_database` it first creates the login and the database, for which the migration needs `ADMIN_DATABASE_URL`. `schemas` and `tables` are accepted and not needed, because the fence covers every table. The application must listen on `port`, read its URL from `database_url_variable`, and serve `Runtime.Health` and the metrics at these paths. `health.pause` defaults to `pause` beside the liveness path. `journal_connections` only informs the output `connections`: if the application sets `dbos.Config.SystemDBPool`, write that pool's size plus 1 in place of the default, 20."
  type = object({
    application           = optional(string)
    create_database       = optional(bool, false)
    port                  = optional(number, 8080)
    database_url_variable = optional(string, "DATABASE_URL")
    journal_connections   = optional(number)
    metrics_path          = optional(string, "/metrics")
    health = optional(object({
      startup   = optional(string, "/health/startup")
      liveness  = optional(string, "/health/live")
      readiness = optional(string, "/health/ready")
      pause     = optional(string)
    }), {})
    schemas = optional(list(string), [])
    tables  = optional(list(string), [])
  })
  default = null

  validation {
    condition     = try(floor(var.adopted.port) == var.adopted.port && var.adopted.port >= 1 && var.adopted.port <= 65535, true)
    error_message = "The application's port is not a port. Write a whole number from 1 to 65535."
  }

  validation {
    condition     = try(alltrue([for path in compact(concat([var.adopted.metrics_path], values(var.adopted.health))) : startswith(path, "/")]), true)
    error_message = "A path of the health checks or the metrics does not begin with a slash. Write only the path, such as /health/ready."
  }

  validation {
    condition     = var.adopted == null || try(!can(regex("^(PGPASSWORD|PGSSLROOTCERT|KESITA_.*)$", regex("^[A-Za-z_][A-Za-z0-9_]*$", var.adopted.database_url_variable))), false)
    error_message = "database_url_variable cannot hold the URL. Write the name of the variable that the application reads it from, such as DBOS_SYSTEM_DATABASE_URL."
  }

  validation {
    condition     = try(var.adopted.journal_connections >= 2 && floor(var.adopted.journal_connections) == var.adopted.journal_connections, true)
    error_message = "journal_connections is below 2, or a fraction. Write the size of the SDK's pool plus 1."
  }
}

variable "args" {
  description = "The arguments with which the program becomes a worker, such as `[\"serve\"]`. The replay check of an adopted application gets them too. Default: the image's CMD, unless `command` is set."
  type        = list(string)
  default     = null
}

variable "autoscaling" {
  description = "Creates a ScaledObject, with which KEDA scales between the bounds of `replicas`. `url` is the console's route `/scaling/SERVICE`, and `token` the Secret and key of its token. A replica is removed once it has not been needed for `scale_down_after_seconds`."
  type = object({
    url                      = string
    token                    = object({ name = string, key = string })
    scale_down_after_seconds = optional(number, 300)
  })
  default = null

  validation {
    condition     = var.autoscaling == null || coalesce(var.replicas.max, 0) > var.replicas.min
    error_message = "autoscaling has no room to scale in. Write a maximum of replicas that is greater than the minimum."
  }

  validation {
    condition     = var.autoscaling == null || can(regex("^https?://[^/ ]+/[^ ]+$", var.autoscaling.url))
    error_message = "autoscaling.url is not an address. Write for example http://shop-console.shop.svc:8080/scaling/orders."
  }

  validation {
    condition     = var.autoscaling == null || try(tonumber(regex("^[0-9]+$", var.autoscaling.scale_down_after_seconds)) <= 3600, false)
    error_message = "Kubernetes would refuse this scale_down_after_seconds. Write a whole number from 0 to 3600."
  }
}

variable "command" {
  description = "What starts the program of `image`, without any subcommand, such as `[\"/app/orders\"]`. Default: the image's ENTRYPOINT."
  type        = list(string)
  default     = null
}

variable "drain_seconds" {
  description = "How long a stopping worker lets its running steps finish; 15 by default. The grace period and the time allowed for a rollout follow from it."
  type        = number
  default     = null

  validation {
    condition     = var.drain_seconds == null || try(tonumber(regex("^[0-9]+$", var.drain_seconds)) <= local.timing.step_execute, false)
    error_message = "drain_seconds is negative, a fraction, or longer than a step may run. Write a whole number from 0 to ${local.timing.step_execute}."
  }
}

variable "earlier_versions" {
  description = "Workers that are kept to finish the workflows of earlier application versions, by version. Each version gets a Deployment with its `image` and the current settings, over which its other members take precedence. An empty `command` or `args` stands for the image's own. These workers get no requests from the Service."
  type = map(object({
    image                 = string
    command               = optional(list(string))
    args                  = optional(list(string))
    run_as_user           = optional(number)
    replicas              = optional(number, 2)
    environment_variables = optional(map(string), {})
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for version in keys(var.earlier_versions) : can(regex("^[^, ]([^,]*[^, ])?$", version))])
    error_message = "A key of earlier_versions is empty, has a comma, or begins or ends with a space. Write one version as kesita versions lists it."
  }

  validation {
    condition     = alltrue([for kept in var.earlier_versions : can(regex(local.image_pattern, kept.image))])
    error_message = "The image of an earlier version is not named by its digest. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }

  validation {
    condition     = alltrue([for kept in var.earlier_versions : kept.replicas >= 2 && floor(kept.replicas) == kept.replicas])
    error_message = "An earlier version needs a second worker to take over from the first. Write a whole number from 2 as its replicas."
  }

  validation {
    condition = alltrue([
      for kept in var.earlier_versions :
      length(setintersection(keys(kept.environment_variables), setunion(local.secret_variables, keys(var.secrets), local.reserved_variables))) == 0
    ])
    error_message = "An earlier version sets a variable that is secret, or that the module sets. Leave it out: these workers get the current value."
  }
}

variable "environment_from_config_maps" {
  description = "ConfigMaps whose keys all become variables of the workers and the replay check. All other variables take precedence, and the plan checks and counts none of these."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "environment_from_secrets" {
  description = "Secrets whose keys all become variables, as with `environment_from_config_maps`, over which they take precedence."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "environment_variables" {
  description = "Variables that are not secret: the runtime's settings, `OTEL_` settings and your own. Values are passed literally, so Kubernetes does not expand `$(NAME)` in them."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setintersection(keys(var.environment_variables), local.secret_variables)) == 0
    error_message = "A secret would be stored in the Deployment and in the state. Write ${join(", ", local.secret_variables)} into secrets."
  }
}

variable "ephemeral_storage" {
  description = "The request and limit of local disk, such as `1Gi`, for each container whose `resources` name none. Kubernetes evicts a pod that writes more to `/tmp` and its empty folders."
  type        = string
  default     = null

  validation {
    condition     = var.ephemeral_storage == null || can(regex("^[1-9][0-9]*(Mi|Gi)$", var.ephemeral_storage))
    error_message = "ephemeral_storage is not a size. Write a whole number of Mi or Gi, such as 1Gi."
  }
}

variable "expose" {
  description = "Creates a ClusterIP Service for the worker's own routes. The port has no authentication, and also serves `/metrics`; see `network_policy`."
  type        = object({ port = optional(number, 80), annotations = optional(map(string), {}) })
  default     = null
}

variable "extra_connections" {
  description = "Connections that one replica opens besides those of the runtime, for the output `connections`. Default: 3 for each secret whose name ends in `_DATABASE_URL`, or 10 for the pools of an adopted application."
  type        = number
  default     = null

  validation {
    condition     = try(var.extra_connections >= 0 && floor(var.extra_connections) == var.extra_connections, true)
    error_message = "extra_connections is negative or a fraction. Write a whole number from 0."
  }
}

variable "failure_alert" {
  description = "The thresholds of the alert `workflows_failing`, which the console and `kesita doctor` follow too. It fires when at least `minimum` (5) workflows of one name are retrying or have failed in the last `minutes` (10), and make up at least `percent` (25) of those that are retrying or have ended in that time."
  type        = object({ percent = optional(number), minimum = optional(number), minutes = optional(number) })
  default     = {}
  nullable    = false

  validation {
    condition = alltrue([
      for name, bounds in { percent = [1, 100], minimum = [1, 10000], minutes = [5, 1440] } :
      var.failure_alert[name] == min(max(floor(var.failure_alert[name]), bounds[0]), bounds[1]) if var.failure_alert[name] != null
    ])
    error_message = "failure_alert has a fraction, or a number out of range. Write a percent from 1 to 100, a minimum from 1 to 10000, and minutes from 5 to 1440."
  }
}

variable "image_pull_secrets" {
  description = "Names of the Secrets with which the images are pulled."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "installation" {
  description = "The name by which the database knows this installation, and refuses the migration and the workers of any other. Default: `NAMESPACE/NAME`."
  type        = string
  default     = null

  validation {
    condition     = var.installation == null || can(regex("^[A-Za-z0-9._/-]{1,200}$", var.installation))
    error_message = "Kesita would refuse this name of an installation. Write 1 to 200 letters, digits, dots, underscores, slashes and hyphens."
  }
}

variable "labels" {
  description = "Further labels of all objects and pods. They cannot replace the module's own."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "move_workflows" {
  description = "Whether the workers move workflows that fit their code from versions that have no worker left."
  type        = bool
  default     = false
  nullable    = false
}

variable "network_policy" {
  description = "Creates NetworkPolicies that admit only the sources in `from` to the workers' port, and nobody to their other ports. A source is either a `cidr`, or the pods of a `namespace` that have all `pod_labels`. Without `namespace` it means the workers' own, and without `pod_labels` all of its pods. Outgoing connections are not restricted."
  type = object({
    from = list(object({ namespace = optional(string), pod_labels = optional(map(string), {}), cidr = optional(string) }))
  })
  default = null

  validation {
    condition = var.network_policy == null || try(alltrue([
      for source in var.network_policy.from : (source.cidr != null) != (source.namespace != null || length(source.pod_labels) > 0)
    ]), false)
    error_message = "A source of the network policy is empty, or mixes addresses with pods. Write either cidr, or one or both of namespace and pod_labels. To admit nobody, give an empty list."
  }

  validation {
    condition = try(alltrue([
      for source in var.network_policy.from :
      (source.cidr == null || can(cidrhost(source.cidr, 0))) && (source.namespace == null || can(regex("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$", source.namespace)))
    ]), true)
    error_message = "A source of the network policy has a malformed cidr or namespace. Write a range such as 10.0.0.0/16, or the name of one namespace."
  }
}

variable "pod_annotations" {
  description = "Further annotations of the pods of the workers and the replay check. They replace the module's annotations for Prometheus, the cluster autoscaler and service meshes."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "pod_monitor" {
  description = "Creates a PodMonitor for the Prometheus Operator, with the `labels` that your Prometheus selects. Without it, the pods still have the `prometheus.io` annotations."
  type        = object({ labels = optional(map(string), {}) })
  default     = null
}

variable "previous_installation" {
  description = "The installation from which the migration takes the database over, as after a restore. Set it for one apply."
  type        = string
  default     = null

  validation {
    condition     = var.previous_installation == null || can(regex("^[A-Za-z0-9._/-]{1,200}$", var.previous_installation))
    error_message = "previous_installation is not the name of an installation. Write the name that the refused migration has printed."
  }
}

variable "replay_check" {
  description = "Whether a Job replays all unfinished workflows against the new image, after the migration and before any worker changes. If the release would break or strand one, the apply fails and lists them. The Job has the time of `migration.timeout_seconds`, plus `start_seconds` if that is set. Terraform needs the right to list CustomResourceDefinitions to read its result."
  type        = bool
  default     = false
  nullable    = false
}

variable "replicas" {
  description = "The number of replicas. `min` must be at least 2, and `max` defaults to it. Without `autoscaling`, exactly `min` replicas run. The output `connections` counts `max`."
  type        = object({ min = optional(number, 2), max = optional(number) })
  default     = {}
  nullable    = false

  validation {
    condition     = var.replicas.min >= 2
    error_message = "The number in replicas or replicas.min is below 2: nobody would take over from a worker that dies, in staging as in production. Write 2 or more."
  }

  validation {
    condition     = try(var.replicas.max >= max(2, var.replicas.min), true)
    error_message = "The maximum of replicas is below 2 or below the minimum. Write at least the minimum, or leave it out."
  }

  validation {
    condition     = alltrue([for bound in values(var.replicas) : try(floor(bound) == bound, true)])
    error_message = "replicas has a fraction. Write whole numbers."
  }
}

variable "required_variables" {
  description = "The service's own variables without which it does not start. A plan that lacks one is refused."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "resources" {
  description = "Requests and limits of the worker's container. There is no CPU limit by default, because throttling delays the renewal of the lease."
  type = object({
    requests = optional(map(string), { cpu = "100m", memory = "256Mi" })
    limits   = optional(map(string), { memory = "1Gi" })
  })
  default  = {}
  nullable = false
}

variable "scheduling" {
  description = "Where the workers and the Jobs may run. `spread_nodes` and `spread_zones` say what happens to a worker that cannot be placed evenly: it waits (`DoNotSchedule`), or runs beside another one (`ScheduleAnyway`). `evict_unready` lets a drain evict workers that are not ready, even if none is; the plan then needs the cluster, and the right to list CustomResourceDefinitions."
  type = object({
    node_selector       = optional(map(string), {})
    tolerations         = optional(list(object({ key = string, value = optional(string), effect = optional(string), seconds = optional(number) })), [])
    priority_class_name = optional(string)
    spread_nodes        = optional(string, "DoNotSchedule")
    spread_zones        = optional(string, "ScheduleAnyway")
    evict_unready       = optional(bool, false)
  })
  default  = {}
  nullable = false

  validation {
    condition     = length(setsubtract([var.scheduling.spread_nodes, var.scheduling.spread_zones], ["DoNotSchedule", "ScheduleAnyway"])) == 0
    error_message = "spread_nodes or spread_zones is unknown. Write DoNotSchedule or ScheduleAnyway."
  }
}

variable "secret_variables" {
  description = "The service's own variables that are secret. A plan that has one in `environment_variables` is refused."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "secrets_revision" {
  description = "Any text. Pods read their Secrets only when they start, so change this after you change one: the migration runs again, and the pods are replaced."
  type        = string
  default     = ""
  nullable    = false
}

variable "security_context" {
  description = "`run_as_user` is for an image that has no numeric USER other than root. `fs_group` makes a claimed volume writable. The rest of the `restricted` profile cannot be changed."
  type        = object({ run_as_user = optional(number), fs_group = optional(number) })
  default     = {}
  nullable    = false

  validation {
    condition     = var.security_context.run_as_user != 0
    error_message = "The restricted profile does not allow root. Write another run_as_user, such as 65532."
  }
}

variable "service_account_annotations" {
  description = "Annotations of the workers' ServiceAccount, for example to give them a cloud identity. The migration does not use that account."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "service_account_name" {
  description = "An existing ServiceAccount, as which the workers and both Jobs run. By default the module creates one for the workers and the replay check."
  type        = string
  default     = null

  validation {
    condition     = var.service_account_name == null || length(var.service_account_annotations) == 0
    error_message = "The module does not change a ServiceAccount that exists. Leave out service_account_name or service_account_annotations."
  }
}

variable "share_process_namespace" {
  description = "Whether the containers of a worker's pod share their processes. The worker is then not process 1, so a test can kill or freeze it through `kubectl exec`. Meant for staging: a sidecar can then read the worker's secrets."
  type        = bool
  default     = false
  nullable    = false
}

variable "show_errors" {
  description = "Whether the console shows the text of the errors of failed and retrying workflows. That text may contain user data, which every viewer and the reader's login can then read."
  type        = bool
  default     = false
  nullable    = false
}

variable "sidecars" {
  description = "Further containers of each replica by name, such as an OpenTelemetry collector. They share the worker's network, identity, volumes and security profile."
  type = map(object({
    image                 = string
    args                  = optional(list(string))
    environment_variables = optional(map(string), {})
    secrets               = optional(map(object({ name = string, key = string })), {})
    resources = optional(object({
      requests = optional(map(string), { cpu = "50m", memory = "64Mi" })
      limits   = optional(map(string), { memory = "512Mi" })
    }), {})
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for sidecar in var.sidecars : can(regex(local.image_pattern, sidecar.image))])
    error_message = "A sidecar's image is not named by its digest. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }

  validation {
    condition     = !contains(keys(var.sidecars), local.container)
    error_message = "A sidecar has the name of the worker's container. Give it another name."
  }
}

variable "start_seconds" {
  description = "How long a new worker may take to be scheduled, pulled and ready, before the apply fails; 1200 by default. The time begins anew with each worker, and what `drain_seconds` has above 15 is added. It stops no pod: a slower one still starts, and the next apply then succeeds."
  type        = number
  default     = null

  validation {
    condition     = var.start_seconds == null || try(tonumber(regex("^[0-9]+$", var.start_seconds)) >= 30, false)
    error_message = "start_seconds is a fraction, or too short for a healthy pod. Write a whole number from 30."
  }
}

variable "timeouts" {
  description = "How long Terraform waits for the Deployment, such as `45m`. By default it waits until Kubernetes gives up on the rollout of one pod, and for each pod's `drain_seconds`. With `start_seconds`, it allows that time for every pod."
  type = object({
    create = optional(string)
    update = optional(string)
    delete = optional(string)
  })
  default  = {}
  nullable = false
}

variable "volumes" {
  description = "Volumes by name, mounted at `path` in every container of a worker. The source is a ConfigMap, a Secret or a PersistentVolumeClaim that all replicas can mount; without one, the volume is an empty folder. `/tmp` is always writable."
  type = map(object({
    path       = string
    config_map = optional(string)
    secret     = optional(string)
    claim      = optional(string)
    read_only  = optional(bool, false)
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for volume in var.volumes : length(compact([volume.config_map, volume.secret, volume.claim])) <= 1])
    error_message = "A volume has several sources. Write at most one of config_map, secret and claim."
  }

  validation {
    condition     = alltrue([for name, volume in var.volumes : !startswith(name, "kesita-") && !contains(["/tmp", local.authority_folder], volume.path)])
    error_message = "The module mounts /tmp and ${local.authority_folder} itself, from volumes whose names begin with kesita-. Write another name or path."
  }
}
