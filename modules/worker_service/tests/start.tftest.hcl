mock_provider "azurerm" {}

variables {
  adopted      = {}
  command      = ["/app"]
  args         = ["serve"]
  replay_check = true
}

run "every_container_starts_with_the_command" {
  command = plan

  variables {
    migration        = merge(var.migration, { image = var.image, args = null })
    earlier_versions = { v1 = { image = var.image }, v2 = { image = var.image, command = ["/old"], args = ["work"] } }
  }

  assert {
    condition = [
      for container in [
        azurerm_container_app.this.template[0].container[0],
        azurerm_container_app.earlier["v1"].template[0].container[0],
        azurerm_container_app.earlier["v2"].template[0].container[0],
        azurerm_container_app_job.replay_check[0].template[0].container[0],
        azurerm_container_app_job.migration[0].template[0].container[0],
      ] : join(" ", container.command, container.args)
    ] == ["/app serve", "/app serve", "/old work", "/app serve", "/app adopt --application orders --yes"]
    error_message = "only workers and the check get the workers' arguments"
  }
}

run "a_skipped_migration_changes_nothing" {
  command = plan

  variables {
    migration = merge(var.migration, { skip_for = [split("@", var.migration.image)[1]] })
  }

  assert {
    condition     = join(" ", azurerm_container_app_job.migration[0].template[0].container[0].args) == "adopt --application orders"
    error_message = "the job is a dry run"
  }
}
