# test/deployment/terraform/application_test.go checks the objects in the plans of this module.
mock_provider "kubernetes" {}

run "a_digest_is_enough" {
  command = plan

  assert {
    condition     = output.url == "http://shop-shop.shop-staging.svc:80"
    error_message = "the names follow from name and environment"
  }

  assert {
    condition     = output.service_account == "shop-shop"
    error_message = "the workers have their own account"
  }

  assert {
    condition     = output.connections.wanted == 173
    error_message = "the README has this number"
  }

  assert {
    condition     = endswith(output.access, " -- /proc/1/exe shell")
    error_message = "the prompt needs no path"
  }
}

run "a_service_has_its_schema" {
  command = plan

  variables {
    schema = "order_book"
  }

  assert {
    condition     = output.apps.order_book.name == "shop-order-book"
    error_message = "the schema names the service"
  }

  assert {
    condition     = output.connections.wanted == 213
    error_message = "the README has this number"
  }
}

run "a_built_release_has_its_program_on_the_path" {
  command = plan

  variables {
    image   = "localhost:5000/shop"
    release = { images = { shop = { digest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" } } }
  }

  assert {
    condition     = endswith(output.access, " -- shop shell")
    error_message = "the program has the image's name"
  }
}

run "a_staged_release_has_its_command" {
  command = plan

  variables {
    image   = "localhost:5000/shop"
    release = { images = { shop = { digest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", command = ["/sbin/tini", "--", "/my app/shop"] } } }
  }

  assert {
    condition     = endswith(output.access, " -- /sbin/tini -- '/my app/shop' shell")
    error_message = "a shell can run the command"
  }
}

run "small_pools_fit_into_100_connections" {
  command = plan

  variables {
    journal_connections = 7
    extra_connections   = 4
  }

  assert {
    condition     = output.connections.wanted == 97
    error_message = "the budget counts the given pools"
  }
}

run "a_tag_is_refused" {
  command = plan

  variables {
    image = "localhost/shop:v1"
  }

  expect_failures = [var.image]
}

run "a_digest_is_needed" {
  command = plan

  variables {
    image = "localhost/shop"
  }

  expect_failures = [var.release]
}

run "two_digests_are_refused" {
  command = plan

  variables {
    release = { images = { shop = { digest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" } } }
  }

  expect_failures = [var.release]
}

run "a_release_must_have_the_image" {
  command = plan

  variables {
    image   = "localhost/shop"
    release = { images = {} }
  }

  expect_failures = [var.release]
}

run "bad_names_are_refused" {
  command = plan

  variables {
    name         = "Shop"
    environment  = "QA"
    architecture = "x86_64"
  }

  expect_failures = [var.name, var.environment, var.architecture]
}

run "contradictions_are_refused" {
  command = plan

  variables {
    schema               = "shop"
    port                 = 3000
    database_verify_host = false
    secrets              = ["TOKEN"]
    secret_references    = { TOKEN = { name = "a", key = "b" } }
  }

  expect_failures = [var.schema, var.database_verify_host, var.secret_references]
}

run "two_authorities_are_refused" {
  command = plan

  variables {
    database_ca           = "-----BEGIN CERTIFICATE-----"
    database_ca_reference = { secret = "ca" }
  }

  expect_failures = [var.database_ca_reference]
}

run "misspelt_members_of_the_database_are_refused" {
  command = plan

  variables {
    database_logins              = { onwer = "a" }
    existing_logins              = { onwer = "a" }
    database_password_references = { admin = { name = "a", key = "b" } }
    database_ca_reference        = { configmap = "a" }
    other_connections            = { apis = 1 }
  }

  expect_failures = [var.database_logins, var.existing_logins, var.database_password_references, var.database_ca_reference, var.other_connections]
}

run "misspelt_members_of_the_pods_are_refused" {
  command = plan

  variables {
    resources           = { limit = {} }
    migration_resources = { limit = {} }
    console_resources   = { limit = {} }
    tolerations         = [{ key = "a", efect = "b" }]
    volumes             = { a = { path = "/a", configmap = "b" } }
    sidecars            = { a = { arg = [], resources = { limit = {} } } }
  }

  expect_failures = [var.resources, var.migration_resources, var.console_resources, var.tolerations, var.volumes, var.sidecars]
}

run "other_misspelt_members_are_refused" {
  command = plan

  variables {
    health_paths        = { live = "/a" }
    earlier_versions    = { v1 = { replica = 3 } }
    network_policy_from = [{ namespace = "a", labels = {} }]
    alert_tuning        = { queue_backlog = { enable = false } }
    failure_alert       = { percentage = 1 }
  }

  expect_failures = [var.health_paths, var.earlier_versions, var.network_policy_from, var.alert_tuning, var.failure_alert]
}
