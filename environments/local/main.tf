# The whole platform on one machine: PostgreSQL, the migration, the summary provider, the console, and two replicas of each worker.
locals {
  # An image that is none of these is a service's.
  beside   = ["postgres", "kesita", "provider"]
  services = sort(setsubtract(keys(var.images), local.beside))

  # What a production server verifies by TLS is here a socket that only these containers share.
  socket = "/var/run/postgresql"

  logins = toset(concat(["postgres", "console"], [for pair in setproduct(local.services, ["owner", "worker", "api", "reader"]) : join("_", pair)]))

  passwords = sensitive({ for login in local.logins : login => terraform_data.password[login].output })

  replicas = merge([
    for service in local.services : {
      for number in range(1, try(var.replicas[service].min, 2) + 1) : "${service}-${number}" => service
    }
  ]...)

  labels = { "com.kesita.environment" = var.name }

  # Less than a minute: a worker stops within its own budget, which timing scales.
  grace_seconds = 40
}

# A password is made once and stays in the state, which is not in the tree.
resource "terraform_data" "password" {
  for_each = local.logins

  input = uuid()

  lifecycle {
    ignore_changes = [input]
  }
}

resource "docker_network" "this" {
  name = var.name

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }
}

resource "docker_volume" "this" {
  for_each = toset(["data", "socket", "journal"])

  name = "${var.name}-${each.key}"

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }
}

resource "docker_container" "postgres" {
  name    = "${var.name}-postgres"
  image   = var.images.postgres
  restart = "unless-stopped"
  # Ends sessions; on SIGTERM the server would wait for them.
  stop_signal           = "SIGINT"
  destroy_grace_seconds = local.grace_seconds
  command               = ["postgres", "-c", "max_connections=300", "-c", "unix_socket_directories=${local.socket}"]

  env = [
    "POSTGRES_PASSWORD=${local.passwords["postgres"]}",
    "POSTGRES_INITDB_ARGS=--auth-host=scram-sha-256 --auth-local=scram-sha-256",
  ]

  wait         = true
  wait_timeout = 120

  # Over TCP: while the public image makes its database it answers at the socket already.
  healthcheck {
    test     = ["CMD", "pg_isready", "--host=127.0.0.1", "--username=postgres"]
    interval = "1s"
    timeout  = "5s"
    retries  = 60
  }

  ports {
    internal = 5432
    ip       = "127.0.0.1"
  }

  volumes {
    volume_name    = docker_volume.this["data"].name
    container_path = "/var/lib/postgresql/data"
  }

  volumes {
    volume_name    = docker_volume.this["socket"].name
    container_path = local.socket
  }

  networks_advanced {
    name = docker_network.this.name
  }

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }
}

# Runs once and ends. A new image makes a new container, and migrates again.
resource "docker_container" "migrate" {
  name         = "${var.name}-migrate"
  image        = var.images.kesita
  command      = ["migrate", "--service", "all"]
  network_mode = "none"
  read_only    = true
  attach       = true
  logs         = true
  must_run     = false

  env = concat(
    ["ADMIN_DATABASE_URL=postgres://postgres:${local.passwords["postgres"]}@/postgres?host=${local.socket}"],
    flatten([
      for service in local.services : concat(
        ["${upper(service)}_OPERATOR_DATABASE_URL=postgres://${service}_owner:${local.passwords["${service}_owner"]}@/${service}?host=${local.socket}"],
        [for kind in ["worker", "api", "reader"] : "${upper(service)}_${upper(kind)}_PASSWORD=${local.passwords["${service}_${kind}"]}"],
      )
    ]),
  )

  volumes {
    volume_name    = docker_volume.this["socket"].name
    container_path = local.socket
  }

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }

  depends_on = [docker_container.postgres]

  lifecycle {
    postcondition {
      condition     = self.exit_code == 0
      error_message = "The migration failed; docker logs ${var.name}-migrate says why."
    }
  }
}

