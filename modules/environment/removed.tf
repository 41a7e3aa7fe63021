# An earlier release created identities and their roles here; now modules/identities does. Running apps still use the old ones,
# so Terraform forgets them without deleting them. See docs/upgrade.md.
removed {
  from = azurerm_user_assigned_identity.this

  lifecycle {
    destroy = false
  }
}

removed {
  from = azurerm_role_assignment.secret

  lifecycle {
    destroy = false
  }
}
