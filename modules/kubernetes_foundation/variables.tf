variable "name" {
  description = "The name of the installation, with which the names of all objects begin."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,40}[a-z0-9])?$", var.name))
    error_message = "Kubernetes would refuse the names that begin with this one. Write at most 42 lower-case letters, digits and hyphens, beginning with a letter."
  }
}

variable "namespace" {
  description = "The name of the namespace."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$", var.namespace))
    error_message = "Kubernetes would refuse this namespace. Write at most 63 lower-case letters, digits and hyphens, without a hyphen at either end."
  }
}

variable "services" {
  description = "The services, by the name of their schema. `secrets` are the names of a service's own secret variables. `existing_logins` are the roles whose passwords you give instead of having them generated: `[\"owner\"]` for the one login of an adopted application."
  type        = map(object({ secrets = optional(set(string), []), existing_logins = optional(set(string), []) }))
  nullable    = false

  validation {
    condition     = alltrue([for name in keys(var.services) : can(regex("^[a-z]([a-z0-9_]*[a-z0-9])?$", name))])
    error_message = "A service has a name that its Secrets cannot have. Write the name of its schema: lower-case letters, digits and underscores."
  }

  validation {
    condition     = alltrue([for service in var.services : length(setsubtract(service.existing_logins, local.logins)) == 0])
    error_message = "existing_logins lists roles, not the names of logins. Write only ${join(", ", local.logins)}."
  }

  validation {
    condition = alltrue(flatten([
      for service in var.services :
      [for name in service.secrets : can(regex("^[A-Za-z_][A-Za-z0-9_]*$", name)) && !contains(concat(local.logins, ["database", "PGPASSWORD"]), name)]
    ]))
    error_message = "A service's secrets have a name that is reserved, or not that of a variable. Write names such as PAYMENT_KEY, and give a login's password through existing_logins."
  }
}

variable "administrator" {
  description = "The login that creates the databases and their logins, such as `postgres`. Its password is `administrator` in `secret_values`. Leave it out if they exist, or if its password is in a Secret of your own."
  type        = string
  default     = null
}

variable "certificate_authority" {
  description = "The certificate, in PEM, of the private authority that signed the database server's certificate. Leave it out for a public authority."
  type        = string
  default     = null

  validation {
    condition     = var.certificate_authority == null || can(regex("-----BEGIN CERTIFICATE-----", var.certificate_authority)) && !can(regex("PRIVATE KEY", var.certificate_authority))
    error_message = "The database's authority is not a certificate, or includes a private key. Give the text of the certificate alone, such as file(\"database-ca.pem\")."
  }
}

variable "create_namespace" {
  description = "Whether to create the namespace, with the pod security profile `restricted`. Set it to false from the start for a namespace that exists: switching it off later deletes the namespace."
  type        = bool
  default     = true
  nullable    = false
}

variable "labels" {
  description = "Further labels of the namespace and of this module's other objects. They cannot replace the module's own."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "revisions" {
  description = "The revision of each secret, by default 1. Raise one to write that secret again. The keys are those of `secret_values`, and for the generated secrets `SERVICE/database` and `console`."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.revisions), concat(["administrator"], keys(local.given), keys(local.generated)))) == 0
    error_message = "revisions names an unknown secret. Write only ${join(", ", concat(keys(local.given), keys(local.generated)))}."
  }

  validation {
    condition     = alltrue([for revision in var.revisions : can(regex("^[1-9][0-9]*$", revision))])
    error_message = "A revision is below 1, or a fraction. Write a whole number from 1."
  }
}

variable "secret_values" {
  description = "The secrets that you give: `administrator`, `SERVICE/VARIABLE` for each of a service's `secrets`, and `SERVICE/ROLE` for each of its `existing_logins`. A value is read only when its Secret is new or has a new revision. Pass an ephemeral variable, or a saved plan holds the values."
  type        = map(string)
  default     = null
  ephemeral   = true
  sensitive   = true
}

variable "verify_host" {
  description = "Whether the server's certificate must have the host's name. Without that check, `certificate_authority` must sign for this server alone."
  type        = bool
  default     = true
  nullable    = false
}
