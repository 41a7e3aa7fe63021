mock_provider "kubernetes" {}

run "each_service_has_a_deployment" {
  command = plan

  assert {
    condition     = output.apps.orders.name == "shop-orders" && output.apps.search.name == "shop-search"
    error_message = "they are named after the installation"
  }

  assert {
    condition     = output.connections.wanted == 2 * 153 + 40 + 20
    error_message = "the budget counts both services, the APIs and the reserve"
  }

  assert {
    condition     = output.console == "http://shop-console.shop.svc:8080"
    error_message = "the console runs"
  }
}

run "without_the_operator_the_rules_are_a_file" {
  command = plan

  variables {
    services = { orders = { replicas = { min = 3 } } }
    foundation = {
      name      = "shop"
      namespace = { name = "shop" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400 }
      services  = { orders = {} }
    }
  }

  assert {
    condition     = yamldecode(kubernetes_config_map_v1.alerts[0].data["rules.yml"]).groups[0].rules[0].expr == "vector(3)"
    error_message = "the rules know how many workers the service must have"
  }
}

run "with_the_operator_there_is_no_file" {
  command = plan

  variables {
    services = { orders = {} }
    foundation = {
      name                = "shop"
      namespace           = { name = "shop" }
      registry            = { login_server = "localhost" }
      database            = { host = "db", connections = 400 }
      services            = { orders = {} }
      prometheus_operator = {}
    }
  }

  assert {
    condition     = length(kubernetes_config_map_v1.alerts) == 0
    error_message = "the PrometheusRule takes its place"
  }
}

run "each_further_database_has_a_deployment" {
  command = plan

  variables {
    services = { orders = {} }
    foundation = {
      name      = "shop"
      namespace = { name = "shop" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400 }
      services  = { orders = { further_databases = [{ host = "second" }] } }
    }
    console = { enabled = false }
  }

  assert {
    condition     = output.apps["orders-2"].name == "shop-orders-2"
    error_message = "it is numbered"
  }

  assert {
    condition     = output.access == null
    error_message = "no prompt without a console"
  }
}

run "an_environment_names_its_database_and_keeps_its_versions" {
  command = plan

  variables {
    services = { orders = { earlier_versions = { v1 = { digest = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb" } } } }
    foundation = {
      name      = "shop"
      namespace = { name = "staging" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 600, administrator = "postgres" }
      services  = { orders = { database = "orders_staging", logins = { api = "web" }, earlier_versions = { v2 = { digest = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb" } } } }
    }
  }

  assert {
    condition     = output.installation == "staging/shop"
    error_message = "another namespace is another installation"
  }

  assert {
    condition     = join(" ", local.migrate_args.orders) == "migrate --service orders --worker-login orders_staging_worker --api-login web --reader-login orders_staging_reader"
    error_message = "the migration touches no login of another environment"
  }

  assert {
    condition     = keys(output.apps.orders.earlier_versions) == ["v1", "v2"] && output.connections.wanted == 3 * 148 + 5 + 60
    error_message = "the versions of both places are kept, and counted"
  }
}

run "own_arguments_get_the_names_of_the_logins" {
  command = plan

  variables {
    services = { orders = { migration = { image = "orders", args = ["migrate", "--quiet"] } } }
    foundation = {
      name         = "shop"
      namespace    = { name = "staging" }
      registry     = { login_server = "localhost" }
      database     = { host = "db", connections = 600, administrator = "postgres" }
      services     = { orders = { logins = { worker = "runner" } } }
      installation = "eu/staging"
    }
  }

  assert {
    condition     = join(" ", local.migrate_args.orders) == "migrate --quiet --worker-login runner"
    error_message = "only names that are not the default are added"
  }

  assert {
    condition     = output.installation == "eu/staging"
    error_message = "the installation can be named"
  }
}

run "one_service_fits_into_the_default_of_postgresql" {
  command = plan

  variables {
    services          = { orders = { replay_check = true, environment_variables = { BUSINESS_CONNECTIONS = "4", JOURNAL_CONNECTIONS = "6" } } }
    other_connections = { api = 10, reserve = 14 }
    foundation = {
      name      = "shop"
      namespace = { name = "shop" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 97 }
      services  = { orders = {} }
    }
  }

  assert {
    condition     = output.connections.wanted == 97
    error_message = "the guide's settings leave three connections for superusers"
  }
}

run "refuses_another_cluster" {
  command = plan

  variables {
    services = { orders = {} }
    foundation = {
      name      = "shop"
      namespace = { name = "shop", uid = "of-another-cluster" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400 }
      services  = { orders = {} }
    }
  }

  expect_failures = [data.kubernetes_namespace_v1.this]
}

run "refuses_an_unknown_login" {
  command = plan

  variables {
    services = { orders = {} }
    foundation = {
      name      = "shop"
      namespace = { name = "shop" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400 }
      services  = { orders = { passwords = { admin = { name = "a", key = "a" } } } }
    }
  }

  expect_failures = [var.foundation]
}

run "refuses_a_release_without_an_image" {
  command = plan

  variables {
    release = { images = {} }
  }

  expect_failures = [var.release]
}

run "refuses_a_service_that_the_foundation_lacks" {
  command = plan

  variables {
    services = { orders = {} }
  }

  expect_failures = [var.services]
}

run "refuses_no_reserve" {
  command = plan

  variables {
    other_connections = { reserve = 0 }
  }

  expect_failures = [var.other_connections]
}

run "refuses_more_connections_than_the_server_has" {
  command = plan

  variables {
    other_connections = { api = 100 }
  }

  expect_failures = [output.connections]
}

run "refuses_a_url_as_a_database" {
  command = plan

  variables {
    services = { orders = {} }
    foundation = {
      name      = "shop"
      namespace = { name = "staging" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 600, administrator = "postgres" }
      services  = { orders = { database = "orders?sslmode=disable" } }
    }
  }

  expect_failures = [var.foundation]
}

run "refuses_a_second_login_of_an_adopted_application" {
  command = plan

  variables {
    services = { orders = { adopted = {} } }
    foundation = {
      name      = "shop"
      namespace = { name = "staging" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 600, administrator = "postgres" }
      services  = { orders = { logins = { worker = "shop" } } }
    }
  }

  expect_failures = [var.services]
}

run "refuses_autoscaling_without_the_console" {
  command = plan

  variables {
    services = { orders = { replicas = { max = 3 }, autoscaling = {} }, search = {} }
    console  = { enabled = false }
  }

  expect_failures = [var.services]
}

run "refuses_one_database_for_two_services" {
  command = plan

  variables {
    foundation = {
      name      = "shop"
      namespace = { name = "shop" }
      registry  = { login_server = "localhost" }
      database  = { host = "db", connections = 400 }
      services  = { orders = {}, search = { database = "orders" } }
    }
  }

  expect_failures = [var.services]
}

run "refuses_an_earlier_version_by_tag" {
  command = plan

  variables {
    services = { orders = { earlier_versions = { v1 = { digest = "v1" } } }, search = {} }
  }

  expect_failures = [var.services]
}

run "refuses_to_choose_the_console_among_several_images" {
  command = plan

  variables {
    release = { images = { orders = var.release.images.orders, search = var.release.images.search } }
  }

  expect_failures = [var.release]
}
