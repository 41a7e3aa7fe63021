locals {
  # Azure's own maximum is about 107 connections for each GiB of memory. The size names the cores, and the series says how
  # much memory each of them has. B2s has half of that, and the smallest size has 50 connections.
  cores           = try(tonumber(regex("_[A-Z]+([0-9]+)", var.sku_name)[0]), 1)
  core_memory     = var.sku_name == "B_Standard_B2s" ? 2 : { B = 4, GP = 4, MO = 8 }[split("_", var.sku_name)[0]]
  sku_connections = local.cores == 1 ? 50 : min(5000, floor(107.42 * local.cores * local.core_memory))

  # What Azure keeps for itself, whatever max_connections is.
  reserved_connections = 15
}

resource "azurerm_postgresql_flexible_server" "this" {
  name                = var.name
  resource_group_name = var.resource_group_name
  location            = var.location
  version             = local.initial_version
  sku_name            = var.sku_name
  storage_mb          = var.storage_mb
  auto_grow_enabled   = true
  zone                = var.zone
  tags                = var.tags

  public_network_access_enabled = false
  delegated_subnet_id           = var.delegated_subnet_resource_id
  private_dns_zone_id           = var.private_dns_zone_resource_id

  administrator_login               = "kesita_administrator"
  administrator_password_wo         = var.administrator_password
  administrator_password_wo_version = var.administrator_password_version

  create_mode                       = var.restore == null ? null : var.restore.geo ? "GeoRestore" : "PointInTimeRestore"
  source_server_id                  = try(var.restore.source_server_resource_id, null)
  point_in_time_restore_time_in_utc = try(var.restore.point_in_time, null)

  authentication {
    active_directory_auth_enabled = var.entra_administrator != null
    password_auth_enabled         = true
    tenant_id                     = try(var.entra_administrator.tenant_id, null)
  }

  backup_retention_days        = var.backup.retention_days
  geo_redundant_backup_enabled = var.backup.geo_redundant

  dynamic "high_availability" {
    for_each = setsubtract([var.high_availability], ["Disabled"])
    content {
      mode = high_availability.value
    }
  }

  maintenance_window {
    day_of_week  = var.maintenance_window.day_of_week
    start_hour   = var.maintenance_window.start_hour
    start_minute = 0
  }

  timeouts {
    create = var.timeouts.create
    update = var.timeouts.update
    delete = var.timeouts.delete
  }

  lifecycle {
    ignore_changes = [
      # A failover swaps the zones, and a nearly full disk grows. An apply must undo neither.
      zone, high_availability[0].standby_availability_zone, storage_mb,
      # These only say how the server is created.
      create_mode, source_server_id, point_in_time_restore_time_in_utc, version,
      # The provider would answer a change of these with a new, empty server, and a state of an earlier release has no
      # terraform_data.protection yet that would stop it. The conditions below refuse such a change instead.
      name, resource_group_name, location, delegated_subnet_id, geo_redundant_backup_enabled, administrator_login,
    ]

    postcondition {
      condition = alltrue([
        self.name == var.name,
        lower(self.resource_group_name) == lower(var.resource_group_name),
        lower(replace(self.location, " ", "")) == lower(replace(var.location, " ", "")),
      ])
      error_message = "The server is ${self.name} in the group ${self.resource_group_name} in ${self.location}, and cannot be renamed or moved without losing its databases. Keep these values, or restore it into a new server (docs/restore.md)."
    }

    postcondition {
      condition     = lower(self.delegated_subnet_id) == lower(var.delegated_subnet_resource_id)
      error_message = "The server is in the subnet ${self.delegated_subnet_id}, and cannot be moved without losing its databases. Keep that subnet, or restore it into a new server (docs/restore.md)."
    }

    postcondition {
      condition     = self.geo_redundant_backup_enabled || !var.backup.geo_redundant
      error_message = "Only a new server can get geo-redundant backups. Leave backup.geo_redundant out, or restore into a new server (docs/restore.md)."
    }

    postcondition {
      condition     = tonumber(coalesce(var.server_version, self.version)) >= tonumber(self.version)
      error_message = "The server runs PostgreSQL ${self.version}, and Azure cannot lower a major version. Write server_version = \"${self.version}\", or leave it out."
    }
  }
}

resource "azurerm_postgresql_flexible_server_active_directory_administrator" "this" {
  count = var.entra_administrator == null ? 0 : 1

  server_name         = azurerm_postgresql_flexible_server.this.name
  resource_group_name = var.resource_group_name
  tenant_id           = var.entra_administrator.tenant_id
  object_id           = var.entra_administrator.object_id
  principal_name      = var.entra_administrator.principal_name
  principal_type      = var.entra_administrator.principal_type

  # The server does one thing at a time, and answers a second request with ServerBusy.
  depends_on = [azurerm_postgresql_flexible_server_configuration.this]
}

# Ends every plan that would delete or replace the server. It is a resource of its own so that it exists only once the server does:
# a creation that failed can be repeated. `terraform state rm` of this resource lifts it.
resource "terraform_data" "protection" {
  triggers_replace = azurerm_postgresql_flexible_server.this.id

  lifecycle {
    prevent_destroy = true
  }
}

resource "azurerm_monitor_diagnostic_setting" "this" {
  name                       = "logs"
  target_resource_id         = azurerm_postgresql_flexible_server.this.id
  log_analytics_workspace_id = var.workspace_resource_id

  enabled_log {
    category = "PostgreSQLLogs"
  }
}

resource "azurerm_management_lock" "this" {
  count = var.lock == null ? 0 : 1

  name       = var.lock.name
  scope      = azurerm_postgresql_flexible_server.this.id
  lock_level = var.lock.kind

  # It also locks these, so a destroy must remove it first.
  depends_on = [azurerm_monitor_diagnostic_setting.this, azurerm_postgresql_flexible_server_active_directory_administrator.this]
}
