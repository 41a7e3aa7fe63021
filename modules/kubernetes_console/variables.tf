variable "database_host" {
  description = "Host of the database server."
  type        = string
  nullable    = false
}

variable "image" {
  description = "The image, by digest: `kesita`, or that of a service which has the operator's commands."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("@sha256:[0-9a-f]{64}$", var.image))
    error_message = "A tag can change what runs without a plan. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f, without a tag."
  }
}

variable "name" {
  description = "Name of the Deployment and its Service."
  type        = string
  nullable    = false
}

variable "namespace" {
  description = "An existing namespace, which holds the Secrets that the other inputs name."
  type        = string
  nullable    = false
}

variable "services" {
  description = "For each service, the Secret and the key of the passwords of its reader, worker and owner. The pages use only the first. `database` defaults to the service's name, and `logins` to DATABASE_reader, DATABASE_worker and DATABASE_owner. An `adopted` application has only its owner, whose name defaults to that of the database."
  type = map(object({
    reader   = optional(object({ name = string, key = string }))
    worker   = optional(object({ name = string, key = string }))
    owner    = object({ name = string, key = string })
    database = optional(string)
    logins   = optional(object({ reader = optional(string), worker = optional(string), owner = optional(string) }), {})
    adopted  = optional(bool, false)
  }))
  nullable = false

  validation {
    condition     = alltrue([for service in var.services : service.adopted || service.reader != null && service.worker != null])
    error_message = "A service lacks a password. Write reader, worker and owner, or adopted = true for an application with one login."
  }
}

variable "token_secret" {
  description = "The Secret and the key of the token that the pages ask for. The token needs 16 characters or more."
  type        = object({ name = string, key = string })
  nullable    = false
}

variable "certificate_authority" {
  description = "The ConfigMap or Secret with the certificate, in PEM, of a private authority that signed the database server's certificate. `verify_host = false` selects `sslmode=verify-ca`, for a certificate without a host name; the authority must then sign for this server alone."
  type        = object({ config_map = optional(string), secret = optional(string), key = optional(string, "ca.crt"), verify_host = optional(bool, true) })
  default     = null

  validation {
    condition     = try(length(compact([var.certificate_authority.config_map, var.certificate_authority.secret])), 1) == 1
    error_message = "certificate_authority needs exactly one source. Write either config_map or secret."
  }
}

variable "command" {
  description = "What starts the program, without any subcommand, such as `[\"/app/orders\"]`. Default: the image's ENTRYPOINT."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "database_port" {
  description = "Port of the database servers."
  type        = number
  default     = 5432
  nullable    = false
}

variable "ephemeral_storage" {
  description = "The request and limit of local disk, such as `1Gi`, unless `resources` name one."
  type        = string
  default     = null
}

variable "further_database_hosts" {
  description = "For a service with several databases, the hosts from the second on. They have the same logins and passwords."
  type        = map(list(string))
  default     = {}
  nullable    = false
}

variable "image_pull_secrets" {
  description = "Names of the Secrets with which the image is pulled."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "installation" {
  description = "The `installation` of the workers. With it, the console refuses a database that belongs to another one."
  type        = string
  default     = null
}

variable "labels" {
  description = "Further labels of all objects and the pod. They cannot replace the module's own."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "pod_monitor" {
  description = "Creates a PodMonitor for the Prometheus Operator, with the `labels` that your Prometheus selects. It scrapes the console with the token."
  type        = object({ labels = optional(map(string), {}) })
  default     = null
}

variable "program" {
  description = "The program's path, or its name on the image's PATH, for the output `access`. `command` takes precedence."
  type        = string
  default     = "kesita"
  nullable    = false
}

variable "resources" {
  description = "Requests and limits of the container."
  type = object({
    requests = optional(map(string), { cpu = "50m", memory = "64Mi" })
    limits   = optional(map(string), { memory = "512Mi" })
  })
  default  = {}
  nullable = false
}

variable "run_as_user" {
  description = "The user, for an image that has no numeric USER other than root."
  type        = number
  default     = null
}

variable "scheduling" {
  description = "Where the console may run."
  type = object({
    node_selector       = optional(map(string), {})
    tolerations         = optional(list(object({ key = string, value = optional(string), effect = optional(string), seconds = optional(number) })), [])
    priority_class_name = optional(string)
  })
  default  = {}
  nullable = false
}

variable "secrets_revision" {
  description = "Any text. The console reads its Secrets only when it starts, so change this after you change one."
  type        = string
  default     = ""
  nullable    = false
}

variable "service_account_name" {
  description = "An existing ServiceAccount, as which the console runs. Default: the namespace's."
  type        = string
  default     = null
}

variable "start_seconds" {
  description = "How long a new pod may take to be scheduled, pulled and ready, before the apply fails; 600 by default."
  type        = number
  default     = null

  validation {
    condition     = var.start_seconds == null || try(tonumber(regex("^[0-9]+$", var.start_seconds)) >= 30, false)
    error_message = "start_seconds is a fraction, or too short for a healthy pod. Write a whole number from 30."
  }
}
