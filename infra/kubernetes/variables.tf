variable "foundation" {
  description = "What exists before the first apply, and differs between installations: the namespace, the registry, the database server, and each service's settings. It holds names of Secrets, never their values. The section \"The foundation\" of the module's README describes each member."
  type = object({
    name      = string
    labels    = optional(map(string), {})
    namespace = object({ name = string, uid = optional(string) })
    registry  = object({ login_server = string, pull_secrets = optional(set(string), []) })
    database = object({
      host                   = string
      port                   = optional(number, 5432)
      connections            = number
      administrator          = optional(string)
      administrator_password = optional(object({ name = string, key = string }))
      administrator_database = optional(string, "postgres")
      certificate_authority  = optional(object({ config_map = optional(string), secret = optional(string), key = optional(string, "ca.crt"), verify_host = optional(bool, true) }))
    })
    installation            = optional(string)
    previous_installation   = optional(string)
    ephemeral_storage       = optional(string)
    share_process_namespace = optional(bool, false)
    console_token           = optional(object({ name = string, key = string }))
    console_url             = optional(string)
    secrets_revision        = optional(string, "")
    prometheus_operator     = optional(object({ labels = optional(map(string), {}), lowest_severity = optional(string) }))
    scheduling = optional(object({
      node_selector       = optional(map(string), {})
      tolerations         = optional(list(object({ key = string, value = optional(string), effect = optional(string), seconds = optional(number) })), [])
      priority_class_name = optional(string)
      spread_nodes        = optional(string)
      spread_zones        = optional(string)
      evict_unready       = optional(bool)
    }), {})
    services = optional(map(object({
      database                     = optional(string)
      logins                       = optional(object({ owner = optional(string), worker = optional(string), api = optional(string), reader = optional(string) }), {})
      passwords                    = optional(map(object({ name = string, key = string })), {})
      secrets                      = optional(map(object({ name = string, key = string })), {})
      environment_variables        = optional(map(string), {})
      service_account_name         = optional(string)
      environment_from_config_maps = optional(list(string))
      environment_from_secrets     = optional(list(string))
      service_account_annotations  = optional(map(string), {})
      replicas                     = optional(object({ min = optional(number, 2), max = optional(number) }))
      resources                    = optional(object({ requests = optional(map(string)), limits = optional(map(string)) }))
      volumes                      = optional(map(object({ path = string, config_map = optional(string), secret = optional(string), claim = optional(string), read_only = optional(bool) })), {})
      further_databases            = optional(list(object({ host = string })), [])
      network_policy               = optional(object({ from = list(object({ namespace = optional(string), pod_labels = optional(map(string)), cidr = optional(string) })) }))
      earlier_versions = optional(map(object({
        digest                = string
        command               = optional(list(string))
        args                  = optional(list(string))
        user                  = optional(number)
        replicas              = optional(number)
        environment_variables = optional(map(string))
      })), {})
    })), {})
  })
  nullable = false

  validation {
    condition     = alltrue([for service in var.foundation.services : length(setsubtract(keys(service.passwords), local.logins)) == 0])
    error_message = "A service's passwords name an unknown login. Write only ${join(", ", local.logins)}."
  }

  validation {
    condition = alltrue(flatten([
      for service in var.foundation.services : [
        service.database == null || can(regex("^[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,55}$", service.database)),
        [for login in service.logins : login == null || can(regex("^[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,62}$", login))],
      ]
    ]))
    error_message = "The name of a service's database or login is not usable. Write letters, digits, underscores, dots and hyphens: at most 56 for a database, and 63 for a login."
  }
}

