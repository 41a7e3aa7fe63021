variable "release" {
  description = "The image that runs. kesita release writes it into release.auto.tfvars.json."
  type        = object({ images = map(object({ digest = string })) })
  nullable    = false
}

# export TF_VAR_secrets='{"administrator": "...", "shop/PARTNER_URL": "..."}'
variable "secrets" {
  description = "The values of new or changed secrets. Only the plan and the apply that write them need it."
  type        = map(string)
  default     = null
  ephemeral   = true
  sensitive   = true
}
