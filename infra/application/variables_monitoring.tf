# The console and the alerts.

variable "console_resources" {
  description = "The console's `requests` (50m and 64Mi by default) and `limits` (512Mi)."
  type        = map(map(string))
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.console_resources), ["requests", "limits"])) == 0
    error_message = "console_resources has an unknown key. Write only requests and limits."
  }
}

variable "console_token_reference" {
  description = "A Secret of your own with the console's token, of 16 characters or more."
  type        = object({ name = string, key = string })
  default     = null
}

variable "console_url" {
  description = "The address at which people reach the console, for the links in the alerts."
  type        = string
  default     = null
}

variable "show_errors" {
  description = "Whether the console shows the text of workflows' errors, which may contain user data."
  type        = bool
  default     = false
  nullable    = false
}

variable "prometheus_operator_labels" {
  description = "Creates PodMonitors and a PrometheusRule with these labels, which your Prometheus must select. Without it, the rules are in the ConfigMap `NAME-alerts`."
  type        = map(string)
  default     = null
}

variable "lowest_severity" {
  description = "With the Prometheus Operator, the severity of the least urgent alerts: `warning` by default, or `info`."
  type        = string
  default     = null
}

variable "alert_tuning" {
  description = "Changes to single alerts, by the name of their runbook: `enabled`, `for_minutes` or `expression`."
  type        = map(map(string))
  default     = {}
  nullable    = false

  validation {
    condition     = try(alltrue([for entry in var.alert_tuning : length(setsubtract(keys(entry), ["enabled", "for_minutes", "expression"])) == 0]), false)
    error_message = "An entry of alert_tuning has an unknown member. Write only enabled, for_minutes and expression."
  }
}

variable "failure_alert" {
  description = "The thresholds of the alert `workflows_failing`: `percent` (25), `minimum` (5) and `minutes` (10)."
  type        = map(number)
  default     = {}
  nullable    = false

  validation {
    condition     = length(setsubtract(keys(var.failure_alert), ["percent", "minimum", "minutes"])) == 0
    error_message = "failure_alert has an unknown key. Write only percent, minimum and minutes."
  }
}

variable "runbook_base_url" {
  description = "Where the people on call can read docs/runbooks."
  type        = string
  default     = "https://github.com/kesita/platform/blob/main/docs/runbooks"
  nullable    = false
}
