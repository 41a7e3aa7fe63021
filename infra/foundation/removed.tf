# An earlier release created the alerts here; now infra/workers does. The old alerts watch the old workers until those are gone,
# so Terraform forgets them without deleting them. See docs/upgrade.md.
removed {
  from = module.operations

  lifecycle {
    destroy = false
  }
}
