output "access" {
  description = "The command with which a person on call opens the operator's prompt."
  value       = module.application.access
}

output "apps" {
  description = "The workers, by service."
  value       = module.application.apps
}

output "namespace" {
  description = "The name and the UID of the namespace."
  value       = module.application.namespace
}

output "url" {
  description = "The address of the application's own routes within the cluster."
  value       = module.application.url
}

output "scrape_configs" {
  description = "The jobs with which Prometheus scrapes the workers and the console."
  value       = module.application.scrape_configs
}
