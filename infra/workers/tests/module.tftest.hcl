mock_provider "azurerm" {}

run "the_budget_counts_everybody" {
  command = plan

  assert {
    condition     = output.connections.wanted == sum(values(module.service)[*].connections) + 40 + 20
    error_message = "services, APIs and reserve"
  }
}

run "a_further_database_has_workers_of_its_own" {
  command = plan

  variables {
    foundation = merge(var.foundation, {
      services = merge(var.foundation.services, {
        orders = merge(var.foundation.services.orders, {
          further_databases = [for host in ["second", "third"] : { resource_id = "${var.foundation.database.resource_id}-${host}", host = "${host}.postgres.database.azure.com", connections = 385 }]
        })
      })
    })
  }

  assert {
    condition     = { for name, app in module.service : app.name => split(".", local.apps[name].host)[0] } == { kesita-search = "kesita", kesita-orders = "kesita", kesita-orders-2 = "second", kesita-orders-3 = "third" }
    error_message = "one app for each database"
  }

  assert {
    condition     = output.connections.wanted == module.service["orders"].connections + module.service["search"].connections + 40 + 20
    error_message = "they take no connection of the first server"
  }
}

run "refuses_replicas_that_the_server_cannot_hold" {
  command = plan

  variables {
    services = { orders = { replicas = { max = 4 } }, search = {} }
  }

  expect_failures = [output.connections]
}

run "refuses_an_unknown_service_and_no_reserve" {
  command = plan

  variables {
    services          = { Shop = { image = "orders" } }
    other_connections = { reserve = 0 }
  }

  expect_failures = [var.services, var.other_connections]
}

run "refuses_a_tag" {
  command = plan

  variables {
    release = { images = merge(var.release.images, { orders = { digest = "v1" } }) }
  }

  expect_failures = [var.release]
}

run "refuses_a_console_whose_image_is_not_in_the_release" {
  command = plan

  variables {
    release = { images = { orders = var.release.images.orders, search = var.release.images.search } }
  }

  expect_failures = [var.release]
}

run "the_release_says_how_an_image_starts_unless_the_service_does" {
  command = plan

  variables {
    release  = { images = { for name, image in var.release.images : name => merge(image, { command = ["/app/${name}"], args = ["serve"] }) } }
    services = { orders = { args = ["work"] }, search = {} }
  }

  assert {
    condition     = [for start in local.worker_start : join(" ", start.command, start.args)] == ["/app/orders work", "/app/search serve"]
    error_message = "a service's own arguments take precedence"
  }

  assert {
    condition     = endswith(output.access, "'/app/kesita shell'")
    error_message = "the prompt has the command of the console's image"
  }
}
