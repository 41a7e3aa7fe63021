output "access" {
  description = "The command with which a person on call opens the operator's prompt."
  value       = module.workers.access
}

output "apps" {
  description = "The workers, by service."
  value       = module.workers.apps
}

output "console" {
  description = "The address of the console within the cluster."
  value       = module.workers.console
}
