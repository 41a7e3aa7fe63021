variable "container_app_environment_resource_id" {
  description = "The Container Apps environment."
  type        = string
  nullable    = false
}

variable "database" {
  description = "The service's database and its worker login. With `entra` the worker signs in with a token of its identity, else with PGPASSWORD of `secrets`."
  type        = object({ host = string, name = string, worker = string, entra = optional(bool, false) })
  nullable    = false

  validation {
    condition     = alltrue([for part in ["host", "name", "worker"] : can(regex(local.name_pattern, var.database[part]))])
    error_message = "database has a port, a password or another part of a URL. Write the names alone: the module adds port 5432 and sslmode=verify-full."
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

variable "location" {
  description = "Azure region, such as swedencentral."
  type        = string
  nullable    = false
}

variable "managed_identities" {
  description = "User-assigned identities that may already pull the images and read their own secrets."
  type = object({
    worker    = object({ resource_id = string, client_id = string })
    migration = optional(object({ resource_id = string }))
  })
  nullable = false

  validation {
    condition     = lower(var.managed_identities.worker.resource_id) != try(lower(var.managed_identities.migration.resource_id), "")
    error_message = "With the migration's identity a worker could read the owner's password. Give each its own."
  }
}

variable "migration" {
  description = "The job that migrates the database before the app changes; null if you migrate elsewhere. PGPASSWORD of its `secrets` is the password of `owner`. `args` default to those of `kesita migrate`, or of `kesita adopt` with `adopted`; the service's own image takes `[\"migrate\"]`. For the workers' image, `command` defaults to theirs. An image whose digest is in `skip_for` migrates nothing."
  type = object({
    image                 = string
    owner                 = string
    secrets               = map(string)
    environment_variables = optional(map(string), {})
    args                  = optional(list(string))
    command               = optional(list(string))
    skip_for              = optional(set(string), [])
    timeout_seconds       = optional(number, 1800)
  })

  validation {
    condition     = alltrue([for digest in try(var.migration.skip_for, []) : can(regex("^sha256:[0-9a-f]{64}$", digest))])
    error_message = "An image in migration.skip_for is not named by its digest. Write only sha256: and 64 digits 0-9a-f."
  }

  validation {
    condition     = var.migration == null || can(regex(local.image_pattern, var.migration.image))
    error_message = "migration.image is not named by its digest. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }

  validation {
    condition     = var.migration == null || try((regex(local.name_pattern, var.migration.owner) != var.database.worker || var.adopted != null) && var.managed_identities.migration != null, false)
    error_message = "Workers own nothing, unless the application is adopted. Give the migration a login of its own as owner, and managed_identities.migration."
  }

  validation {
    condition     = var.migration == null || can([var.migration.secrets.PGPASSWORD, [for id in var.migration.secrets : regex(local.secret_pattern, id)]])
    error_message = "migration.secrets needs PGPASSWORD, and versioned secret IDs only. Write https://VAULT.vault.azure.net/secrets/NAME/VERSION, with the 32 digits of the version."
  }
}

variable "name" {
  description = "Name of the app. The migration is NAME-job, and the replay check NAME-chk."
  type        = string
  nullable    = false

  validation {
    condition     = length(var.name) <= 28
    error_message = "name leaves no room for that of the job. Write at most 28 characters."
  }
}

variable "resource_group_name" {
  description = "Name of an existing resource group."
  type        = string
  nullable    = false
}

variable "secrets" {
  description = "Secret environment variables: versioned Key Vault IDs by name. A new version rolls a revision."
  type        = map(string)
  nullable    = false

  validation {
    condition     = alltrue([for id in values(var.secrets) : can(regex(local.secret_pattern, id))])
    error_message = "secrets has a value that is not a versioned secret ID. Write https://VAULT.vault.azure.net/secrets/NAME/VERSION, with the 32 digits of the version."
  }

  validation {
    condition     = contains(keys(var.secrets), "PGPASSWORD") != var.database.entra
    error_message = "A worker signs in one way. Write either PGPASSWORD into secrets, or entra = true into database."
  }
}

variable "service" {
  description = "The service's name, which is that of its schema, such as orders."
  type        = string
  nullable    = false
}

variable "accept_doubtful" {
  description = "Whether workflows that the replay check finds doubtful count as fitting, for `replay_check` and `move_workflows`."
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
  description = "Set for an existing DBOS application with one login, which is both `database.worker` and `migration.owner`. `application` is its AppName, by default `service`. It gets the URL in `database_url_variable` and the password in PGPASSWORD. `schemas` and `tables` are passed to `kesita adopt`. `journal_connections` only informs the output `connections`: if the application sets `dbos.Config.SystemDBPool`, write that pool's size plus 1 in place of the default, 20."
  type = object({
    application           = optional(string)
    port                  = optional(number, 8080)
    database_url_variable = optional(string, "DATABASE_URL")
    journal_connections   = optional(number)
    health = optional(object({
      startup   = optional(string, "/health/startup")
      liveness  = optional(string, "/health/live")
      readiness = optional(string, "/health/ready")
    }), {})
    schemas = optional(list(string), [])
    tables  = optional(list(string), [])
  })
  default = null

  validation {
    condition     = try(var.adopted.port >= 1 && var.adopted.port <= 65535 && floor(var.adopted.port) == var.adopted.port, true)
    error_message = "adopted.port is not a port. Write a whole number from 1 to 65535."
  }

  validation {
    condition     = var.adopted == null || can(regex("^[A-Za-z_][A-Za-z0-9_]*$", var.adopted.database_url_variable))
    error_message = "adopted.database_url_variable is not the name of an environment variable. Write for example SHOP_DB."
  }

  validation {
    condition     = try(length(distinct([for path in values(var.adopted.health) : path if startswith(path, "/")])) == 3, true)
    error_message = "adopted.health needs three different paths that begin with a slash. Write those at which the application serves startup, live and ready of runtime.Health()."
  }

  validation {
    condition     = var.adopted == null || !var.database.entra
    error_message = "An adopted application opens its own connections, so the module cannot sign it in with Entra. Leave entra out, and give it PGPASSWORD."
  }

  validation {
    condition     = try(var.adopted.journal_connections >= 2 && floor(var.adopted.journal_connections) == var.adopted.journal_connections, true)
    error_message = "adopted.journal_connections is below 2, or a fraction. Write the size of the SDK's pool plus 1."
  }
}

variable "args" {
  description = "The arguments with which the program becomes a worker, such as `[\"serve\"]`. The replay check of an adopted application gets them too. Default: the image's CMD, unless `command` is set."
  type        = list(string)
  default     = null
}

variable "autoscaling" {
  description = "Scales between `replicas.min` and `replicas.max` on the number of workers that the backlog needs. `url` is the console's `/scaling/SERVICE`. `token` is the versioned Key Vault ID of the console's token, which the worker's identity must be allowed to read."
  type        = object({ url = string, token = string })
  default     = null

  validation {
    condition     = var.autoscaling == null || try(var.replicas.max > var.replicas.min, false)
    error_message = "autoscaling has no room to scale. Set replicas.max above replicas.min."
  }

  validation {
    condition     = var.autoscaling == null || can([regex("^https://", var.autoscaling.url), regex(local.secret_pattern, var.autoscaling.token)])
    error_message = "autoscaling has an address without TLS, or a token that is not a versioned secret ID. Write https://CONSOLE/scaling/SERVICE and https://VAULT.vault.azure.net/secrets/NAME/VERSION."
  }
}

variable "command" {
  description = "What starts the program of `image`, without any subcommand, such as `[\"/app/orders\"]`. Default: the image's ENTRYPOINT."
  type        = list(string)
  default     = null
}

variable "cpu" {
  description = "vCPU of the worker, which gets twice as many GiB of memory."
  type        = number
  default     = 0.5
  nullable    = false

  validation {
    condition     = contains(range(0.25, 4.25, 0.25), sum(concat([var.cpu], values(var.sidecars)[*].cpu)))
    error_message = "Container Apps has no such size. Write cpu so that worker and sidecars add up to a multiple of 0.25, at most 4."
  }
}

variable "drain_seconds" {
  description = "How long a stopping worker lets its running steps finish: 0 to 570. Default: the runtime's 15. The grace period grows with it, up to the 600 s that Container Apps allows."
  type        = number
  default     = null

  validation {
    condition     = try(var.drain_seconds >= 0 && var.drain_seconds <= local.longest_drain_seconds && floor(var.drain_seconds) == var.drain_seconds, true)
    error_message = "Container Apps kills a replica at most 600 s after SIGTERM, and a worker needs some of that time to stop. Write a whole number from 0 to ${local.longest_drain_seconds} for drain_seconds."
  }
}

variable "earlier_versions" {
  description = "Application versions whose workers keep running to finish their work, each in an app of its own. They have the current settings, overridden by `environment_variables`, `command` and `args`; an empty list stands for the image's own. They are ready before the main app changes. With `replay_check`, removing a version fails while that would leave work without a worker."
  type = map(object({
    image                 = string
    command               = optional(list(string))
    args                  = optional(list(string))
    replicas              = optional(number, 2)
    environment_variables = optional(map(string), {})
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for earlier in var.earlier_versions : can(regex(local.image_pattern, earlier.image))])
    error_message = "An earlier version's image is not named by its digest. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }

  validation {
    condition     = alltrue([for earlier in var.earlier_versions : earlier.replicas >= 2 && earlier.replicas <= 300 && floor(earlier.replicas) == earlier.replicas])
    error_message = "An earlier version needs two workers too, so that one can take over from the other. Write a whole number from 2 to 300 for its replicas."
  }

  validation {
    condition     = alltrue([for version in keys(var.earlier_versions) : can(regex("^[^,]{1,256}$", version))])
    error_message = "A key of earlier_versions is empty, has a comma or is longer than 256 characters. Write the version as `kesita versions` prints it."
  }

  validation {
    condition = alltrue([
      for earlier in var.earlier_versions :
      length(setintersection(keys(earlier.environment_variables), setunion(local.secret_variables, local.reserved_variables, keys(var.secrets), keys(local.derived)))) == 0
    ])
    error_message = "An earlier version overrides a secret, or a variable that the module sets. Leave it out of its environment_variables."
  }
}

variable "environment_variables" {
  description = "Any variables that are not secret: the runtime's settings, `OTEL_` settings, your own."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setintersection(keys(var.environment_variables), local.secret_variables)) == 0
    error_message = "Every reader of the app would see a secret. Write ${join(", ", local.secret_variables)} into secrets."
  }

  validation {
    condition     = length(setintersection(keys(var.environment_variables), local.reserved_variables)) == 0
    error_message = "Leave ${join(", ", local.reserved_variables)} to the module. Write drain_seconds, earlier_versions, failure_alert, show_errors, installation, move_workflows, replay_check, accept_doubtful or accepted_doubts instead."
  }
}

variable "expose" {
  description = "Gives the app an HTTPS address that leads to its port. Only the apps of its environment reach it; with `external`, everybody who reaches the environment does."
  type        = object({ external = optional(bool, false) })
  default     = null
}

variable "extra_connections" {
  description = "Connections that one replica opens besides those of the runtime, for the output `connections`. Default: 3 for each secret whose name ends in `_DATABASE_URL`. For an adopted application it is the size of its own pools, by default 10."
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

variable "installation" {
  description = "The name of the installation, such as acme-staging. The migration records it in the database, which then refuses the migration and the workers of any other installation. Null: nothing is recorded or checked."
  type        = string
  default     = null

  validation {
    condition     = var.installation == null || can(regex("^[A-Za-z0-9._/-]{1,200}$", var.installation))
    error_message = "installation has a character that the migration refuses. Write 1 to 200 letters, digits, dots, underscores, slashes and hyphens."
  }
}

variable "lock" {
  description = "A management lock against deletion in the portal or with `az`. It needs the right to manage locks."
  type        = object({ kind = string, name = optional(string, "keep") })
  default     = null

  validation {
    condition     = try(var.lock.kind, "CanNotDelete") == "CanNotDelete"
    error_message = "A ReadOnly lock would stop every later apply. Write kind = \"CanNotDelete\"."
  }
}

variable "move_workflows" {
  description = "Whether the workers move to their own version the work of versions that have no worker left, if it fits their code."
  type        = bool
  default     = false
  nullable    = false
}

variable "previous_installation" {
  description = "The installation from which the migration takes the database over, as after a restore into another environment. Set it for one apply."
  type        = string
  default     = null

  validation {
    condition     = var.previous_installation == null || (var.installation != null && var.migration != null && var.previous_installation != var.installation)
    error_message = "The migration hands a database from previous_installation to installation. Set migration, and give the two different names."
  }
}

variable "registries" {
  description = "Hosts that the identities pull from. Default: that of `image`. Other hosts are asked anonymously."
  type        = set(string)
  default     = null
}

variable "replay_check" {
  description = "Whether a job replays all unfinished workflows against `image` after the migration. If one does not fit or would be left without a worker, the apply fails with the list, and the app stays as it is."
  type        = bool
  default     = false
  nullable    = false
}

variable "replicas" {
  description = "The number of replicas. `min` must be at least 2. `max` defaults to `min`; more than `min` run only with `autoscaling`, or when requests arrive through `expose`. The output `connections` counts `max`."
  type        = object({ min = optional(number, 2), max = optional(number) })
  default     = {}
  nullable    = false

  validation {
    condition     = var.replicas.min >= 2
    error_message = "replicas.min is below 2: nobody would take over from a worker that dies, in staging as in production. Write min = 2 or more."
  }

  validation {
    condition     = try(var.replicas.max >= max(2, var.replicas.min), true)
    error_message = "replicas.max is below 2 or below min. Write at least min, or leave it out."
  }

  validation {
    condition     = alltrue([for bound in values(var.replicas) : try(floor(bound) == bound && bound <= 300, true)])
    error_message = "replicas has a fraction, or more than 300. Write for example { min = 3 }."
  }
}

variable "required_variables" {
  description = "The service's own variables without which it does not start. A plan that lacks one is refused."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "secret_variables" {
  description = "The service's own variables that are secret. A plan that has one in `environment_variables` is refused."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "show_errors" {
  description = "Whether the console shows the text of the errors of failed and retrying workflows. That text may contain user data, which every viewer and the reader's login can then read."
  type        = bool
  default     = false
  nullable    = false
}

variable "sidecars" {
  description = "Further containers of each replica by name, such as an OpenTelemetry collector. They share the worker's network, identity and volumes."
  type = map(object({
    image                 = string
    args                  = optional(list(string))
    cpu                   = optional(number, 0.25)
    environment_variables = optional(map(string), {})
    secrets               = optional(map(string), {})
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for sidecar in var.sidecars : can(regex(local.image_pattern, sidecar.image))])
    error_message = "A sidecar's image is not named by its digest. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }

  validation {
    condition     = can([for sidecar in var.sidecars : [for id in sidecar.secrets : regex(local.secret_pattern, id)]])
    error_message = "A sidecar's secret is not a versioned secret ID. Write https://VAULT.vault.azure.net/secrets/NAME/VERSION, with the 32 digits of the version."
  }
}

variable "tags" {
  description = "Tags of everything that the module creates."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "timeouts" {
  description = "How long Terraform waits for Azure, such as `45m`. Default: the provider's."
  type = object({
    create = optional(string)
    update = optional(string)
    delete = optional(string)
  })
  default  = {}
  nullable = false
}

variable "volumes" {
  description = "Volumes by name, mounted at `path` in every container. `storage_name` is a storage of the environment."
  type        = map(object({ path = string, storage_type = optional(string, "EmptyDir"), storage_name = optional(string) }))
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for volume in var.volumes : contains(["AzureFile", "NfsAzureFile"], volume.storage_type) == (volume.storage_name != null)])
    error_message = "A volume has no storage, or one that it cannot use. Write storage_name for AzureFile and NfsAzureFile only."
  }
}
