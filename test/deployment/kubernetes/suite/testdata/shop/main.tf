# A root that is written by hand, for a namespace and Secrets that exist already.
module "workers" {
  source = "../../../../../../infra/kubernetes"

  services = {
    shop = {
      adopted = {
        port                  = 3000
        database_url_variable = "SHOP_DB"
        metrics_path          = "/internal/metrics"
        health = {
          startup   = "/internal/health/startup"
          liveness  = "/internal/health/live"
          readiness = "/internal/health/ready"
        }
      }

      required_variables = ["PARTNER_URL"]
      expose             = {}
      extra_connections  = 4 # the shop's own pool

      # A deploy is refused if an unfinished order does not fit the new code. Otherwise the orders move to the new version.
      replay_check   = true
      move_workflows = true
    }
  }

  foundation       = var.foundation
  release          = var.release
  runbook_base_url = var.runbook_base_url
}
