variable "foundation" {
  description = "The output of infra/foundation. Passwords and secrets are versioned Key Vault IDs."
  type = object({
    name                     = string
    location                 = string
    tags                     = map(string)
    action_group_resource_id = string
    console_token            = string
    environment              = object({ resource_id = string, default_domain = string, workspace_resource_id = string })
    registry                 = object({ login_server = string })
    identities               = map(object({ resource_id = string, client_id = string, principal_id = optional(string) }))
    database                 = object({ resource_id = string, host = string, connections = number, administrator = string, administrator_password = string, entra_tenant_id = optional(string) })
    services = map(object({
      passwords         = map(string)
      secrets           = map(string)
      adopted           = optional(bool, false)
      autoscaling       = optional(bool, false)
      further_databases = optional(list(object({ resource_id = string, host = string, connections = number })), [])
    }))
  })
  nullable = false
}

variable "release" {
  description = "Digests of the images, by their names in the registry: those that `services` and `console` use. An image's `command` and `args` say how it starts, unless `services` or `console` do. `user` has no effect, because Container Apps runs an image as its own user."
  type = object({
    images = map(object({ digest = string, command = optional(list(string)), args = optional(list(string)), user = optional(number) }))
  })
  nullable = false

  validation {
    condition     = alltrue([for name in local.needed_images : can(regex("^sha256:[0-9a-f]{64}$", var.release.images[name].digest))])
    error_message = "The release needs an image for ${join(", ", local.needed_images)}. Write sha256: and 64 digits for each into release.auto.tfvars.json, or name other images in services and console."
  }
}

variable "runbook_base_url" {
  description = "Where the people on call can read docs/runbooks."
  type        = string
  nullable    = false
}

