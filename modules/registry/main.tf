resource "azurerm_container_registry" "this" {
  name                = var.name
  resource_group_name = var.resource_group_name
  location            = var.location
  tags                = var.tags

  sku                  = var.sku
  role_assignment_mode = var.role_assignment_mode

  # Whoever pulls or pushes has an identity: there is no password to leak.
  admin_enabled          = false
  anonymous_pull_enabled = false

  # No retention policy: it removes images without a tag, and earlier releases of kesita pushed theirs without one.

  lifecycle {
    # An earlier release set it for Premium. The provider would answer a change with a new, empty registry.
    ignore_changes = [zone_redundancy_enabled]
  }
}
