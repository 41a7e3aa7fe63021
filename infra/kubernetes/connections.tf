# A further server is taken to have as many connections as the first. It has only one service, so this budget covers it.
locals {
  budgeted = { for name, service in var.services : name => module.service[name].connections }
  adopted  = [for name in keys(local.budgeted) : name if var.services[name].adopted != null]
  with_api = setsubtract(keys(local.budgeted), local.adopted)

  # An adopted application has no login for an API, so the default does not count for it. Any other number was set on purpose.
  default_api_connections = 40
  api_connections         = length(local.with_api) == 0 && var.other_connections.api == local.default_api_connections ? 0 : var.other_connections.api

  wanted = sum(concat(values(local.budgeted), [local.api_connections, var.other_connections.reserve]))

  budget_items = concat(
    [for name, connections in local.budgeted : "${name} ${connections}"],
    local.api_connections == 0 ? [] : ["APIs ${local.api_connections}"],
    ["reserve ${var.other_connections.reserve}"],
  )

  budget_advice = concat(
    [for name in local.with_api : "Lower BUSINESS_CONNECTIONS and JOURNAL_CONNECTIONS in the environment_variables of ${name}."],
    [for name in local.adopted : "Set extra_connections of ${name} to the size of its own pools; 10 is assumed."],
    [for name in local.adopted : "Give ${name} a smaller dbos.Config.SystemDBPool, and set its journal_connections to that size plus 1; 20 is assumed."],
    [for name in keys(local.budgeted) : "Lower the replicas of ${name}." if module.service[name].replicas.max > 2],
    [for name in keys(local.budgeted) : "Remove earlier_versions of ${name} whose work is done, or use move_workflows." if length(merge(var.services[name].earlier_versions, var.foundation.services[name].earlier_versions)) > 0],
    ["Lower other_connections, if other programs, the console and people need fewer."],
  )
}
