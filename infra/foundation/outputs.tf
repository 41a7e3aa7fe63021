output "foundation" {
  description = "The input `foundation` of infra/workers. It holds no secret."
  value = {
    name                     = azurerm_resource_group.this.name
    location                 = var.location
    tags                     = var.tags
    action_group_resource_id = coalesce(var.on_call.action_group_resource_id, one(azurerm_monitor_action_group.this[*].id))
    network_resource_id      = module.network.resource_id
    key_vault_uri            = module.vault.uri
    environment              = module.environment
    registry                 = module.registry
    identities               = module.identities.identities
    console_token            = module.vault.secret_ids["console-token"]

    database = {
      resource_id            = module.postgres.resource_id
      host                   = module.postgres.fqdn
      connections            = module.postgres.connections
      administrator          = module.postgres.administrator_login
      administrator_password = module.vault.secret_ids["administrator"]
      entra_tenant_id        = try(var.database.entra_administrator.tenant_id, "") # empty: no Entra authentication
    }

    services = {
      for service in keys(var.services) : service => {
        passwords = { for login, name in local.passwords[service] : login => module.vault.secret_ids[name] }
        secrets   = { for variable, name in local.named[service] : variable => module.vault.secret_ids[name] }

        adopted     = var.services[service].adopted
        autoscaling = var.services[service].autoscaling

        further_databases = [
          for server in [for i, _ in var.services[service].further_databases : module.further_postgres["${service}-${i + 2}"]] :
          { resource_id = server.resource_id, host = server.fqdn, connections = server.connections }
        ]
      }
    }
  }

  # modules/postgres compares the subnets too, but only during the apply if this plan creates the network.
  precondition {
    condition     = endswith(lower(module.postgres.delegated_subnet_resource_id), "/virtualnetworks/${var.name}/subnets/database")
    error_message = "The database server is in a network that this module did not create, and cannot be moved. Follow docs/upgrade.md."
  }
}