variable "release" {
  description = "Digests of the images, by their names in the registry: those that `services` and `console` use. An image's `command`, `args` and `user` say how it starts, unless `services` or `console` do."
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
  description = "The services, by the name of their schema. `image` is a name in `release`, by default the service's. `migration.image` defaults to `kesita` if the release has it, else to the service's image, which must then have Kesita's commands. With `adopted.create_database`, the migration creates an adopted application's login and database as the foundation's administrator. The `digest` of an earlier version is one of the service's image, and its `command`, `args` and `user` default to the current ones. For the other members see modules/kubernetes_worker."
  type = map(object({
    image   = optional(string)
    command = optional(list(string))
    args    = optional(list(string))
    migration = optional(object({
      image                 = optional(string)
      args                  = optional(list(string))
      environment_variables = optional(map(string), {})
      secrets               = optional(map(object({ name = string, key = string })), {})
      skip_for              = optional(set(string))
      show_failure          = optional(bool)
      timeout_seconds       = optional(number)
      pod_annotations       = optional(map(string))
      resources             = optional(object({ requests = optional(map(string)), limits = optional(map(string)) }))
    }), {})
    adopted = optional(object({
      application           = optional(string)
      create_database       = optional(bool, false)
      port                  = optional(number)
      database_url_variable = optional(string)
      journal_connections   = optional(number)
      metrics_path          = optional(string)
      health                = optional(object({ startup = optional(string), liveness = optional(string), readiness = optional(string), pause = optional(string) }))
      schemas               = optional(list(string))
      tables                = optional(list(string))
    }))
    earlier_versions = optional(map(object({
      digest                = string
      command               = optional(list(string))
      args                  = optional(list(string))
      user                  = optional(number)
      replicas              = optional(number)
      environment_variables = optional(map(string))
    })), {})
    drain_seconds         = optional(number)
    failure_alert         = optional(object({ percent = optional(number), minimum = optional(number), minutes = optional(number) }))
    show_errors           = optional(bool)
    replay_check          = optional(bool, false)
    accept_doubtful       = optional(bool, false)
    accepted_doubts       = optional(set(string))
    move_workflows        = optional(bool, false)
    autoscaling           = optional(object({ scale_down_after_seconds = optional(number) }))
    required_variables    = optional(set(string))
    secret_variables      = optional(set(string))
    extra_connections     = optional(number)
    replicas              = optional(object({ min = optional(number, 2), max = optional(number) }))
    resources             = optional(object({ requests = optional(map(string)), limits = optional(map(string)) }))
    environment_variables = optional(map(string), {})
    expose                = optional(object({ port = optional(number), annotations = optional(map(string)) }))
    pod_annotations       = optional(map(string))
    security_context      = optional(object({ run_as_user = optional(number), fs_group = optional(number) }))
    timeouts              = optional(object({ create = optional(string), update = optional(string), delete = optional(string) }))
    volumes               = optional(map(object({ path = string, config_map = optional(string), secret = optional(string), claim = optional(string), read_only = optional(bool) })), {})
    sidecars = optional(map(object({
      image                 = string
      args                  = optional(list(string))
      environment_variables = optional(map(string))
      secrets               = optional(map(object({ name = string, key = string })))
      resources             = optional(object({ requests = optional(map(string)), limits = optional(map(string)) }))
    })))
  }))
  nullable = false

  validation {
    condition     = toset(keys(var.services)) == toset(keys(var.foundation.services))
    error_message = "foundation.services has [${join(", ", keys(var.foundation.services))}]. Name the same services in both; write NAME = {} for one that needs no settings."
  }

  validation {
    condition     = var.console.enabled || alltrue([for service in var.services : service.autoscaling == null])
    error_message = "autoscaling asks the console how many workers are needed. Leave the console enabled, or leave autoscaling out."
  }

  validation {
    condition     = var.foundation.database.administrator != null || !anytrue([for service in var.services : try(service.adopted.create_database, false)])
    error_message = "adopted.create_database needs a login that may create databases and roles. Name it as foundation.database.administrator, or leave create_database out if the database and its login exist."
  }

  validation {
    condition = alltrue([
      for name, service in var.services :
      try(length(compact([for role, login in var.foundation.services[name].logins : login if role != "owner"])) == 0, true) if service.adopted != null
    ])
    error_message = "An adopted application has one login. Name it as the owner, and leave the other logins out."
  }

  validation {
    condition = alltrue([
      for names in [
        [for name, site in var.foundation.services : coalesce(site.database, name)],
        flatten([
          for name, site in var.foundation.services : [for role, login in site.logins : coalesce(login, "${coalesce(site.database, name)}_${role}")]
          if try(var.services[name].adopted, null) == null
        ]),
      ] : length(distinct(names)) == length(names)
    ])
    error_message = "A database or a login is named twice. Give each service a database of its own, and four logins of its own."
  }

  validation {
    condition = alltrue(flatten([
      for service in concat(values(var.services), values(var.foundation.services)) :
      [for kept in service.earlier_versions : can(regex("^sha256:[0-9a-f]{64}$", kept.digest))]
    ]))
    error_message = "An earlier version has no usable digest. Write sha256: and 64 digits, as release.auto.tfvars.json had them when that version was deployed."
  }
}

variable "alert_tuning" {
  description = "Changes to single alerts; see modules/kubernetes_alerts."
  type        = map(object({ enabled = optional(bool), for_minutes = optional(number), expression = optional(string) }))
  default     = {}
  nullable    = false
}

variable "console" {
  description = "Whether the console runs, and the name of its image in `release`: `kesita`, or that of a service which has the operator's commands. If the release has no `kesita` and all services have one image, that image takes its place. Most alerts read the console's metrics, so `kesita release check` refuses a production without it. `command` and `run_as_user` default to those of a service with the same image, and `program` to the image's name. For these and the other members see modules/kubernetes_console."
  type = object({
    enabled              = optional(bool, true)
    image                = optional(string, "kesita")
    command              = optional(list(string))
    program              = optional(string)
    run_as_user          = optional(number)
    service_account_name = optional(string)
    resources            = optional(object({ requests = optional(map(string)), limits = optional(map(string)) }))
  })
  default  = {}
  nullable = false
}

variable "other_connections" {
  description = "Connections to the server besides those of workers: the APIs that submit work, and a reserve for people and the console. If the server has only adopted applications, the default of `api` counts as 0; any other number counts in full."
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

variable "start_seconds" {
  description = "How long a new worker or console may take to be scheduled, pulled and ready, before the apply fails; by default 1200 for a worker and 600 for the console. Include the time that a new node takes. See modules/kubernetes_worker."
  type        = number
  default     = null
}
