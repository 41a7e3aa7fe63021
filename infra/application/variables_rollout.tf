# What an apply does with a new release.

variable "replay_check" {
  description = "Whether an apply replays the unfinished workflows against the new image, and stops if the release would break or strand one."
  type        = bool
  default     = true
  nullable    = false
}

variable "accept_doubtful" {
  description = "Whether the replay check and `move_workflows` count a doubtful workflow as one that fits."
  type        = bool
  default     = false
  nullable    = false
}

variable "accepted_doubts" {
  description = "The kinds of doubt with which they do so, such as `[\"field\"]`."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "move_workflows" {
  description = "Whether the workers take over fitting workflows from versions that have no worker left."
  type        = bool
  default     = false
  nullable    = false
}

variable "earlier_versions" {
  description = "Workers that are kept for earlier versions, such as `{ v1 = { digest = \"sha256:...\" } }`. An entry may have its own `replicas`, `environment_variables`, `command`, `args` and `user`. An empty `command` or `args` stands for the image's own."
  type        = any
  default     = {}
  nullable    = false

  validation {
    condition     = try(alltrue([for entry in var.earlier_versions : length(setsubtract(keys(entry), ["digest", "replicas", "environment_variables", "command", "args", "user"])) == 0]), false)
    error_message = "An entry of earlier_versions has an unknown member. Write only digest, replicas, environment_variables, command, args and user."
  }
}

variable "start_seconds" {
  description = "How long each new pod may take to get a node, pull its image and become ready, before the apply fails."
  type        = number
  default     = 300
  nullable    = false
}

variable "drain_seconds" {
  description = "How long a stopping worker lets its running steps finish; 15 by default."
  type        = number
  default     = null
}

variable "migration_timeout_seconds" {
  description = "The time for each of the migration's two tries, and for the replay check."
  type        = number
  default     = 300
  nullable    = false
}

variable "migration_args" {
  description = "The arguments of the migration, in place of `adopt ...` or `migrate`."
  type        = list(string)
  default     = null
}

variable "migration_environment_variables" {
  description = "Variables of the migration, which gets none of the workers'."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "migration_secret_references" {
  description = "Secret variables of the migration, from Secrets of your own."
  type        = map(object({ name = string, key = string }))
  default     = {}
  nullable    = false
}

variable "migration_pod_annotations" {
  description = "Further annotations of the migration's pods."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "migration_resources" {
  description = "The migration's `requests` (50m and 64Mi by default) and `limits` (512Mi)."
  type        = map(map(string))
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.migration_resources), ["requests", "limits"])) == 0
    error_message = "migration_resources has an unknown key. Write only requests and limits."
  }
}

variable "skip_migration_for" {
  description = "Digests of images whose migration does not run, for a rollback to one that refuses the newer schema."
  type        = set(string)
  default     = []
  nullable    = false
}
