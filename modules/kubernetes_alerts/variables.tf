variable "name" {
  description = "The name of the PrometheusRule, such as `kesita-production`."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$", var.name))
    error_message = "name is not a valid Kubernetes name. Write at most 63 lower-case letters, digits and hyphens, without a hyphen at either end."
  }
}

variable "namespace" {
  description = "The namespace of the workers and the console. The rules read only series whose label `namespace` has this value."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$", var.namespace))
    error_message = "namespace is not a valid name of a namespace. Write at most 63 lower-case letters, digits and hyphens, without a hyphen at either end."
  }
}

variable "runbook_base_url" {
  description = "Where the folder `docs/runbooks` can be read. The file name of each runbook is appended."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^https://[^/ {}]+(/[^ {}]*)?$", var.runbook_base_url))
    error_message = "runbook_base_url is not usable as a link. Give an https:// address without spaces or braces."
  }
}

variable "console_url" {
  description = "The address of the console. If it is set, each alert links to the console, and an alert about a workflow links to that workflow's page."
  type        = string
  default     = null

  validation {
    condition     = var.console_url == null || can(regex("^https?://[^/ {}]+(/[^ {}]*)?$", var.console_url))
    error_message = "console_url is not usable as a link. Give an http:// or https:// address without spaces or braces."
  }
}

variable "labels" {
  description = "Labels of the PrometheusRule. They must match the `ruleSelector` of your Prometheus, or it ignores the rules."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "lowest_severity" {
  description = "The label `severity` of the alerts of level 3. In a PrometheusRule it defaults to `warning`, because kube-prometheus-stack sends no notification for an `info` alert that fires alone. Otherwise it defaults to `info`."
  type        = string
  default     = null

  validation {
    condition     = var.lowest_severity == null || var.lowest_severity == "info" || var.lowest_severity == "warning"
    error_message = "lowest_severity is unknown. Write info or warning."
  }
}

variable "min_replicas" {
  description = "How many workers each service must have, by the name under which the console shows it. A service that is not listed must have 2."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for count in values(var.min_replicas) : try(count >= 2 && floor(count) == count, false)])
    error_message = "min_replicas is below 2 or not a whole number. A single worker has no peer that could take its work over, so write 2 or more."
  }
}

variable "prometheus_rule" {
  description = "Whether to create the PrometheusRule. Set it to false if the cluster lacks the Prometheus Operator, and use the output `rules`."
  type        = bool
  default     = true
  nullable    = false
}

variable "tuning" {
  description = "Changes to single alerts, by the value of their label `runbook`. `for_minutes` is how long the condition must last, and `expression` replaces the PromQL. An alert of severity 1 can only be given another `for_minutes`, up to 10."
  type = map(object({
    enabled     = optional(bool, true)
    for_minutes = optional(number)
    expression  = optional(string)
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for key in keys(var.tuning) : contains(local.order, key)])
    error_message = "The tuning names an alert that does not exist. Write one of ${join(", ", local.order)}."
  }

  validation {
    condition = alltrue([
      for key, t in var.tuning : t.enabled && t.expression == null && coalesce(t.for_minutes, 0) <= 10
      if try(local.catalogue[key].labels.severity_level, "") == "1"
    ])
    error_message = "An alert of severity 1 cannot be turned off, replaced, or delayed by more than 10 minutes. Leave that setting out, and silence the alert in Alertmanager while you repair its cause."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : t.for_minutes >= 0 && floor(t.for_minutes) == t.for_minutes if t.for_minutes != null])
    error_message = "for_minutes is negative or not a whole number. Write 0 or more whole minutes."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : trimspace(t.expression) != "" if t.expression != null])
    error_message = "expression is empty. Write a PromQL expression, or leave it out."
  }
}
