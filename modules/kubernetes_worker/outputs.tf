output "connections" {
  description = "Connections that the service opens at most: the most replicas and those of earlier versions, twice while a release replaces them, and the migration. The replay check ends before the rollout, and uses that room."
  value       = 2 * sum(concat([local.replicas.max * local.worker_connections], local.earlier_connections)) + local.runtime.migration_connections
}

output "earlier_versions" {
  description = "For each kept version, the name of its Deployment and the label selector of its pods."
  value = {
    for version, deployment in kubernetes_deployment_v1.earlier : version => {
      name     = deployment.metadata[0].name
      selector = join(",", [for label, value in local.earlier_selectors[version] : "${label}=${value}"])
    }
  }
}

output "name" {
  description = "Name of the Deployment."
  value       = kubernetes_deployment_v1.this.metadata[0].name
}

output "replicas" {
  description = "The bounds of the number of replicas."
  value       = local.replicas
}

output "selector" {
  description = "The label selector of the workers' pods, for `kubectl --selector`."
  value       = join(",", [for label, value in local.selector : "${label}=${value}"])
}

output "service_account" {
  description = "The name of the workers' ServiceAccount."
  value       = local.service_account
}

output "url" {
  description = "The address of the Service within the cluster; null without `expose`."
  value       = one([for service in kubernetes_service_v1.this : "http://${service.metadata[0].name}.${var.namespace}.svc:${var.expose.port}"])
}
