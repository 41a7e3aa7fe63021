# The pods, and their place in the cluster.

variable "namespace" {
  description = "The namespace. Default: `NAME-ENVIRONMENT`."
  type        = string
  default     = null
}

variable "create_namespace" {
  description = "Whether to create the namespace. Set it to false from the start for one that exists: switching it off later deletes the namespace."
  type        = bool
  default     = true
  nullable    = false
}

variable "labels" {
  description = "Further labels of all objects and pods."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "pod_annotations" {
  description = "Further annotations of the pods of the workers and the replay check."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "image_pull_secrets" {
  description = "The Secrets in the namespace with which all pods pull the image."
  type        = set(string)
  default     = []
  nullable    = false
}

variable "service_account_name" {
  description = "An existing ServiceAccount, as which all pods run. By default the module creates one for the workers and the replay check."
  type        = string
  default     = null
}

variable "service_account_annotations" {
  description = "Annotations of the ServiceAccount that the module creates, for example for a cloud identity."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "replicas" {
  description = "The number of workers, at least 2."
  type        = number
  default     = 2
  nullable    = false
}

variable "max_replicas" {
  description = "Lets KEDA, which you must have installed, scale the workers with the backlog from `replicas` up to this number."
  type        = number
  default     = null
}

variable "scale_down_after_seconds" {
  description = "With `max_replicas`, the time after which a worker that is not needed is removed."
  type        = number
  default     = 300
  nullable    = false
}

variable "resources" {
  description = "A worker's `requests` (100m and 256Mi by default) and `limits` (1Gi), such as `{ limits = { memory = \"2Gi\" } }`."
  type        = map(map(string))
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.resources), ["requests", "limits"])) == 0
    error_message = "resources has an unknown key. Write only requests and limits."
  }
}

variable "ephemeral_storage" {
  description = "The local disk of each container, or null for no limit."
  type        = string
  default     = "1Gi"
}

variable "architecture" {
  description = "The processor that the image needs: `amd64` or `arm64`. The pods then select such nodes, and tolerate their taint. By default they select none."
  type        = string
  default     = null

  validation {
    condition     = var.architecture == null || can(regex("^(amd64|arm64)$", var.architecture))
    error_message = "architecture is unknown. Write amd64 or arm64, or select other nodes with node_selector."
  }
}

variable "node_selector" {
  description = "Labels that the nodes of all pods must have."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "tolerations" {
  description = "Tolerations of all pods, each with a `key`, and optionally `value`, `effect` and `seconds`."
  type        = list(map(string))
  default     = []
  nullable    = false

  validation {
    condition     = try(alltrue([for entry in var.tolerations : length(setsubtract(keys(entry), ["key", "value", "effect", "seconds"])) == 0]), false)
    error_message = "An entry of tolerations has an unknown member. Write only key, value, effect and seconds."
  }
}

variable "priority_class_name" {
  description = "The PriorityClass of all pods."
  type        = string
  default     = null
}

variable "spread_nodes" {
  description = "Whether a worker that cannot be spread evenly over the nodes waits (`DoNotSchedule`) or runs (`ScheduleAnyway`)."
  type        = string
  default     = "DoNotSchedule"
  nullable    = false
}

variable "spread_zones" {
  description = "Like `spread_nodes`, for zones."
  type        = string
  default     = "ScheduleAnyway"
  nullable    = false
}

variable "evict_unready" {
  description = "Whether a drain may evict workers that are not ready, even if none is."
  type        = bool
  default     = false
  nullable    = false
}

variable "volumes" {
  description = "The workers' volumes by name. Each has a `path`, optionally `read_only`, and a `config_map`, `secret` or `claim`; without a source it is an empty folder. Apart from volumes, only `/tmp` is writable."
  type        = map(map(string))
  default     = {}
  nullable    = false

  validation {
    condition     = try(alltrue([for entry in var.volumes : length(setsubtract(keys(entry), ["path", "config_map", "secret", "claim", "read_only"])) == 0]), false)
    error_message = "An entry of volumes has an unknown member. Write only path, config_map, secret, claim and read_only."
  }
}

variable "fs_group" {
  description = "The group that makes a claimed volume writable."
  type        = number
  default     = null
}

variable "sidecars" {
  description = "Further containers of each worker by name. Each has an `image` with its digest, and optionally `args`, `environment_variables`, `resources`, and `secrets` in the form of `secret_references`."
  type        = any
  default     = {}
  nullable    = false

  validation {
    condition     = try(alltrue([for entry in var.sidecars : length(setsubtract(keys(entry), ["image", "args", "environment_variables", "secrets", "resources"])) == 0]), false)
    error_message = "An entry of sidecars has an unknown member. Write only image, args, environment_variables, secrets and resources."
  }

  validation {
    condition     = alltrue([for entry in var.sidecars : length(setsubtract(try(keys(entry.resources), []), ["requests", "limits"])) == 0])
    error_message = "A sidecar's resources have an unknown key. Write only requests and limits."
  }
}

variable "service_port" {
  description = "The port of the Service in front of the workers. It has no authentication, and also serves the metrics and the health checks."
  type        = number
  default     = 80
  nullable    = false
}

variable "service_annotations" {
  description = "Annotations of that Service."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "network_policy_from" {
  description = "A list of the only sources that may reach the workers. Each is a `cidr`, or one or both of `namespace` and `pod_labels`. By default there is no NetworkPolicy."
  type        = any
  default     = null

  validation {
    condition     = try(alltrue([for entry in var.network_policy_from : length(setsubtract(keys(entry), ["namespace", "pod_labels", "cidr"])) == 0]), var.network_policy_from == null)
    error_message = "An entry of network_policy_from has an unknown member. Write only namespace, pod_labels and cidr."
  }
}

variable "share_process_namespace" {
  description = "Lets the staging test kill and freeze a worker. Leave it off in production, because a sidecar can then read the worker's secrets."
  type        = bool
  default     = false
  nullable    = false
}
