# A Deployment without a number of replicas keeps the autoscaler's choice, but would begin with one pod. So the plan that switches
# autoscaling on still sets the minimum. It recognizes itself by the time that it stores here.
resource "terraform_data" "autoscaled_since" {
  count = var.autoscaling == null ? 0 : 1

  input = plantimestamp()

  lifecycle {
    ignore_changes = [input]
  }

  depends_on = [kubernetes_job_v1.migration, terraform_data.migration_verdict, terraform_data.replay_verdict]
}

locals {
  planned_replicas = alltrue([for since in terraform_data.autoscaled_since : since.input == plantimestamp()]) ? local.replicas.min : null
}

# The console says how many workers the backlog needs, so the target is one for each replica. There is no fallback: while the console
# or the database does not answer, the number of replicas stays as it is.
resource "kubernetes_manifest" "scaled_object" {
  count = var.autoscaling == null ? 0 : 1

  manifest = {
    apiVersion = "keda.sh/v1alpha1"
    kind       = "ScaledObject"
    metadata   = { name = var.name, namespace = var.namespace, labels = local.labels }

    spec = {
      scaleTargetRef  = { name = var.name }
      minReplicaCount = local.replicas.min
      maxReplicaCount = local.replicas.max

      advanced = {
        horizontalPodAutoscalerConfig = { behavior = { scaleDown = { stabilizationWindowSeconds = var.autoscaling.scale_down_after_seconds } } }
      }

      triggers = [{
        type              = "metrics-api"
        metricType        = "AverageValue"
        metadata          = { url = var.autoscaling.url, valueLocation = "workers", targetValue = "1", authMode = "bearer" }
        authenticationRef = { name = var.name }
      }]
    }
  }

  # KEDA refuses an object whose Deployment does not exist.
  depends_on = [kubernetes_deployment_v1.this, kubernetes_manifest.trigger_authentication]
}

resource "kubernetes_manifest" "trigger_authentication" {
  count = var.autoscaling == null ? 0 : 1

  manifest = {
    apiVersion = "keda.sh/v1alpha1"
    kind       = "TriggerAuthentication"
    metadata   = { name = var.name, namespace = var.namespace, labels = local.labels }
    spec       = { secretTargetRef = [{ parameter = "token", name = var.autoscaling.token.name, key = var.autoscaling.token.key }] }
  }
}
