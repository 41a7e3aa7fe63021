# Generated from the catalogue in modules/operations by "go generate ./test/documents/alerts". Do not edit.
# docs/metrics/alerts.md says what Prometheus must scrape for these rules.
groups:
  - name: kesita
    rules:
      - alert: KesitaCoordinationAbsent
        expr: |
          label_replace(max by (namespace, service) (kesita_service_workers{namespace=~".*"}) == 0, "reason", "no_worker", "", "")
          or
          # Without the metrics of the workers or of the console, other rules are silent.
          label_replace(
            max by (namespace) (kesita_service_workers{namespace=~".*"}) > 0
              unless on (namespace) up{namespace=~".*", job="kesita-workers"} == 1,
            "reason", "workers_not_scraped", "", "")
          or
          label_replace(
            count by (namespace) (up{namespace=~".*", job=~"kesita-workers|kesita-console"})
              unless on (namespace) kesita_database_up{namespace=~".*"}
            or absent(kesita_database_up{namespace=~".*"}) unless on () up{namespace=~".*", job=~"kesita-workers|kesita-console"},
            "reason", "console_not_scraped", "", "")
        for: 5m
        labels:
          runbook: coordination_absent
          severity: critical
          severity_level: "1"
        annotations:
          description: A service has no worker with a valid lease, or Prometheus gets no metrics from the workers or the console. The label reason says which.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/coordination_absent.md
          summary: A service is silent
      - alert: KesitaDatabaseUnavailable
        expr: |
          max by (namespace, service) (kesita_database_up{namespace=~".*"}) == 0
          or
          # The workers may be cut off while the console is not. The window bridges their restarts.
          max by (namespace, application) (
            sum by (namespace, application, job) (max_over_time(kesita_worker_database_failures{namespace=~".*"}[1m]))
          ) >= 5
            unless on (namespace) kesita_database_up{namespace=~".*"} == 0
        for: 2m
        labels:
          runbook: database_unavailable
          severity: critical
          severity_level: "1"
        annotations:
          description: The console cannot read the database, or the workers cannot reach it. If it is down, nothing is processed until it is back.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/database_unavailable.md
          summary: The database does not answer
      - alert: KesitaWorkflowRecoveryExhausted
        expr: |
          # The window bridges a restart of the console, which would otherwise notify a second time.
          max by (namespace, application, workflow_id) (max_over_time(kesita_quarantined_workflows{namespace=~".*"}[2m])) > 0
        for: 0m
        labels:
          runbook: workflow_recovery_exhausted
          severity: critical
          severity_level: "1"
        annotations:
          description: A workflow has used its last attempt. It does not run again until an operator retries it.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/workflow_recovery_exhausted.md
          summary: A workflow is quarantined
      - alert: KesitaWorkflowRecoverySettlement
        expr: |
          # The window bridges a restart of the console, which would otherwise notify a second time.
          max by (namespace, application, workflow_id) (max_over_time(kesita_settlement_failures{namespace=~".*"}[2m])) > 0
        for: 0m
        labels:
          runbook: workflow_recovery_settlement
          severity: critical
          severity_level: "1"
        annotations:
          description: The service could not record that a quarantined workflow has failed, so its users are still waiting. Workers keep trying.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/workflow_recovery_settlement.md
          summary: A quarantined workflow cannot be settled
      - alert: KesitaAlertDisabled
        expr: |
          # This needs Prometheus to scrape itself. Its own series belong to no installation.
          sum(increase(prometheus_rule_evaluation_failures_total{rule_group=~".*;kesita"}[5m])) > 0
        for: 10m
        labels:
          runbook: alert_disabled
          severity: warning
          severity_level: "2"
        annotations:
          description: The query of a rule keeps failing, so nobody is told about its condition.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/infrastructure.md#alert_disabled
          summary: An alert rule does not work
      - alert: KesitaDatabaseConnections
        expr: |
          100 * max by (namespace, service) (kesita_database_connections{namespace=~".*"} / kesita_database_max_connections{namespace=~".*"}) > 90
        for: 15m
        labels:
          runbook: database_connections
          severity: warning
          severity_level: "2"
        annotations:
          description: A worker that starts now may get no connection.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/infrastructure.md#database_connections
          summary: The database has few connections left
      - alert: KesitaDatabaseCpu
        expr: |
          # PostgreSQL cannot see its processors, so this needs a node exporter on the server.
          100 * (1 - avg by (namespace, instance) (rate(node_cpu_seconds_total{namespace=~".*", job="kesita-database", mode="idle"}[5m]))) > 90
        for: 15m
        labels:
          runbook: database_cpu
          severity: warning
          severity_level: "2"
        annotations:
          description: Statements are slow, and workers may renew their leases too late.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/infrastructure.md#database_cpu
          summary: The database's processors are busy
      - alert: KesitaDatabaseStorage
        expr: |
          # PostgreSQL cannot see its disk, so this needs a node exporter on the server.
          100 * max by (namespace, instance, mountpoint) (
            1 - node_filesystem_avail_bytes{namespace=~".*", job="kesita-database", fstype!~"tmpfs|squashfs|iso9660"}
              / node_filesystem_size_bytes{namespace=~".*", job="kesita-database"}
          ) > 80
        for: 15m
        labels:
          runbook: database_storage
          severity: warning
          severity_level: "2"
        annotations:
          description: PostgreSQL stops accepting writes when its disk is full, and all workers stop with it.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/infrastructure.md#database_storage
          summary: The database's disk is nearly full
      - alert: KesitaExecutorStartup
        expr: |
          # Such a worker exits before a scrape, and cannot write to its database. What remains is a target
          # that has had no started worker for a while, and that is not waiting for the database.
          count by (namespace, pod, instance) (up{namespace=~".*", job="kesita-workers"})
            unless on (namespace, pod, instance) last_over_time(kesita_worker_info{namespace=~".*"}[3m])
            unless on (namespace, pod, instance) max_over_time(kesita_worker_database_failures{namespace=~".*"}[10m]) > 0
        for: 3m
        labels:
          runbook: executor_startup
          severity: warning
          severity_level: "2"
        annotations:
          description: This target has had no started worker for several minutes. The worker exits during its start, or Prometheus cannot reach it.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/executor_startup.md
          summary: A worker cannot start
      - alert: KesitaExecutorWatchdog
        expr: |
          # A worker that ends itself is gone before the next scrape, but it leaves its lease unreleased.
          min by (namespace, application, host) (kesita_lost_worker_age_seconds{namespace=~".*"}) < 15 * 60
            # An outage ends all workers, and has an alert of its own.
            unless on (namespace) last_over_time(ALERTS{namespace=~".*", alertname="KesitaDatabaseUnavailable", alertstate="firing"}[20m])
        for: 0m
        labels:
          runbook: executor_watchdog
          severity: warning
          severity_level: "2"
        annotations:
          description: A worker exited by itself or was killed, and did not release its lease. A peer takes its work over.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/executor_watchdog.md
          summary: A worker exited by itself
      - alert: KesitaLiveReplicas
        expr: |
          # The minimum is 2, unless a recording rule kesita:min_replicas{namespace, service} sets a higher one.
          max by (namespace, service) (kesita_service_workers{namespace=~".*"}) == 1
          or
          (max by (namespace, service) (kesita_service_workers{namespace=~".*"}) > 0) < max by (namespace, service) (kesita:min_replicas{namespace=~".*"})
        for: 5m
        labels:
          runbook: live_replicas
          severity: warning
          severity_level: "2"
        annotations:
          description: The service has fewer workers than its minimum. If only one is left, no peer can take its work over.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/live_replicas.md
          summary: Fewer replicas than the minimum
      - alert: KesitaObservationStalled
        expr: |
          max by (namespace, application, part) (kesita_worker_part_failing{namespace=~".*"}) > 0
        for: 0m
        labels:
          runbook: observation_stalled
          severity: warning
          severity_level: "2"
        annotations:
          description: A worker is still running workflows, but the database statements of one of its background tasks keep failing.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/observation_stalled.md
          summary: A background task of a worker keeps failing
      - alert: KesitaQueueBacklog
        expr: |
          # The age counts from when a workflow last entered its queue, so delays, sleeps and waits do not count.
          max by (namespace, application, queue) (kesita_queue_oldest_waiting_seconds{namespace=~".*"}) > 900
        for: 2m
        labels:
          runbook: queue_backlog
          severity: warning
          severity_level: "2"
        annotations:
          description: A workflow has been ready to run for more than 15 minutes, and no worker has claimed it.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/queue_backlog.md
          summary: Work has waited too long in its queue
      - alert: KesitaQueueStalled
        expr: |
          # A worker exits when a queue has been unserved for 136 s. This finds a lost worker whose last
          # scrape showed it on the way there. A worker that lives on may only be backing off.
          max by (namespace, application, queue) (
            last_over_time(kesita_worker_queue_unserved_seconds{namespace=~".*"}[15m]) > 60
              and on (namespace, executor_id) kesita_lost_worker_age_seconds{namespace=~".*"}
          )
        for: 0m
        labels:
          runbook: queue_stalled
          severity: warning
          severity_level: "2"
        annotations:
          description: A queue had waiting work and free capacity, but a worker's polls of it stopped or kept failing. That worker has exited.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/queue_stalled.md
          summary: A queue has stalled
      - alert: KesitaRestartLoop
        expr: |
          # The database knows of crashed workers that lived too briefly for a scrape.
          max by (namespace, application, host) (
            count by (namespace, application, host, job, instance) (kesita_lost_worker_age_seconds{namespace=~".*"})
          ) >= 4 - 1
          or
          # The scrapes also show workers that stopped cleanly. Each start has a new executor_id, which several jobs may see.
          count by (namespace, application, host) (
            group by (namespace, application, host, executor_id) (
              label_replace(
                label_replace(last_over_time(kesita_worker_info{namespace=~".*"}[30m]), "host", "$1", "instance", "(.+)"),
                "host", "$1", "pod", "(.+)")
            )
          ) >= 4
        for: 0m
        labels:
          runbook: restart_loop
          severity: warning
          severity_level: "2"
        annotations:
          description: One replica started several times in half an hour.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/restart_loop.md
          summary: A replica keeps restarting
      - alert: KesitaVersionStranded
        expr: |
          max by (namespace, application, version) (kesita_stranded_workflows{namespace=~".*"}) > 0
        for: 2m
        labels:
          runbook: version_stranded
          severity: warning
          severity_level: "2"
        annotations:
          description: Unfinished workflows belong to a version that has no running worker. They wait until such a worker starts, or until they are moved.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/version_stranded.md
          summary: Work waits for a version that has no worker
      - alert: KesitaWorkStuck
        expr: |
          max by (namespace, application, reason, subject) (kesita_stuck_workflows{namespace=~".*"}) > 0
          or
          max by (namespace, application, reason, subject) (
            label_replace(
              label_replace(kesita_worker_hung_workflows{namespace=~".*"} > 0, "subject", "$1", "workflow_id", "(.*)"),
              "reason", "standing_still", "", "")
          )
          or
          max by (namespace, application, reason) (
            label_replace(kesita_multixact_members{namespace=~".*"} > 0.75 * 2 ^ 32, "reason", "multixact_members", "", "")
          )
        for: 2m
        labels:
          runbook: work_stuck
          severity: warning
          severity_level: "2"
        annotations:
          description: No worker can continue a workflow, because its code hangs, its owner is unknown, its takeover is overdue, or it has no ID. Or all work is about to stop, because the database server is running out of multixact members.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/work_stuck.md
          summary: Work is stuck and needs an operator
      - alert: KesitaWorkflowParked
        expr: |
          max by (namespace, application, workflow_id) (kesita_parked_workflows{namespace=~".*"}) > 0
        for: 1m
        labels:
          runbook: workflow_parked
          severity: warning
          severity_level: "2"
        annotations:
          description: No worker knows the name of a workflow, or has code that fits its history. It waits until one starts that does.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/workflow_parked.md
          summary: A workflow is parked
      - alert: KesitaWorkflowsFailing
        expr: |
          # The database applies the service's thresholds, so that the console and kesita doctor agree with this alert.
          max by (namespace, application, workflow_name) (kesita_failing_workflows{namespace=~".*"}) > 0
        for: 2m
        labels:
          runbook: workflows_failing
          severity: warning
          severity_level: "2"
        annotations:
          description: Too many recent workflows of one name have failed or are retrying, as when another system is down, a key has expired or a release is bad.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/workflows_failing.md
          summary: Workflows keep failing
      - alert: KesitaDbosReadiness
        expr: |
          max by (namespace, application, pod, executor_id) (kesita_worker_unready{namespace=~".*"}) > 0
            # An outage has an alert of its own.
            unless on (namespace) kesita_database_up{namespace=~".*"} == 0
        for: 2m
        labels:
          runbook: dbos_readiness
          severity: info
          severity_level: "3"
        annotations:
          description: A running worker has not been ready for two minutes, because something that it depends on does not answer.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/dbos_readiness.md
          summary: A running worker is not ready
      - alert: KesitaWorkflowRecoveryWarning
        expr: |
          max by (namespace, application, workflow_id) (kesita_last_attempt_workflows{namespace=~".*"}) > 0
        for: 0m
        labels:
          runbook: workflow_recovery_warning
          severity: info
          severity_level: "3"
        annotations:
          description: One more lost worker quarantines this workflow.
          runbook_url: https://github.com/kesita/platform/blob/main/docs/runbooks/workflow_recovery_warning.md
          summary: A workflow is on its last attempt
