output "access" {
  description = "The command with which a person on call opens the operator's prompt."
  value       = module.workers.access
}

output "apps" {
  description = "The workers, in the form that the staging test reads."
  value       = module.workers.apps
}

output "connections" {
  description = "The connections that the environment may open (`wanted`), and those that it has (`available`)."
  value       = module.workers.connections
}

output "console" {
  description = "The address of the console within the cluster."
  value       = module.workers.console
}

output "installation" {
  description = "The name by which the database knows this installation."
  value       = module.workers.installation
}

output "namespace" {
  description = "The `name` and the `uid` of the namespace."
  value       = module.workers.namespace
}

output "scrape_configs" {
  description = "The two scrape jobs as YAML, for a Prometheus without the operator."
  value       = module.workers.scrape_configs
}

output "service_account" {
  description = "The name of the workers' ServiceAccount."
  value       = module.workers.service_accounts[local.service]
}

output "service_name" {
  description = "The name of the workers' Service and Deployment, for example for an Ingress."
  value       = module.workers.apps[local.service].name
}

output "url" {
  description = "The address of the application's own routes within the cluster."
  value       = module.workers.apps[local.service].url
}
