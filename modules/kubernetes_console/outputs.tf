locals {
  quoted_command = [for word in var.command : can(regex("^[\\w./=:-]+$", word)) ? word : "'${replace(word, "'", "'\\''")}'"]
  program        = coalesce(join(" ", local.quoted_command), var.program)
}

output "access" {
  description = "The command that opens the operator's prompt with all logins set."
  value       = "kubectl exec -it -n ${var.namespace} deployment/${kubernetes_deployment_v1.this.metadata[0].name} -- ${local.program} shell"
}

output "url" {
  description = "The address of the console within the cluster."
  value       = "http://${kubernetes_service_v1.this.metadata[0].name}.${var.namespace}.svc:${local.port}"
}
