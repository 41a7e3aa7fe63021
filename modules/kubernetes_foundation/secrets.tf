# The provider writes all keys of a Secret at once, so whatever can change by itself has a Secret of its own.
locals {
  logins = ["owner", "worker", "api", "reader"]

  # These have the names and keys that infra/kubernetes expects by default.
  generated = merge(
    { console = { name = "console", keys = ["token"] } },
    { for name in keys(var.services) : "${name}/database" => { name = "${replace(name, "_", "-")}-database", keys = local.logins } },
  )

  # The hash keeps apart what differs only in case or punctuation, such as a/B_C and a_b/C.
  given = {
    for key in flatten([
      var.administrator == null ? [] : ["administrator"],
      [for name, service in var.services : [for secret in setunion(service.secrets, service.existing_logins) : "${name}/${secret}"]],
    ]) : key => "${replace(lower(key), "/[^a-z0-9]+/", "-")}-${substr(sha256(key), 0, 4)}"
  }

  has_value  = { for key in keys(local.given) : key => try(trimspace(var.secret_values[key]) != "", false) }
  references = { for key, secret in kubernetes_secret_v1.given : key => { name = secret.metadata[0].name, key = "value" } }
}

# A write-only value is in no plan and no state, and is sent only when its revision changes. uuid() reads the system's secure
# random source; the capital letter is for the password rules of managed servers.
resource "kubernetes_secret_v1" "generated" {
  for_each = local.generated

  metadata {
    name        = "${var.name}-${each.value.name}"
    namespace   = local.namespace
    labels      = local.labels
    annotations = { "kesita/planned-at" = plantimestamp() }
  }

  data_wo          = { for key in each.value.keys : key => "K${uuid()}" }
  data_wo_revision = lookup(var.revisions, each.key, 1)

  lifecycle {
    ignore_changes = [metadata[0].annotations]
  }
}

# The time of the plan that first had this revision of the administrator's password.
resource "terraform_data" "administrator_since" {
  count = var.administrator == null ? 0 : 1

  triggers_replace = lookup(var.revisions, "administrator", 1)
  input            = plantimestamp()

  lifecycle {
    ignore_changes = [input]
  }
}

# If somebody has deleted the administrator's Secret, it may come back empty, unless the plan has new logins or a new revision of it.
locals {
  needs_administrator = contains(concat(
    terraform_data.administrator_since[*].input,
    [for name in keys(var.services) : try(kubernetes_secret_v1.generated["${name}/database"].metadata[0].annotations["kesita/planned-at"], "")],
  ), plantimestamp())

  writable = { for key in keys(local.given) : key => local.has_value[key] || key == "administrator" && !local.needs_administrator }
}

# Each revision is a new Secret. After an update that failed, the provider would record the revision and never send its value.
resource "kubernetes_secret_v1" "given" {
  for_each = local.given

  metadata {
    name        = "${var.name}-${each.value}-${lookup(var.revisions, each.key, 1)}"
    namespace   = local.namespace
    labels      = local.labels
    annotations = { "kesita/planned-at" = plantimestamp() }
  }

  # A saved plan can be applied without a value that it was made with. Kubernetes then refuses this key, and quotes it.
  # Both cases are sensitive, or the first plan without the value would show a change.
  data_wo          = sensitive(local.writable[each.key] ? { value = try(coalesce(var.secret_values[each.key]), "") } : { "secret_values has no value for ${each.key}" = "" })
  data_wo_revision = 1

  lifecycle {
    create_before_destroy = true
    ignore_changes        = [metadata[0].annotations]

    # Only the plan that creates the Secret finds its own time in it.
    postcondition {
      condition     = try(local.writable[each.key] || self.metadata[0].annotations["kesita/planned-at"] != plantimestamp(), true)
      error_message = "The secret \"${each.key}\" must be written, and secret_values has no value for it. Give it to this plan and to its apply, for example with TF_VAR_secrets='{\"${each.key}\": \"...\"}'. Later plans do not need it."
    }
  }
}
