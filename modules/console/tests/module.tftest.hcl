mock_provider "azurerm" {}

run "the_pages_read_and_the_operator_owns" {
  command = plan

  assert {
    condition     = startswith(one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "PRODUCT_DATABASE_URL"]), "postgres://product_reader@") && startswith(one([for env in azurerm_container_app.this.template[0].container[0].env : env.value if env.name == "PRODUCT_OPERATOR_DATABASE_URL"]), "postgres://product_owner@")
    error_message = "each variable has its login"
  }
}

run "it_has_the_logins_that_runbooks_use_and_not_the_apis" {
  command = plan

  assert {
    condition     = toset(azurerm_container_app.this.secret[*].name) == toset(["console-token", "product-database-password", "product-worker-database-password", "product-operator-database-password"])
    error_message = "the token, and the passwords of reader, worker and owner"
  }
}

run "several_databases_are_a_list" {
  command = plan

  variables {
    further_database_hosts = { product = ["second"] }
  }

  assert {
    condition     = contains(azurerm_container_app.this.template[0].container[0].env[*].value, "postgres://product_reader@kesita:5432/product?sslmode=verify-full postgres://product_reader@second:5432/product?sslmode=verify-full")
    error_message = "the first comes first"
  }
}

run "refuses_a_tag" {
  command = plan

  variables {
    image = "kesita:v1"
  }

  expect_failures = [var.image]
}
