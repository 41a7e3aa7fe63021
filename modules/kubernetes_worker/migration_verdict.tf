# Terraform reads nothing after a Job has failed, and the provider's error has no reason. So after two failed pods, a third one exits
# at once with status 0, and the apply fails here with what Kubernetes has kept of the others. An indexed Job tells each pod how many
# have failed before it. If the third pod fails too, for example because the image cannot start, the provider reports the failure.
locals {
  shows_failure   = var.migration == null ? false : coalesce(var.migration.show_failure, var.replay_check)
  migration_tries = 2 # provision.GivenUp has the same number
  failure_count   = "batch.kubernetes.io/job-index-failure-count"

  migration_pods = [
    for pod in flatten(data.kubernetes_resources.migration[*].objects) : {
      succeeded = pod.status.phase == "Succeeded"
      tried     = try(tonumber(pod.metadata.annotations[local.failure_count]), 0) < local.migration_tries
      problem   = try(pod.status.message, null) # such as a timeout or an eviction
      end       = try([for status in pod.status.containerStatuses : status.state.terminated if status.name == "migrate"][0], null)
    } if pod != null
  ]

  migration_failures = distinct([
    for pod in local.migration_pods : join("\n", compact([
      pod.problem, try(trimspace(pod.end.message), null), try("(${pod.end.reason}, exit status ${pod.end.exitCode})", null),
    ])) if !pod.succeeded
  ])
}

data "kubernetes_resources" "migration" {
  count = local.shows_failure ? 1 : 0

  api_version    = "v1"
  kind           = "Pod"
  namespace      = var.namespace
  label_selector = "job-name=${basename(kubernetes_job_v1.migration[0].id)}"
}

# The verdict is kept in the state, because the cluster may delete the finished pods at any time.
resource "terraform_data" "migration_verdict" {
  count = local.shows_failure ? 1 : 0

  triggers_replace = kubernetes_job_v1.migration[0].id

  input = anytrue([for pod in local.migration_pods : pod.succeeded && pod.tried]) ? "passed" : coalesce(
    join("\n\n", local.migration_failures), "Its pods were deleted before Terraform could read them."
  )

  lifecycle {
    ignore_changes = [input]

    postcondition {
      # With self.output in the condition, Terraform would print the log a second time.
      condition     = lookup(self, "output", "") == "passed"
      error_message = <<-EOT
        The migration of ${var.name} failed. Its workers have not changed.

          ${indent(2, self.output)}

        Correct the cause, and apply again. In a rollback to an image that refuses the newer schema, name its digest in skip_migration_for (migration.skip_for in the other modules). For the whole log:

          kubectl -n ${var.namespace} logs --tail=-1 -l job-name=${basename(self.triggers_replace)}
      EOT
    }
  }
}
