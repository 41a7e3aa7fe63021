# Azure may report success for a revision that never starts, and keep the old one running. After a failure the next apply waits again.
resource "terraform_data" "ready" {
  provisioner "local-exec" {
    command     = "sh await-revision.sh"
    working_dir = "${path.module}/../shared"
    environment = { RESOURCE = azurerm_container_app.this.id, IMAGE = var.image }
  }

  lifecycle {
    replace_triggered_by = [azurerm_container_app.this] # a plan does not know the name of the next revision
  }
}