# It is also the web server whose documents the corpus indexes; the workers see nothing of this machine. Its journal tells
# what was executed, and lies in a volume, because the root file system is read-only.
resource "docker_container" "provider" {
  name                  = "${var.name}-provider"
  image                 = var.images.provider
  command               = ["--address", ":8080", "--journal", "/tmp/journal.jsonl", "--documents", "/documents"]
  restart               = "unless-stopped"
  read_only             = true
  stop_timeout          = local.grace_seconds
  destroy_grace_seconds = local.grace_seconds
  security_opts         = ["no-new-privileges"]

  wait         = true
  wait_timeout = 120

  capabilities {
    drop = ["ALL"]
  }

  healthcheck {
    test     = ["CMD", "/service", "--address", ":8080", "--ready"]
    interval = "2s"
    timeout  = "5s"
    retries  = 3
  }

  ports {
    internal = 8080
    ip       = "127.0.0.1"
  }

  volumes {
    volume_name    = docker_volume.this["journal"].name
    container_path = "/tmp"
  }

  volumes {
    host_path      = var.documents
    container_path = "/documents"
    read_only      = true
  }

  networks_advanced {
    name    = docker_network.this.name
    aliases = ["provider"]
  }

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }
}

resource "docker_container" "worker" {
  for_each = local.replicas

  name                  = "${var.name}-${each.key}"
  image                 = var.images[each.value]
  restart               = "unless-stopped"
  read_only             = true
  stop_timeout          = local.grace_seconds
  destroy_grace_seconds = local.grace_seconds
  security_opts         = ["no-new-privileges"]

  env = concat(
    [
      "DATABASE_URL=postgres://${each.value}_worker@/${each.value}?host=${local.socket}",
      "PGPASSWORD=${local.passwords["${each.value}_worker"]}",
      "TIMING=${var.timing}",
      "BUSINESS_CONNECTIONS=8",
      "JOURNAL_CONNECTIONS=12",
    ],
    each.value == "product" ? ["PROVIDER_URL=http://provider:8080"] : [],
    # The engine chooses the network, so the provider may have any address. No other host is allowed by that.
    each.value == "corpus" ? ["WEB_HOSTS=provider:8080,0.0.0.0/0"] : [],
  )

  wait         = true
  wait_timeout = 180

  capabilities {
    drop = ["ALL"]
  }

  healthcheck {
    test     = ["CMD", "/service", "--ready"]
    interval = "2s"
    timeout  = "5s"
    retries  = 3
  }

  ports {
    internal = 8080
    ip       = "127.0.0.1"
  }

  volumes {
    volume_name    = docker_volume.this["socket"].name
    container_path = local.socket
  }

  networks_advanced {
    name = docker_network.this.name
  }

  labels {
    label = "com.kesita.service"
    value = each.value
  }

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }

  depends_on = [docker_container.migrate, docker_container.provider]
}

# The console reads as the reader. The other logins are for a person: docker exec kesita-console kesita doctor
resource "docker_container" "console" {
  name          = "${var.name}-console"
  image         = var.images.kesita
  command       = ["console", "--address", ":8080", "--every", "2s"]
  restart       = "unless-stopped"
  read_only     = true
  security_opts = ["no-new-privileges"]

  env = concat(
    ["CONSOLE_NAME=${var.name}", "CONSOLE_TOKEN=${local.passwords["console"]}"],
    flatten([
      for service in local.services : [
        for kind, prefix in { reader = "", api = "API_", worker = "WORKER_", owner = "OPERATOR_" } :
        "${upper(service)}_${prefix}DATABASE_URL=postgres://${service}_${kind}:${local.passwords["${service}_${kind}"]}@/${service}?host=${local.socket}"
      ]
    ]),
  )

  wait         = true
  wait_timeout = 120

  capabilities {
    drop = ["ALL"]
  }

  healthcheck {
    test     = ["CMD", "/service", "console", "--address", ":8080", "--ready"]
    interval = "5s"
    timeout  = "10s"
    retries  = 3
  }

  ports {
    internal = 8080
    ip       = "127.0.0.1"
  }

  volumes {
    volume_name    = docker_volume.this["socket"].name
    container_path = local.socket
  }

  networks_advanced {
    name = docker_network.this.name
  }

  dynamic "labels" {
    for_each = local.labels
    content {
      label = labels.key
      value = labels.value
    }
  }

  depends_on = [docker_container.migrate]
}
