# The first of two states: network, vault, registry and database server. Kesita's docs/deploy.md says how to apply it.
module "foundation" {
  source = "../../../../infra/foundation"

  services = {
    shop = { adopted = true, autoscaling = true, secrets = ["PARTNER_URL"] }
  }

  database = { server_version = "17", high_availability = "Disabled", storage_mb = 32768, max_connections = 500 }

  name                     = var.site.name
  global_name              = var.site.global_name
  location                 = var.site.location
  on_call                  = { email = var.site.on_call_email }
  role_propagation_seconds = var.role_propagation_seconds
  secret_values            = var.secret_values
  secret_versions          = var.secret_versions
}
