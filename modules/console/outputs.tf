output "access" {
  description = "The command that opens the operator's prompt with all logins set."
  value       = "az containerapp exec -g ${var.resource_group_name} -n ${var.name} --command '${join(" ", coalescelist(coalesce(var.command, []), [var.program]))} shell'"
}

output "resource_id" {
  description = "The app."
  value       = azurerm_container_app.this.id
}
