# The second of two states: everything that a release changes. One image is the worker, the migration and the console.
module "workers" {
  source = "../../../../infra/workers"

  services = {
    shop = {
      adopted = {
        port                  = 3000
        database_url_variable = "SHOP_DB"
        health = {
          startup   = "/internal/health/startup"
          liveness  = "/internal/health/live"
          readiness = "/internal/health/ready"
        }
      }

      secret_variables  = ["PARTNER_URL"]
      extra_connections = 4 # the shop's own pool
      expose            = {}
      replicas          = { min = 2, max = 4 }
      autoscaling       = {}
      replay_check      = true
    }
  }

  foundation       = var.foundation
  release          = var.release
  runbook_base_url = var.runbook_base_url
}