variable "services" {
  description = "The services, by the name of their schema. `image` is a name in `release`, by default the service's. `migration.image` defaults to `kesita` if the release has it, else to the service's image. With `entra` the workers sign in to the database without a password (docs/azure-tasks.md). `database` defaults to the service's name, and each of `logins` to DATABASE_ROLE. An `adopted` application has only the login `logins.owner`, by default its database's name, and `adopted.database_host` if its server is not the foundation's. `earlier_versions` have a `digest` of the service's image. `autoscaling = {}` switches the scale rule on. For the other members see modules/worker_service."
  type = map(object({
    image   = optional(string)
    command = optional(list(string))
    args    = optional(list(string))
    migration = optional(object({
      image                 = optional(string)
      args                  = optional(list(string))
      environment_variables = optional(map(string), {})
      skip_for              = optional(set(string))
      timeout_seconds       = optional(number)
    }), {})
    database = optional(string)
    logins   = optional(object({ owner = optional(string), worker = optional(string), api = optional(string), reader = optional(string) }), {})
    adopted = optional(object({
      application           = optional(string)
      port                  = optional(number)
      database_url_variable = optional(string)
      journal_connections   = optional(number)
      database_host         = optional(string)
      health                = optional(object({ startup = optional(string), liveness = optional(string), readiness = optional(string) }))
      schemas               = optional(list(string))
      tables                = optional(list(string))
    }))
    earlier_versions = optional(map(object({
      digest                = string
      command               = optional(list(string))
      args                  = optional(list(string))
      replicas              = optional(number)
      environment_variables = optional(map(string))
    })), {})
    drain_seconds         = optional(number)
    failure_alert         = optional(object({ percent = optional(number), minimum = optional(number), minutes = optional(number) }))
    show_errors           = optional(bool)
    replay_check          = optional(bool)
    accept_doubtful       = optional(bool)
    accepted_doubts       = optional(set(string))
    move_workflows        = optional(bool)
    autoscaling           = optional(object({}))
    expose                = optional(object({ external = optional(bool) }))
    required_variables    = optional(set(string))
    secret_variables      = optional(set(string))
    extra_connections     = optional(number)
    replicas              = optional(object({ min = optional(number, 2), max = optional(number) }))
    cpu                   = optional(number)
    entra                 = optional(bool, false)
    environment_variables = optional(map(string))
    volumes               = optional(map(object({ path = string, storage_type = optional(string, "EmptyDir"), storage_name = optional(string) })))
    lock                  = optional(object({ kind = string, name = optional(string, "keep") }))
    timeouts              = optional(map(string))
    sidecars = optional(map(object({
      image                 = string
      args                  = optional(list(string))
      cpu                   = optional(number, 0.25)
      environment_variables = optional(map(string), {})
      secrets               = optional(map(string), {})
    })))
  }))
  nullable = false

  validation {
    condition     = toset(keys(var.services)) == toset(keys(var.foundation.services))
    error_message = "The foundation has ${join(", ", keys(var.foundation.services))}. Name the same services in both, and apply the foundation first."
  }

  validation {
    condition     = alltrue([for name in keys(var.services) : can(regex("^[a-z]([a-z0-9_]*[a-z0-9])?$", name))])
    error_message = "A service has a name that its database, its logins or its app cannot have. Write the name of its schema: lower-case letters, digits and underscores."
  }

  validation {
    condition     = !anytrue(values(var.services)[*].entra) || var.foundation.database.entra_tenant_id != ""
    error_message = "A service has entra = true, but the database server has no Entra authentication. Set database.entra_administrator in the foundation, and apply that first."
  }

  validation {
    condition     = alltrue([for name, service in var.services : try(var.foundation.services[name].adopted == (service.adopted != null), true)])
    error_message = "A service is adopted in only one of the two configurations. Write adopted = true in the foundation and adopted = { ... } here, and apply the foundation first."
  }

  validation {
    condition     = alltrue([for name, service in var.services : service.autoscaling == null || try(var.foundation.services[name].autoscaling && var.console.enabled, true)])
    error_message = "A scale rule asks the console, with the console's token. Leave the console enabled, write autoscaling = true for the service in the foundation, and apply that first."
  }

  validation {
    condition     = alltrue([for service in var.services : can([for name in concat([service.database], values(service.logins)) : regex(service.adopted == null ? "^[a-z_][a-z0-9_]{0,62}$" : "^[a-zA-Z0-9_.-]{1,63}$", name) if name != null])])
    error_message = "A database or a login has a name that the migration cannot use. Write at most 63 lower-case letters, digits and underscores. An adopted application's names may also have capitals, dots and hyphens."
  }

  validation {
    condition     = alltrue([for service in var.services : service.adopted == null || (service.logins.worker == null && service.logins.api == null && service.logins.reader == null)])
    error_message = "An adopted application has one login. Write it as logins.owner, and leave the others out."
  }

  validation {
    condition = alltrue([
      for names in [
        [for name, service in var.services : coalesce(service.database, name) if try(service.adopted.database_host, null) == null],
        flatten([for name, service in var.services : [for role, login in service.logins : coalesce(login, "${coalesce(service.database, name)}_${role}")] if service.adopted == null]),
      ] : length(distinct(names)) == length(names)
    ])
    error_message = "Two services share a database, or two roles share a login. Give each a name of its own."
  }

  validation {
    condition     = can([for service in var.services : [for earlier in service.earlier_versions : regex("^sha256:[0-9a-f]{64}$", earlier.digest)]])
    error_message = "An earlier version has no digest. Write sha256: and 64 digits, as in release.auto.tfvars.json of its release."
  }
}

variable "alert_tuning" {
  description = "Changes to single alerts; see modules/operations."
  type = map(object({
    enabled            = optional(bool, true)
    evaluation_minutes = optional(number)
    window_minutes     = optional(number)
    mute_minutes       = optional(number)
    auto_mitigation    = optional(bool)
  }))
  default  = {}
  nullable = false
}

variable "console" {
  description = "Whether the console runs, and the name of its image in `release`: `kesita`, or that of a service which has the operator's commands. If the release has no `kesita` and all services have one image, that image takes its place. For `command` and `behind_sign_in` see modules/console."
  type        = object({ enabled = optional(bool, true), image = optional(string, "kesita"), command = optional(list(string)), behind_sign_in = optional(bool, false) })
  default     = {}
  nullable    = false
}

variable "installation" {
  description = "The name that the migrations record in the databases, which then refuse every other installation. Default: the foundation's `name`."
  type        = string
  default     = null
}

variable "other_connections" {
  description = "Connections to the server of those who are no workers: the APIs that submit work, and a reserve for people and the console. If the server has only adopted applications, the default of `api` counts as 0; any other number counts in full."
  type = object({
    api     = optional(number, 40)
    reserve = optional(number, 20)
  })
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for number in values(var.other_connections) : floor(number) == number && number >= 0]) && var.other_connections.reserve >= 5
    error_message = "other_connections leaves too few, or half a connection. Write whole numbers: api of at least 0, and reserve of at least 5, or nobody could look at a server that is full."
  }
}

variable "previous_installation" {
  description = "The installation from which the migrations take the databases over, as after a restore into another environment. Set it for one apply."
  type        = string
  default     = null
}
