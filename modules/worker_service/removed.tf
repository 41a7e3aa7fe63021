# An earlier release created the identity and its roles here; now the caller passes them in. The running revision still uses the old
# ones, so Terraform forgets them without deleting them. See docs/upgrade.md.
removed {
  from = azurerm_user_assigned_identity.this

  lifecycle {
    destroy = false
  }
}

removed {
  from = azurerm_role_assignment.pull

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

removed {
  from = terraform_data.secret_values

  lifecycle {
    destroy = false
  }
}
