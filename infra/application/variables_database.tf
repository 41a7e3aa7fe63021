# The database, and the connections to it.

variable "database_host" {
  description = "The PostgreSQL server, as its certificate names it."
  type        = string
  nullable    = false
}

variable "database_connections" {
  description = "How many connections of the server this environment may use. A plan that could need more is refused. With the defaults, an adopted application needs 173, and a service on `app.Main` 213."
  type        = number
  nullable    = false
}

variable "database_port" {
  description = "The server's port."
  type        = number
  default     = 5432
  nullable    = false
}

variable "database_name" {
  description = "The name of the database. Default: `SERVICE_ENVIRONMENT`. Changing it later moves no data."
  type        = string
  default     = null
}

variable "database_administrator" {
  description = "The login that creates the database and its logins. Its password is `administrator` in `secret_values`. Set it to null once they exist, and the password leaves the cluster. It is not used if `existing_logins` has the owner."
  type        = string
  default     = "postgres"
}

variable "database_administrator_database" {
  description = "The database to which the administrator connects."
  type        = string
  default     = "postgres"
  nullable    = false
}

variable "database_logins" {
  description = "Other names for the logins that are created, by role. An adopted application has only an `owner`, named after the database. A service has `DATABASE_owner`, and likewise a `worker`, an `api` and a `reader`."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.database_logins), ["owner", "worker", "api", "reader"])) == 0
    error_message = "database_logins has an unknown key. Write only owner, worker, api and reader."
  }
}

variable "existing_logins" {
  description = "The logins of a database that exists, by role, such as `{ owner = \"shop_app\" }`. Each password is `SERVICE/ROLE` in `secret_values`. A service on `app.Main` also needs `worker` and `reader`."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.existing_logins), ["owner", "worker", "api", "reader"])) == 0
    error_message = "existing_logins has an unknown key. Write only owner, worker, api and reader."
  }
}

variable "database_password_references" {
  description = "Passwords that are in Secrets of your own, for the `administrator` or by role."
  type        = map(object({ name = string, key = string }))
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.database_password_references), ["administrator", "owner", "worker", "api", "reader"])) == 0
    error_message = "database_password_references has an unknown key. Write only administrator, owner, worker, api and reader."
  }
}

variable "database_ca" {
  description = "The certificate, in PEM, of the private authority that signed the server's certificate. Leave it out for a public authority."
  type        = string
  default     = null
}

variable "database_ca_reference" {
  description = "In place of `database_ca`: your own `config_map` or `secret` with that certificate, and its `key`, by default `ca.crt`."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.database_ca_reference), ["config_map", "secret", "key"])) == 0
    error_message = "database_ca_reference has an unknown key. Write only config_map, secret and key."
  }

  validation {
    condition     = var.database_ca == null || length(var.database_ca_reference) == 0
    error_message = "The authority is given twice. Leave out database_ca or database_ca_reference."
  }
}

variable "database_verify_host" {
  description = "Whether the server's certificate must name `database_host`. Most of Cloud SQL's do not. Without this check, the authority must sign for this server alone."
  type        = bool
  default     = true
  nullable    = false

  validation {
    condition     = var.database_verify_host || var.database_ca != null || length(var.database_ca_reference) > 0
    error_message = "Without the host's name, only a private authority identifies the server. Give its certificate as database_ca."
  }
}

variable "extra_connections" {
  description = "The size of one worker's own pools; 10 by default for an adopted application."
  type        = number
  default     = null
}

variable "journal_connections" {
  description = "If an adopted application sets `dbos.Config.SystemDBPool`, the size of that pool plus 1; 20 by default."
  type        = number
  default     = null
}

variable "other_connections" {
  description = "Connections besides those of workers: `api` for the programs that submit work (40, or 0 for an adopted application), and `reserve` for the console and people (20)."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.other_connections), ["api", "reserve"])) == 0
    error_message = "other_connections has an unknown key. Write only api and reserve."
  }
}

variable "installation" {
  description = "The name by which the database knows this installation, and refuses any other. Default: `NAMESPACE/NAME`."
  type        = string
  default     = null
}

variable "previous_installation" {
  description = "The installation from which the database is taken over, as after a restore. Set it for one apply."
  type        = string
  default     = null
}
