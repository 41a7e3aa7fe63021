variable "release" {
  description = "The image that runs. kesita release writes it into release.auto.tfvars.json."
  type = object({
    images = map(object({ digest = string, command = optional(list(string)), args = optional(list(string)), user = optional(number) }))
  })
  nullable = false
}

# export TF_VAR_secrets='{"administrator": "...", "invoices/MAIL_URL": "..."}'
variable "secrets" {
  description = "The values of new or changed secrets, as a JSON object. Only the plan and the apply that write them need it."
  type        = string # Terraform would read a map as HCL, in which some characters of a password have a meaning
  default     = "null"
  ephemeral   = true
  sensitive   = true

  validation {
    condition     = can(tomap(jsondecode(var.secrets)))
    error_message = "TF_VAR_secrets must be a JSON object whose values are strings."
  }
}
