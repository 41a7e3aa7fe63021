mock_provider "azurerm" {}

run "logs_the_server_and_the_alerts_themselves_are_watched" {
  command = plan

  assert {
    condition     = toset([for key in keys(azurerm_monitor_scheduled_query_rules_alert_v2.this) : split("/", key)[0]]) == toset(keys(local.catalogue))
    error_message = "every alert of the catalogue"
  }

  assert {
    condition     = alltrue([for key, rule in azurerm_monitor_scheduled_query_rules_alert_v2.this : rule.enabled && one(rule.action[0].action_groups) == var.action_group_resource_id && strcontains(rule.description, "/runbooks/${split("/", key)[0]}.md")])
    error_message = "each calls, and names its runbook"
  }

  assert {
    condition     = alltrue([for key, rule in azurerm_monitor_scheduled_query_rules_alert_v2.this : [rule.severity, rule.evaluation_frequency, rule.window_duration, rule.mute_actions_after_alert_duration] == [1, "PT5M", "PT10M", "PT10M"] if can(regex("exhausted|settlement", key))])
    error_message = "the recovery alerts: severity 1, every five minutes over ten"
  }

  assert {
    condition     = endswith(azurerm_monitor_scheduled_query_rules_alert_v2.this["live_replicas/search"].criteria[0].query, "live < 3")
    error_message = "the least number is that of the service"
  }

  assert {
    condition     = { for rule in azurerm_monitor_metric_alert.database : rule.criteria[0].metric_name => rule.criteria[0].threshold } == { active_connections = 360, cpu_percent = 90, storage_percent = 80 }
    error_message = "connections, processors and disk"
  }

  assert {
    condition     = endswith(azurerm_monitor_activity_log_alert.disabled.criteria[0].operation_name, "/disable/action")
    error_message = "a rule that Azure disables is a call"
  }
}

run "alerts_can_be_tuned" {
  command = plan

  variables {
    tuning = {
      executor_startup  = { window_minutes = 120 }
      executor_watchdog = { auto_mitigation = true }
      live_replicas     = { mute_minutes = 60 }
      dbos_readiness    = { enabled = false, evaluation_minutes = 1440, window_minutes = 2880 }
    }
  }

  assert {
    condition     = azurerm_monitor_scheduled_query_rules_alert_v2.this["executor_startup"].mute_actions_after_alert_duration == "PT2H"
    error_message = "a mute follows a longer window"
  }

  assert {
    condition     = azurerm_monitor_scheduled_query_rules_alert_v2.this["executor_watchdog"].mute_actions_after_alert_duration == null && !azurerm_monitor_scheduled_query_rules_alert_v2.this["live_replicas/search"].auto_mitigation_enabled
    error_message = "mute and auto-mitigation end each other"
  }

  assert {
    condition     = !azurerm_monitor_scheduled_query_rules_alert_v2.this["dbos_readiness"].enabled && azurerm_monitor_scheduled_query_rules_alert_v2.this["dbos_readiness"].window_duration == "P2D"
    error_message = "as written"
  }
}

run "refuses_alerts_that_would_fail_or_reach_nobody" {
  command = plan

  variables {
    name                     = "A"
    action_group_resource_id = ""
    runbook_base_url         = "runbooks"
    services                 = { Orders = { app_name = "one", min_replicas = 1 }, search = { app_name = "one", min_replicas = 2 } }
    tuning = {
      no_such_alert               = {}
      workflow_recovery_exhausted = { enabled = false, window_minutes = 20 }
      executor_watchdog           = { mute_minutes = 20, auto_mitigation = true }
      executor_startup            = { evaluation_minutes = 7 }
      dbos_readiness              = { window_minutes = 4320, mute_minutes = 30 }
    }
  }

  expect_failures = [var.name, var.action_group_resource_id, var.runbook_base_url, var.services, var.tuning]
}

run "refuses_no_service" {
  command = plan

  variables {
    services = {}
  }

  expect_failures = [var.services]
}
