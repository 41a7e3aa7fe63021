mock_provider "azurerm" {}

run "a_new_server_is_private_logged_and_survives_its_zone" {
  command = plan

  assert {
    condition     = azurerm_postgresql_flexible_server.this.version == "17" && azurerm_postgresql_flexible_server.this.high_availability[0].mode == "ZoneRedundant"
    error_message = "17, with a standby in another zone"
  }

  assert {
    condition     = !azurerm_postgresql_flexible_server.this.public_network_access_enabled && azurerm_postgresql_flexible_server_configuration.this["require_secure_transport"].value == "on"
    error_message = "private and encrypted"
  }

  assert {
    condition     = azurerm_postgresql_flexible_server_configuration.this["max_prepared_transactions"].value == "0" && azurerm_postgresql_flexible_server_configuration.this["idle_in_transaction_session_timeout"].value == "60000"
    error_message = "nothing holds a lease row for ever"
  }

  assert {
    condition     = one(azurerm_monitor_diagnostic_setting.this.enabled_log).category == "PostgreSQLLogs"
    error_message = "its log reaches the workspace"
  }

  assert {
    condition     = output.connections == 385 && azurerm_postgresql_flexible_server.this.maintenance_window[0].start_hour == 3
    error_message = "Azure keeps 15 connections, and restarts at night"
  }
}

run "version_zone_and_backup_are_choices" {
  command = plan

  variables {
    name              = "restored"
    server_version    = "15"
    high_availability = "SameZone"
    zone              = "3"
    lock              = { kind = "CanNotDelete" }
    restore           = { source_server_resource_id = "/subscriptions/00000000-0000-0000-0000-000000000001/resourceGroups/kesita/providers/Microsoft.DBforPostgreSQL/flexibleServers/kesita", point_in_time = "2026-01-01T00:00:00Z", geo = true }
  }

  assert {
    condition     = azurerm_postgresql_flexible_server.this.version == "15" && azurerm_postgresql_flexible_server.this.zone == "3" && azurerm_postgresql_flexible_server.this.high_availability[0].mode == "SameZone"
    error_message = "as written"
  }

  assert {
    condition     = azurerm_postgresql_flexible_server.this.create_mode == "GeoRestore" && length(azurerm_management_lock.this) == 1
    error_message = "restored and locked"
  }
}

run "b2s_has_the_connections_that_azure_lists" {
  command = plan

  variables {
    sku_name          = "B_Standard_B2s"
    high_availability = "Disabled"
    max_connections   = 429
  }

  assert {
    condition     = local.sku_connections == 429
    error_message = "as on Azure's page of limits"
  }
}

run "b2ms_has_the_connections_that_azure_lists" {
  command = plan

  variables {
    sku_name          = "B_Standard_B2ms"
    high_availability = "Disabled"
    max_connections   = 859
  }

  assert {
    condition     = local.sku_connections == 859
    error_message = "as on Azure's page of limits"
  }
}

run "b8ms_has_the_connections_that_azure_lists" {
  command = plan

  variables {
    sku_name          = "B_Standard_B8ms"
    high_availability = "Disabled"
    max_connections   = 3437
  }

  assert {
    condition     = local.sku_connections == 3437
    error_message = "as on Azure's page of limits"
  }
}

run "refuses_what_azure_would_refuse" {
  command = plan

  variables {
    administrator_password       = "only lower-case letters"
    high_availability            = "Yes"
    lock                         = { kind = "ReadOnly" }
    max_connections              = 5001
    private_dns_zone_resource_id = "/privateDnsZones/kesita.postgres.database.azure.com"
    restore                      = { source_server_resource_id = "/flexibleServers/kesita", point_in_time = "" }
    server_version               = "14"
    storage_mb                   = 4194304
  }

  expect_failures = [var.administrator_password, var.high_availability, var.lock, var.max_connections, var.private_dns_zone_resource_id, var.restore, var.server_version, var.storage_mb]
}

run "refuses_a_burstable_standby" {
  command = plan

  variables {
    sku_name = "B_Standard_B2s"
  }

  expect_failures = [var.high_availability]
}
