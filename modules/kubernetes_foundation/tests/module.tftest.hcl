mock_provider "kubernetes" {}

run "a_first_plan_knows_every_name" {
  command = plan

  variables {
    certificate_authority = "-----BEGIN CERTIFICATE-----"
    labels                = { "pod-security.kubernetes.io/enforce" = "privileged" }
  }

  assert {
    condition     = kubernetes_namespace_v1.this[0].metadata[0].labels["pod-security.kubernetes.io/enforce"] == "restricted"
    error_message = "a label cannot weaken the namespace"
  }

  assert {
    condition     = [for secret in kubernetes_secret_v1.generated : secret.metadata[0].name] == ["shop-console", "shop-order-book-database"]
    error_message = "generated Secrets have the default names of infra/kubernetes"
  }

  assert {
    condition     = output.database.certificate_authority.config_map == "shop-database-ca" && output.foundation.namespace.name == "staging"
    error_message = "the outputs name the objects"
  }
}

run "a_revision_changes_only_its_secret" {
  command = plan

  variables {
    revisions = { "order_book/PAYMENT_KEY" = 2, console = 3 }
  }

  assert {
    condition     = endswith(output.services.order_book.secrets.PAYMENT_KEY.name, "-2") && endswith(output.database.administrator_password.name, "-1")
    error_message = "a given secret gets a new Secret"
  }

  assert {
    condition     = { for key, parts in jsondecode(output.foundation.secrets_revision) : key => parts[0] } == { console = 3, "order_book/database" = 1 }
    error_message = "the pods learn of the new token, and the passwords stay"
  }
}

run "an_existing_login_needs_no_administrator" {
  command = plan

  variables {
    administrator = null
    services      = { shop = { existing_logins = ["owner"] } }
    secret_values = { "shop/owner" = "given-password" }
  }

  assert {
    condition     = keys(output.services.shop.passwords) == ["owner"] && output.database.administrator_password == null
    error_message = "the given password replaces the generated one"
  }
}

run "an_existing_namespace_is_only_read" {
  command = plan

  variables {
    create_namespace = false
  }

  override_data {
    target = data.kubernetes_namespace_v1.existing
    values = { metadata = { uid = "its-uid" } }
  }

  assert {
    condition     = length(kubernetes_namespace_v1.this) == 0 && output.foundation.namespace.uid == "its-uid"
    error_message = "the output has its UID"
  }
}

run "refuses_a_namespace_that_is_missing" {
  command = plan

  variables {
    create_namespace = false
  }

  override_data {
    target = data.kubernetes_namespace_v1.existing
    values = { metadata = { uid = "" } }
  }

  expect_failures = [data.kubernetes_namespace_v1.existing]
}

run "refuses_a_new_secret_without_a_value" {
  command = plan

  variables {
    secret_values = null
  }

  expect_failures = [kubernetes_secret_v1.given]
}

run "refuses_an_empty_value" {
  command = plan

  variables {
    secret_values = { administrator = "given-password", "order_book/PAYMENT_KEY" = "" }
  }

  expect_failures = [kubernetes_secret_v1.given]
}

run "refuses_malformed_inputs" {
  command = plan

  variables {
    name                  = "Shop"
    namespace             = "a/b"
    certificate_authority = "database-ca.pem"
    services              = { Shop = { secrets = ["PGPASSWORD"], existing_logins = ["app"] } }
  }

  expect_failures = [var.name, var.namespace, var.certificate_authority, var.services]
}

run "refuses_a_misspelt_revision_and_a_fraction" {
  command = plan

  variables {
    revisions = { consol = 1.5 }
  }

  expect_failures = [var.revisions]
}
