output "apps" {
  description = "The Container Apps, by service: that of its first database, its address if it has `expose`, and the names of the apps of its earlier versions."
  value = {
    for name, service in module.service :
    name => { id = service.resource_id, name = service.name, url = service.url, earlier_versions = service.earlier_versions } if contains(keys(var.services), name)
  }
}

output "connections" {
  description = "The connection budget: what all services, the APIs and the reserve may open, and what the server has."
  value       = { wanted = local.wanted, available = local.database.connections }

  precondition {
    condition     = local.wanted <= local.database.connections
    error_message = <<-EOT
      The services may open ${local.wanted} connections (${join(", ", local.budget_items)}), and the server has ${local.database.connections}. Each worker counts twice, because a rollout can double them for a while, and one that gets no connection exits. Any of these helps:

      - Raise database.max_connections in the foundation, and apply that first.
      - ${join("\n- ", local.budget_advice)}
    EOT
  }
}

output "access" {
  description = "The command with which a person on call opens the operator's prompt; null without a console."
  value       = one(module.console[*].access)
}

output "console" {
  description = "The address of the console; null without one."
  value       = var.console.enabled ? local.console.url : null
}
