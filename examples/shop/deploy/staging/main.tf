# The namespace and its Secrets. No password reaches the state.
module "foundation" {
  source = "../../../../modules/kubernetes_foundation"

  name          = "shop"
  namespace     = "shop-staging"
  administrator = "postgres"
  services      = { shop = { secrets = ["PARTNER_URL"] } }
  secret_values = var.secrets
  revisions     = {} # a changed value counts only with a new revision, as in { "shop/NAME" = 2 }
}

# The migration, the workers, the console and the alerts. Terraform silently drops a misspelt member, so compare new ones with
# https://github.com/kesita/platform/blob/main/infra/kubernetes/README.md
module "workers" {
  source = "../../../../infra/kubernetes"

  services = {
    shop = {
      image                 = "shop"
      replicas              = { min = 2 }
      replay_check          = true
      expose                = {} # a Service for your own routes
      environment_variables = {}
      migration             = { image = "shop", timeout_seconds = 300 } # the replay check has the same time
      extra_connections     = 10                                        # the size of your own pools

      adopted = {
        application           = "shop"
        create_database       = true
        port                  = 3000
        database_url_variable = "SHOP_DB"
        metrics_path          = "/internal/metrics"
        health                = { startup = "/internal/health/startup", liveness = "/internal/health/live", readiness = "/internal/health/ready" }
      }
    }
  }

  foundation = merge(module.foundation.foundation, {
    registry = { login_server = "registry.example.com/acme" }
    database = merge(module.foundation.database, { host = "postgres.example.com", connections = 400 })
    services = { shop = merge(module.foundation.services.shop, { database = "shop_staging" }) }

    ephemeral_storage       = "1Gi"
    share_process_namespace = true # lets the staging test kill and freeze a worker
  })

  release          = var.release
  start_seconds    = 100 # the apply fails if a new pod is not ready by then
  runbook_base_url = "https://github.com/kesita/platform/blob/main/docs/runbooks"
}
