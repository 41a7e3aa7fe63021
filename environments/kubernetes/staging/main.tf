# Everything that a release changes. The cluster, the namespace, its Secrets and the database server exist before: see docs/kubernetes.md.
module "workers" {
  source = "../../../infra/kubernetes"

  services = {
    product = {
      replicas              = { min = 2 }
      replay_check          = true
      environment_variables = { QUEUE_CONCURRENCY = "4", PROVIDER_CONCURRENCY = "4" }
      required_variables    = ["PROVIDER_URL"]
      secret_variables      = ["PROVIDER_URL", "PROVIDER_KEY", "CONTROL_DATABASE_URL"]
    }
    corpus = {
      replicas              = { min = 2 }
      replay_check          = true
      environment_variables = { QUEUE_CONCURRENCY = "4" }
      secret_variables      = ["BLOB_URL"]
    }
  }

  foundation       = merge({ share_process_namespace = true }, var.foundation) # the tests signal workers through kubectl exec
  release          = var.release
  runbook_base_url = var.runbook_base_url
}
