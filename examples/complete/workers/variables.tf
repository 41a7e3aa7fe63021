variable "foundation" {
  description = "From foundation.auto.tfvars.json, the output of ../foundation."
  type        = any
  nullable    = false
}

variable "release" {
  description = "Which images run: release.auto.tfvars.json, which holds nothing else."
  type = object({
    images = map(object({ digest = string, command = optional(list(string)), args = optional(list(string)), user = optional(number) }))
  })
  nullable = false
}

variable "runbook_base_url" {
  description = "Where the people on call can read docs/runbooks."
  type        = string
  nullable    = false
}
