variable "container_app_environment_resource_id" {
  description = "The Container Apps environment."
  type        = string
  nullable    = false
}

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

variable "managed_identity_resource_id" {
  description = "A user-assigned identity that may already pull the image and read the secrets."
  type        = string
  nullable    = false
}

variable "name" {
  description = "Name of the app."
  type        = string
  nullable    = false
}

variable "resource_group_name" {
  description = "Name of an existing resource group."
  type        = string
  nullable    = false
}

variable "services" {
  description = "For each service, the versioned Key Vault IDs of the passwords of its reader, worker and owner logins. The pages use only the first. An adopted application has only `reader`, which is its one login."
  type        = map(object({ reader = string, worker = optional(string), owner = optional(string) }))
  nullable    = false

  validation {
    condition     = alltrue([for service, passwords in var.services : try(var.databases[service].adopted, false) || (passwords.worker != null && passwords.owner != null)])
    error_message = "A service lacks the password of its worker or owner login. Give both, or set adopted for it in databases."
  }
}

variable "token_secret_id" {
  description = "Versioned Key Vault ID of the token that the pages ask for."
  type        = string
  nullable    = false
}

variable "behind_sign_in" {
  description = "Whether the pages also admit whoever Container Apps authentication has signed in. Turn that on first (docs/console.md): without it, anybody can forge its header."
  type        = bool
  default     = false
  nullable    = false
}

variable "command" {
  description = "What starts the program, without any subcommand, such as `[\"/app/orders\"]`. It replaces the image's ENTRYPOINT, and `program` in the output `access`."
  type        = list(string)
  default     = null
}

variable "databases" {
  description = "For each service, what differs from the defaults: the host `database_host`, a database with the service's name, and the logins SERVICE_reader, SERVICE_worker and SERVICE_owner. With `adopted`, `logins.reader` is the only login."
  type = map(object({
    host    = optional(string)
    name    = optional(string)
    logins  = optional(object({ reader = optional(string), worker = optional(string), owner = optional(string) }), {})
    adopted = optional(bool, false)
  }))
  default  = {}
  nullable = false
}

variable "further_database_hosts" {
  description = "For a service with several databases, the hosts from the second on. They have the same logins and passwords."
  type        = map(list(string))
  default     = {}
  nullable    = false
}

variable "installation" {
  description = "The name of the installation. The console and its commands refuse a database that belongs to another."
  type        = string
  default     = null
}

variable "program" {
  description = "Name of the program on the image's PATH, for the output `access`."
  type        = string
  default     = "kesita"
  nullable    = false
}

variable "tags" {
  description = "Tags of everything that the module creates."
  type        = map(string)
  default     = {}
  nullable    = false
}
