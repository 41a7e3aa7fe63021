# The namespace, the database, the migration, two workers, the console and the alerts. All inputs are listed in
# https://github.com/kesita/platform/blob/main/infra/application/README.md
module "application" {
  source = "../../../../infra/application"

  name        = "shop"
  environment = "production"
  image       = "registry.example.com/acme/shop"
  release     = var.release
  app_name    = "shop"
  port        = 3000
  path_prefix = "/internal"

  database_host         = "postgres.example.com"
  database_connections  = 220
  database_url_variable = "SHOP_DB"
  database_name         = "shop"
  existing_logins       = { owner = "shop" }

  environment_variables = {}
  secrets               = ["PARTNER_URL"]
  secret_values         = jsondecode(var.secrets)
  revisions             = {} # a changed secret counts only with a new revision, as in { "shop/NAME" = 2 }

  runbook_base_url = "https://github.com/kesita/platform/blob/main/docs/runbooks"
}
