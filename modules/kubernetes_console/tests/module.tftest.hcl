mock_provider "kubernetes" {}

run "the_pages_read_and_the_operator_owns" {
  command = plan

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "ORDERS_DATABASE_URL"]) == "postgres://orders_reader@db:5432/orders?sslmode=verify-full"
    error_message = "the pages use the reader"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : "${env.value_from[0].secret_key_ref[0].name}/${env.value_from[0].secret_key_ref[0].key}" if env.name == "ORDERS_OPERATOR_DATABASE_PASSWORD"]) == "orders-database/owner"
    error_message = "the prompt has the owner"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : "${env.value_from[0].secret_key_ref[0].name}/${env.value_from[0].secret_key_ref[0].key}" if env.name == "CONSOLE_TOKEN"]) == "console/token"
    error_message = "the pages ask for the token"
  }

  assert {
    condition     = alltrue([for c in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container : c.security_context[0].run_as_non_root && !c.security_context[0].allow_privilege_escalation && c.security_context[0].read_only_root_filesystem && contains(c.security_context[0].capabilities[0].drop, "ALL")]) && kubernetes_deployment_v1.this.spec[0].template[0].spec[0].security_context[0].seccomp_profile[0].type == "RuntimeDefault" && !kubernetes_deployment_v1.this.spec[0].template[0].spec[0].automount_service_account_token
    error_message = "the console satisfies the restricted profile"
  }

  assert {
    condition     = output.access == "kubectl exec -it -n shop deployment/shop-console -- kesita shell"
    error_message = "the prompt opens in the console"
  }
}

run "optional_parts" {
  command = plan

  variables {
    database_port          = 6432
    further_database_hosts = { orders = ["second"] }
    certificate_authority  = { config_map = "authority" }
    pod_monitor            = {}
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "ORDERS_DATABASE_URL"]) == "postgres://orders_reader@db:6432/orders?sslmode=verify-full postgres://orders_reader@second:6432/orders?sslmode=verify-full"
    error_message = "the first database comes first"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "PGSSLROOTCERT"]) == "${kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].volume_mount[0].mount_path}/${kubernetes_deployment_v1.this.spec[0].template[0].spec[0].volume[0].config_map[0].items[0].path}"
    error_message = "the variable names the mounted certificate"
  }

  assert {
    condition     = kubernetes_manifest.pod_monitor[0].manifest.spec.podMetricsEndpoints[0].authorization.credentials.key == "token"
    error_message = "Prometheus sends the token"
  }
}

run "names_and_an_adopted_application" {
  command = plan

  variables {
    installation = "shop/staging"
    services = {
      orders = { database = "orders_staging", logins = { owner = "boss" }, reader = { name = "a", key = "a" }, worker = { name = "a", key = "a" }, owner = { name = "a", key = "a" } }
      shop   = { adopted = true, owner = { name = "a", key = "a" } }
    }
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "ORDERS_DATABASE_URL"]) == "postgres://orders_staging_reader@db:5432/orders_staging?sslmode=verify-full"
    error_message = "the logins are named after the database"
  }

  assert {
    condition     = startswith(one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "ORDERS_OPERATOR_DATABASE_URL"]), "postgres://boss@")
    error_message = "a login can have any name"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "SHOP_DATABASE_URL"]) == "postgres://shop@db:5432/shop?sslmode=verify-full" && one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "SHOP_OPERATOR_DATABASE_URL"]) == null
    error_message = "an adopted application has one login"
  }

  assert {
    condition     = one([for env in kubernetes_deployment_v1.this.spec[0].template[0].spec[0].container[0].env : env.value if env.name == "KESITA_INSTALLATION"]) == "shop/staging"
    error_message = "the console knows its installation"
  }
}

run "refuses_a_tag" {
  command = plan

  variables {
    image = "kesita:v1"
  }

  expect_failures = [var.image]
}

run "refuses_an_authority_with_two_sources" {
  command = plan

  variables {
    certificate_authority = { config_map = "a", secret = "a" }
  }

  expect_failures = [var.certificate_authority]
}

run "refuses_a_service_with_one_login" {
  command = plan

  variables {
    services = { orders = { owner = { name = "a", key = "a" } } }
  }

  expect_failures = [var.services]
}

run "start_seconds_bound_the_wait_for_a_pod" {
  command = plan

  variables {
    start_seconds = 120
  }

  assert {
    condition     = kubernetes_deployment_v1.this.spec[0].progress_deadline_seconds == 120
    error_message = "Kubernetes gives up after that time"
  }
}

run "refuses_a_start_that_no_pod_can_meet" {
  command = plan

  variables {
    start_seconds = 5
  }

  expect_failures = [var.start_seconds]
}
