# The application and its image. Terraform drops a misspelt optional member of an object, so inputs with such members are maps, or
# have the type any, and check their keys. The composed modules check the values.

variable "name" {
  description = "The application's name, with which the names of all objects begin. It may have 21 lower-case letters, digits and hyphens."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z]([a-z0-9-]{0,19}[a-z0-9])?$", var.name))
    error_message = "name does not fit into the names of the objects. Write at most 21 lower-case letters, digits and hyphens, beginning with a letter. The AppName of DBOS goes into app_name."
  }
}

variable "environment" {
  description = "The environment, such as `staging` or `production`. It is part of the default names of the namespace and the database."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z0-9]([a-z0-9-]*[a-z0-9])?$", var.environment))
    error_message = "environment cannot be part of a name. Write lower-case letters, digits and hyphens, such as staging."
  }
}

variable "image" {
  description = "The image, as `REGISTRY/NAME@sha256:...`, or as `REGISTRY/NAME` together with `release`."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex(local.image_pattern, var.image))
    error_message = "image is not the name of an image. Write REGISTRY/NAME@sha256: and 64 digits 0-9a-f. A tag alone could change what runs without a plan."
  }
}

variable "release" {
  description = "What `kesita release` writes into release.auto.tfvars.json: the digest of `image`, under the last part of its name, and how that image starts."
  type = object({
    images = map(object({ digest = string, command = optional(list(string)), args = optional(list(string)), user = optional(number) }))
  })
  default = null

  validation {
    condition     = try((local.image.digest == null) != (var.release == null), true)
    error_message = "The digest is missing, or is given twice. Either end image in @sha256:..., or give release."
  }

  validation {
    condition     = var.release == null || try(contains(keys(var.release.images), local.image.name), true)
    error_message = "The release has no digest for ${var.image}. Write it with kesita release stage or kesita release build, or for production with kesita release promote."
  }
}

variable "command" {
  description = "What starts the program, without any subcommand, such as `[\"/app/shop\"]`. An image without an ENTRYPOINT needs it. Default: that of `release`, or the ENTRYPOINT."
  type        = list(string)
  default     = null
}

variable "args" {
  description = "The arguments with which the program becomes a worker, such as `[\"serve\"]`. Default: those of `release`, or without a command the image's CMD."
  type        = list(string)
  default     = null
}

variable "run_as_user" {
  description = "The numeric user of all pods, which must not be root. With `release` it defaults to the image's. Otherwise it defaults to 65532, because Terraform cannot read the image."
  type        = number
  default     = null
}

variable "schema" {
  description = "For a service on `app.Main`, the `Schema` of its `app.Service`. Leave it out for a DBOS application that has adopted Kesita."
  type        = string
  default     = null

  validation {
    condition = var.schema == null || length(compact([
      var.app_name, var.port, var.path_prefix, var.metrics_path, var.database_url_variable, var.journal_connections,
    ])) + length(var.health_paths) == 0
    error_message = "A service with a schema takes none of app_name, port, path_prefix, health_paths, metrics_path, database_url_variable and journal_connections. For an adopted application, leave schema out."
  }
}

variable "app_name" {
  description = "The `AppName` in the `dbos.Config` of an adopted application. Default: `name`."
  type        = string
  default     = null
}

variable "port" {
  description = "The port on which an adopted application serves its health checks, its metrics and its own routes; 8080 by default."
  type        = number
  default     = null
}

variable "path_prefix" {
  description = "What an adopted application puts before `/health` and `/metrics`, such as `/internal`."
  type        = string
  default     = ""
  nullable    = false
}

variable "health_paths" {
  description = "The whole paths of `startup`, `liveness`, `readiness` and `pause`, where `path_prefix` does not describe them."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.health_paths), ["startup", "liveness", "readiness", "pause"])) == 0
    error_message = "health_paths has an unknown key. Write only startup, liveness, readiness and pause."
  }
}

variable "metrics_path" {
  description = "The whole path of the metrics, if `path_prefix` does not describe it."
  type        = string
  default     = null
}

variable "database_url_variable" {
  description = "The variable from which an adopted application reads its database's URL; `DATABASE_URL` by default. The password is in `PGPASSWORD`."
  type        = string
  default     = null
}
