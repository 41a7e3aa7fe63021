# An earlier release granted the right to pull here; now modules/identities does. Running apps still need the old roles,
# so Terraform forgets them without deleting them. See docs/upgrade.md.
removed {
  from = azurerm_role_assignment.pull

  lifecycle {
    destroy = false
  }
}
