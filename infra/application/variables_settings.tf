# The workers' variables and secrets.

variable "environment_variables" {
  description = "Variables of the workers that are not secret."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "environment_from_config_maps" {
  description = "ConfigMaps whose keys all become variables of the workers. Any other variable takes precedence."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "environment_from_secrets" {
  description = "Secrets whose keys all become variables of the workers. Variables that are set one by one take precedence."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "secrets" {
  description = "The names of the workers' secret variables whose values you give in `secret_values`."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "secret_values" {
  description = "The values of new or changed secrets: `administrator`, `SERVICE/VARIABLE` for each of `secrets`, and `SERVICE/ROLE` for each of `existing_logins`. Pass an ephemeral variable, or a saved plan holds them."
  type        = map(string)
  default     = null
  ephemeral   = true
  sensitive   = true
}

variable "revisions" {
  description = "The revision of each secret, by default 1. A changed value counts only with a new revision. The keys are those of `secret_values`, and for the generated secrets `SERVICE/database` and `console`."
  type        = map(number)
  default     = {}
  nullable    = false
}

variable "secret_references" {
  description = "Secret variables of the workers that are in Secrets of your own."
  type        = map(object({ name = string, key = string }))
  default     = {}
  nullable    = false

  validation {
    condition     = length(setintersection(keys(var.secret_references), var.secrets)) == 0
    error_message = "A variable is in both secrets and secret_references. Leave one out."
  }
}

variable "secrets_revision" {
  description = "Any text. Change it after you change a Secret or ConfigMap of your own: the migration runs again, and the pods are replaced."
  type        = string
  default     = ""
  nullable    = false
}
