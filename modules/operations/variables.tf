variable "action_group_resource_id" {
  description = "The existing action group of the people on call: its resource ID. Every alert goes there."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("(?i)^/subscriptions/[^/]+/resourceGroups/[^/]+/providers/microsoft.insights/actionGroups/[^/]+$", var.action_group_resource_id))
    error_message = "Give the resource ID of an existing action group (/subscriptions/.../providers/Microsoft.Insights/actionGroups/NAME): an alert that reaches nobody is none."
  }
}

variable "console" {
  description = "The address of the console, and the command that opens a prompt in it. Both are in every log alert. Null if there is no console."
  type        = object({ url = string, access = string })
}

variable "location" {
  description = "Azure region, such as swedencentral."
  type        = string
  nullable    = false
}

variable "name" {
  description = "What the names of the alerts begin with, such as `kesita-production`."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,58}[a-z0-9]$", var.name))
    error_message = "name is not what an alert's name can begin with. Write 3 to 60 lower-case letters, digits and hyphens, with a letter first."
  }
}

variable "resource_group_name" {
  description = "Name of an existing resource group."
  type        = string
  nullable    = false
}

variable "runbook_base_url" {
  description = "Where the runbooks can be read. The name of the alert and `.md` are added."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^https://[^/ ]+(/[^ ]*)?$", var.runbook_base_url))
    error_message = "Give an https:// address without spaces: it stands in every alert."
  }
}

variable "services" {
  description = "The services that are watched: a name, such as `orders`, with the name of its container app and its least number of replicas. The apps in `earlier_app_names` run its earlier versions; all alerts watch them, except the two that count a service's replicas. If the app is `autoscaled`, an alert also watches its scale rule."
  type = map(object({
    app_name          = string
    min_replicas      = number
    earlier_app_names = optional(list(string), [])
    autoscaled        = optional(bool, false)
  }))
  nullable = false

  validation {
    condition     = length(var.services) > 0
    error_message = "Name at least one service: without one nothing is watched."
  }

  validation {
    condition     = alltrue([for name, s in var.services : can(regex("^[a-z][a-z0-9-]{0,30}$", name)) && can(regex("^[a-z]([a-z0-9-]{0,30}[a-z0-9])?$", s.app_name))])
    error_message = "services has a name that no service or container app can have. Write lower-case letters, digits and '-', at most 32 characters, with a letter first."
  }

  validation {
    condition     = length(distinct([for s in values(var.services) : s.app_name])) == length(var.services)
    error_message = "One app_name stands twice. Write for each service the name of its own container app."
  }

  validation {
    condition     = alltrue([for s in values(var.services) : try(s.min_replicas >= 2 && floor(s.min_replicas) == s.min_replicas, false)])
    error_message = "min_replicas is below 2 or no whole number: a single replica has no peer that could take its work over. Write 2 or more."
  }
}

variable "workspace_resource_id" {
  description = "The Log Analytics workspace that has the logs."
  type        = string
  nullable    = false
}

variable "database" {
  description = "The server whose disk, processors and connections are watched, and how many connections its clients may share."
  type        = object({ resource_id = string, connections = number })
  default     = null
}

variable "tags" {
  description = "Tags of everything that the module creates."
  type        = map(string)
  default     = {}
  nullable    = false
}

variable "tuning" {
  description = "Changes to single alerts, by their name in `alerts.json`. `mute_minutes` and `auto_mitigation` exclude each other; severity 1 cannot be turned off, and the evaluation of the two recovery alerts is fixed."
  type = map(object({
    enabled            = optional(bool, true)
    evaluation_minutes = optional(number)
    window_minutes     = optional(number)
    mute_minutes       = optional(number)
    auto_mitigation    = optional(bool)
  }))
  default  = {}
  nullable = false

  validation {
    condition     = alltrue([for key in keys(var.tuning) : contains(keys(local.catalogue), key)])
    error_message = "tuning names an alert that does not exist. Write one of ${join(", ", keys(local.catalogue))}."
  }

  validation {
    condition     = alltrue([for key, t in var.tuning : t.enabled || try(local.catalogue[key].severity, 0) != 1])
    error_message = "An alert of severity 1 stays on. Leave enabled out and repair its cause, or mute it for longer with mute_minutes."
  }

  validation {
    condition     = alltrue([for key, t in var.tuning : !try(local.catalogue[key].pinned, false) || (t.evaluation_minutes == null && t.window_minutes == null)])
    error_message = "workflow_recovery_exhausted and workflow_recovery_settlement are evaluated every 5 minutes over 10: leave evaluation_minutes and window_minutes out."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : t.mute_minutes == null || t.auto_mitigation != true])
    error_message = "mute_minutes and auto_mitigation exclude each other: Azure would refuse them when they are applied. Set one."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : t.evaluation_minutes == null || try(contains(["5", "10", "15", "30", "45", "60", "120", "180", "240", "300", "360", "1440"], tostring(t.evaluation_minutes)), false)])
    error_message = "evaluation_minutes is none that Azure takes, or 1, which would look before the lines have arrived. Write one of 5, 10, 15, 30, 45, 60, 120, 180, 240, 300, 360, 1440."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : t.window_minutes == null || try(t.window_minutes <= 2880, false)])
    error_message = "window_minutes is longer than the 48 hours that a query can look back. Write 2880 or less."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : t.window_minutes == null || try(t.window_minutes > 2880, false) || try(contains(["10", "15", "30", "45", "60", "120", "180", "240", "300", "360", "1440", "2880"], tostring(t.window_minutes)), false)])
    error_message = "window_minutes is none that Azure takes. Write one of 10, 15, 30, 45, 60, 120, 180, 240, 300, 360, 1440, 2880."
  }

  validation {
    condition     = alltrue([for t in values(var.tuning) : t.mute_minutes == null || try(contains(["5", "10", "15", "30", "45", "60", "120", "180", "240", "300", "360", "1440", "2880"], tostring(t.mute_minutes)), false)])
    error_message = "mute_minutes is none that Azure takes. Write one of 5, 10, 15, 30, 45, 60, 120, 180, 240, 300, 360, 1440, 2880."
  }

  validation {
    condition = alltrue([
      for key, t in var.tuning :
      try(coalesce(t.window_minutes, local.catalogue[key].window_minutes) >= 2 * coalesce(t.evaluation_minutes, local.catalogue[key].evaluation_minutes), true)
    ])
    error_message = "window_minutes is less than twice evaluation_minutes: lines arrive minutes late, and a window that just fits misses them. Write a longer window or a shorter evaluation."
  }

  validation {
    condition = alltrue([
      for key, t in var.tuning :
      t.mute_minutes == null || try(t.mute_minutes >= coalesce(t.window_minutes, local.catalogue[key].window_minutes), true)
    ])
    error_message = "mute_minutes is less than window_minutes: windows overlap, and one line would page twice. Write mute_minutes of at least window_minutes."
  }
}

variable "further_databases" {
  description = "More servers like `database`, by a name for their alerts."
  type        = map(object({ resource_id = string, connections = number }))
  default     = {}
  nullable    = false
}
