output "access" {
  description = "The command with which a person on call opens the operator's prompt; null without a console."
  value       = one(module.console[*].access)
}

output "apps" {
  description = "The Deployments, by service: the name, the selector of the pods, the address of the Service if there is one, and the name and selector of each earlier version."
  value       = { for name, service in module.service : name => { name = service.name, selector = service.selector, url = service.url, earlier_versions = service.earlier_versions } }
}

output "connections" {
  description = "The connection budget: what all services, the APIs and the reserve may open, and what the server has."
  value       = { wanted = local.wanted, available = local.database.connections }

  precondition {
    condition     = local.wanted <= local.database.connections
    error_message = <<-EOT
      The services may open ${local.wanted} connections (${join(", ", local.budget_items)}), and the server has ${local.database.connections}. Each worker counts twice, because a rollout can double them for a while, and one that gets no connection exits. Any of these helps:

      - Raise max_connections of the server, and the number of connections that you give this module.
      - ${join("\n- ", local.budget_advice)}
    EOT
  }
}

output "console" {
  description = "The address of the console within the cluster; null without one."
  value       = one(module.console[*].url)
}

output "installation" {
  description = "The name by which the databases know this installation."
  value       = local.installation
}

output "namespace" {
  description = "The `name` and the `uid` of the namespace. The UID is null unless the foundation has it."
  value       = { name = local.namespace, uid = var.foundation.namespace.uid }
}

output "scrape_configs" {
  description = "The two scrape jobs of this installation as YAML, for a Prometheus without the operator. The console's job reads its token from the file `kesita-NAMESPACE-NAME.token`."
  value       = yamlencode({ scrape_configs = local.scrape_configs })
}

output "service_accounts" {
  description = "The name of the workers' ServiceAccount, for each key of `apps`."
  value       = { for name, service in module.service : name => service.service_account }
}
