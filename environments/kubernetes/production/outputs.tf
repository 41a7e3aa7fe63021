output "access" {
  description = "The command with which a person on call opens the operator's prompt."
  value       = module.workers.access
}

output "apps" {
  description = "The workers, by service."
  value       = module.workers.apps
}

output "connections" {
  description = "What may be opened, and what the server has."
  value       = module.workers.connections
}

output "console" {
  description = "The address of the console within the cluster."
  value       = module.workers.console
}

output "database_host" {
  description = "Host of the database server."
  value       = var.foundation.database.host
}

output "namespace" {
  description = "The namespace of the workers."
  value       = var.foundation.namespace.name
}

output "registry" {
  description = "Where the images are pushed to."
  value       = var.foundation.registry.login_server
}

output "scrape_configs" {
  description = "The scrape jobs for a Prometheus without the operator."
  value       = module.workers.scrape_configs
}
