# A root that is written by hand, for a namespace and Secrets that exist already.
module "workers" {
  source = "../../../../../../infra/kubernetes"

  services = {
    invoices = {
      migration             = { image = "invoices" }
      replay_check          = true
      environment_variables = { PAYMENT_TERM = "720h" }
      secret_variables      = ["MAIL_URL"]
      expose                = {} # a Service for the routes of routes.go
    }
  }

  console = { image = "invoices" }

  foundation       = var.foundation
  release          = var.release
  runbook_base_url = var.runbook_base_url
}
