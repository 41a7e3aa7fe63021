mock_provider "azurerm" {}

run "one_server_holds_a_second_environment" {
  command = plan

  variables {
    services = {
      orders = { database = "staging_orders" }
      search = { logins = { api = "portal" }, migration = { image = "search" } }
    }
  }

  assert {
    condition = { for name, args in local.migration_args : name => join(" ", args) } == {
      orders = "migrate --service orders --worker-login staging_orders_worker --api-login staging_orders_api --reader-login staging_orders_reader"
      search = "migrate --api-login portal"
    }
    error_message = "the migration is told each name that is not the default"
  }

  assert {
    condition     = local.databases.orders.logins.owner == "staging_orders_owner" && local.installation == "kesita"
    error_message = "the logins follow the database, and the installation has the foundation's name"
  }
}

run "an_adopted_application_on_its_own_server_takes_none_of_the_budget" {
  command = plan

  variables {
    services   = { orders = {}, search = { adopted = { database_host = "own.example.org" }, logins = { owner = "Search" } } }
    foundation = merge(var.foundation, { services = merge(var.foundation.services, { search = { adopted = true, secrets = {}, passwords = { owner = var.foundation.services.search.passwords.owner } } }) })
  }

  assert {
    condition     = output.connections.wanted == module.service["orders"].connections + 40 + 20
    error_message = "only orders counts"
  }

  assert {
    condition     = toset(values(local.databases.search.logins)) == toset(["Search"]) && local.apps.search.host == "own.example.org"
    error_message = "one login, on that server"
  }
}

run "refuses_an_earlier_version_that_the_server_cannot_hold" {
  command = plan

  variables {
    services = { orders = { earlier_versions = { v1 = { digest = var.release.images.orders.digest } } }, search = {} }
  }

  expect_failures = [output.connections]
}

run "refuses_what_the_foundation_has_not_prepared_and_names_that_collide" {
  command = plan

  variables {
    services = {
      orders = { adopted = {}, logins = { api = "second" }, database = "one", autoscaling = {} }
      search = { database = "one", logins = { reader = "Capital" }, earlier_versions = { v1 = { digest = "v1" } } }
    }
  }

  expect_failures = [var.services]
}

run "an_adopted_application_needs_one_image_and_no_reserve_for_apis" {
  command = plan

  variables {
    services   = { orders = { adopted = { journal_connections = 7 } } }
    foundation = merge(var.foundation, { services = { orders = { adopted = true, secrets = {}, passwords = { owner = var.foundation.services.orders.passwords.owner } } } })
    release    = { images = { orders = var.release.images.orders } }
  }

  assert {
    condition     = local.migration_image.orders == "orders" && local.console_image == "orders"
    error_message = "the release needs no kesita"
  }

  assert {
    condition     = output.connections.wanted == 2 * 2 * (7 + 7 + 10) + 5 + 20
    error_message = "its workers, the migration and the reserve"
  }
}
