# The namespace, the database, the migration, two workers, the console and the alerts. All inputs are listed in
# https://github.com/kesita/platform/blob/main/infra/application/README.md
module "application" {
  source = "../../../../infra/application"

  name        = "invoices"
  environment = "production"
  image       = "registry.example.com/acme/invoices"
  release     = var.release
  schema      = "invoices"

  database_host        = "postgres.example.com"
  database_connections = 220

  environment_variables = {}
  secrets               = ["MAIL_URL"]
  secret_values         = jsondecode(var.secrets)
  revisions             = {} # a changed secret counts only with a new revision, as in { "invoices/NAME" = 2 }

  runbook_base_url = "https://github.com/kesita/platform/blob/main/docs/runbooks"
}
