mock_provider "kubernetes" {}

variables {
  services = { orders = { adopted = {} } }
  foundation = {
    name      = "shop"
    namespace = { name = "staging" }
    registry  = { login_server = "localhost" }
    database  = { host = "db", connections = 400, administrator = "postgres" }
    services  = { orders = {} }
  }
}

run "one_image_is_also_the_migration_and_the_console" {
  command = plan

  variables {
    release = { images = { orders = var.release.images.orders } }
  }

  assert {
    condition     = local.migration_image.orders == "orders" && endswith(output.access, "-- orders shell")
    error_message = "the release needs no kesita"
  }
}

run "a_release_with_kesita_uses_it" {
  command = plan

  assert {
    condition     = local.migration_image.orders == "kesita" && endswith(output.access, "-- kesita shell")
    error_message = "the application's image may lack the commands"
  }

  assert {
    condition     = length(local.administrators.orders) == 0
    error_message = "the administrator is not used unless the service asks"
  }
}

run "an_environment_has_its_own_replicas" {
  command = plan

  variables {
    foundation = {
      name      = "shop"
      namespace = { name = "staging" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400, administrator = "postgres" }
      services  = { orders = { replicas = { min = 4 } } }
    }
  }

  assert {
    condition     = module.service["orders"].replicas.min == 4
    error_message = "the foundation takes precedence"
  }

  assert {
    condition     = yamldecode(module.alerts.rules).groups[0].rules[0].expr == "vector(4)"
    error_message = "the alerts expect as many"
  }
}

run "an_earlier_version_fits_without_a_reserve_for_apis" {
  command = plan

  variables {
    services = { orders = { adopted = {}, earlier_versions = { v1 = var.release.images.orders } } }
  }

  assert {
    condition     = output.connections.wanted == 321
    error_message = "eight workers of 37, the migration and the reserve"
  }

  assert {
    condition     = strcontains(join(" ", local.budget_advice), "extra_connections") && !strcontains(join(" ", local.budget_advice), "BUSINESS_CONNECTIONS")
    error_message = "the advice is for an adopted application"
  }
}

run "small_pools_fit_into_the_default_of_postgresql" {
  command = plan

  variables {
    services = { orders = { adopted = { journal_connections = 7 }, extra_connections = 4 } }
  }

  assert {
    condition     = output.connections.wanted == 97
    error_message = "the advice lowers the budget"
  }
}

run "stated_clients_are_counted" {
  command = plan

  variables {
    other_connections = { api = 10 }
  }

  assert {
    condition     = output.connections.wanted == 153 + 10 + 20
    error_message = "only the default is left out"
  }
}

run "the_scrape_jobs_are_those_of_one_installation" {
  command = plan

  assert {
    condition     = yamldecode(output.scrape_configs).scrape_configs[*].job_name == ["kesita-staging-shop-console", "kesita-staging-shop-workers"]
    error_message = "two installations can be in one configuration"
  }

  assert {
    condition     = yamldecode(output.scrape_configs).scrape_configs[0].authorization.credentials_file == "kesita-staging-shop.token"
    error_message = "each console has its own token"
  }
}

run "refuses_to_create_a_database_without_an_administrator" {
  command = plan

  variables {
    services = { orders = { adopted = { create_database = true } } }
    foundation = {
      name      = "shop"
      namespace = { name = "staging" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400 }
      services  = { orders = {} }
    }
  }

  expect_failures = [var.services]
}
