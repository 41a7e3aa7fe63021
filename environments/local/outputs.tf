output "console" {
  description = "The console as this machine sees it, with its token."
  sensitive   = true
  value       = "http://me:${local.passwords["console"]}@127.0.0.1:${docker_container.console.ports[0].external}"
}

output "database_urls" {
  description = "Databases as this machine sees them, by service and login: api submits work, reader looks, worker is fenced, owner migrates and repairs."
  sensitive   = true
  value = {
    for service in local.services : service => {
      for kind in ["api", "reader", "worker", "owner"] : kind =>
      "postgres://${service}_${kind}:${local.passwords["${service}_${kind}"]}@127.0.0.1:${docker_container.postgres.ports[0].external}/${service}?sslmode=disable"
    }
  }
}

output "provider" {
  description = "The summary provider, as this machine sees it."
  value       = "http://127.0.0.1:${docker_container.provider.ports[0].external}"
}

output "workers" {
  description = "The service of each worker, by the name of its container."
  value       = { for key, service in local.replicas : docker_container.worker[key].name => service }
}
