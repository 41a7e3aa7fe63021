output "access" {
  description = "The command with which a person on call opens the operator's prompt."
  value       = module.workers.access
}

output "apps" {
  description = "The workers, by service."
  value       = module.workers.apps
}

output "namespace" {
  description = "The name and the UID of the namespace."
  value       = module.workers.namespace
}

output "scrape_configs" {
  description = "The jobs with which Prometheus scrapes the workers and the console."
  value       = module.workers.scrape_configs
}
