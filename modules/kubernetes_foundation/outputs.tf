locals {
  # coalesce tells a first plan that the UID, which it does not know yet, is not null.
  uid = coalesce(one(kubernetes_namespace_v1.this[*].metadata[0].uid), one(data.kubernetes_namespace_v1.existing[*].metadata[0].uid))

  services = {
    for name, service in var.services : name => {
      passwords = { for login in service.existing_logins : login => local.references["${name}/${login}"] }
      secrets   = { for variable in service.secrets : variable => local.references["${name}/${variable}"] }
    }
  }
}

output "database" {
  description = "The administrator and the certificate authority, for `foundation.database` of infra/kubernetes. Merge `host` and `connections` into it."
  value = {
    administrator          = var.administrator
    administrator_password = lookup(local.references, "administrator", null)
    certificate_authority  = one([for map in kubernetes_config_map_v1.certificate_authority : { config_map = map.metadata[0].name, verify_host = var.verify_host }])
  }
}

output "foundation" {
  description = "`name`, `namespace`, `services` and `secrets_revision`, for `foundation` of infra/kubernetes. Merge `registry`, `database` and any other member into it. It holds no secret."
  value = {
    name      = var.name
    namespace = { name = local.namespace, uid = local.uid }
    services  = local.services

    # A Secret that was deleted comes back with new values and a new time. The migration must then set the passwords, too.
    secrets_revision = jsonencode({
      for key, secret in kubernetes_secret_v1.generated : key => [secret.data_wo_revision, try(secret.metadata[0].annotations["kesita/planned-at"], null)]
    })
  }
}

output "services" {
  description = "The references to each service's given secrets, for `foundation.services.SERVICE` of infra/kubernetes. Merge the service's other members into it."
  value       = local.services
}
