//go:build integration

package alerts_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kesita/platform/test/documents/operations"
)

type (
	series = operations.Series
	labels = map[string]string
)

// testCase changes a healthy installation, and says which alerts then fire at one time.
type testCase struct {
	rule, name, at string
	// series replace or join the healthy ones. They have one value a minute, and a series that
	// ends with "stale" disappears at once, as it does when a scrape lacks it.
	series series
	// without is a pattern of the series that do not exist.
	without string
	// fires are the alerts of the rule, and also those of other rules. No other alert may fire.
	fires []labels
	also  map[string][]labels
	// severalNamespaces marks a case that holds only for the rules that watch all namespaces.
	severalNamespaces bool
}

const (
	application = "kesita-orders"
	consoleUp   = `up{namespace="shop", job="kesita-console", instance="console"}`
	databaseUp  = `kesita_database_up{namespace="shop", job="kesita-console", instance="console", service="orders"}`
)

func always(value int) string { return fmt.Sprint(value, "x60") }

func console(name, more string) string {
	return fmt.Sprintf(`kesita_%s{namespace="shop", job="kesita-console", instance="console", application=%q, %s}`, name, application, more)
}

func target(pod string) string {
	return fmt.Sprintf(`namespace="shop", job="kesita-workers", pod=%q, instance="%s:8080"`, pod, pod)
}

func up(pod string) string { return "up{" + target(pod) + "}" }

func worker(name, pod, more string) string {
	return fmt.Sprintf(`kesita_worker_%s{%s, application=%q, %s}`, name, target(pod), application, more)
}

func lost(executor, host string) string {
	return console("lost_worker_age_seconds", fmt.Sprintf(`executor_id=%q, host=%q`, executor, host))
}

func workers() string { return console("service_workers", `service="orders"`) }

// healthy is an hour of one service with two workers, in the pods a and b.
func healthy() series {
	all := series{
		consoleUp: always(1), databaseUp: always(1), workers(): always(2),
		console("database_connections", `service="orders"`):     always(30),
		console("database_max_connections", `service="orders"`): always(100),
	}
	for _, name := range []string{"quarantined_workflows", "parked_workflows", "settlement_failures", "last_attempt_workflows", "stranded_workflows", "stuck_workflows"} {
		all[console(name, "")] = always(0)
	}
	for _, pod := range []string{"a", "b"} {
		executor := fmt.Sprintf(`executor_id="%s1"`, pod)
		all[up(pod)], all[worker("info", pod, executor)], all[worker("database_failures", pod, "")] = always(1), always(1), always(0)
		for _, name := range []string{"part_failing", "unready", "hung_workflows", "queue_unserved_seconds"} {
			all[worker(name, pod, executor)] = always(0)
		}
	}
	return all
}

// scrapedBy returns the series as each of these jobs would store them.
func scrapedBy(original series, jobs ...string) series {
	all := series{}
	for name, values := range original {
		for _, job := range jobs {
			all[strings.NewReplacer("kesita-workers", job, "kesita-console", job).Replace(name)] = values
		}
	}
	return all
}

// of are the labels of one alert about the application.
func of(pairs ...string) []labels {
	own := labels{"application": application}
	for pair := range slices.Chunk(pairs, 2) {
		own[pair[0]] = pair[1]
	}
	return []labels{own}
}

func cases() []testCase {
	return slices.Concat(workflowCases(), availabilityCases(), startCases(), lossCases(), workerCases(), infrastructureCases())
}

func workflowCases() []testCase {
	const id = `workflow_id="order/7"`
	order := of("workflow_id", "order/7")
	quarantined, failures := console("quarantined_workflows", id), console("settlement_failures", id)
	stranded, stuck := console("stranded_workflows", `version="v0"`), console("stuck_workflows", `reason="takeover_overdue", subject="c1"`)
	hung := worker("hung_workflows", "a", `executor_id="a1", `+id)
	waited := console("queue_oldest_waiting_seconds", `queue="orders"`)
	return []testCase{
		{rule: "workflow_recovery_exhausted", name: "at the first scrape", at: "5m", series: series{quarantined: "_x5 1"}, fires: order},
		{
			rule: "workflow_recovery_exhausted", name: "once for each workflow", at: "50m",
			series: series{quarantined: always(1), console("quarantined_workflows", `workflow_id="order/8"`): "_x49 1 1"},
			fires:  slices.Concat(order, of("workflow_id", "order/8")),
		},
		{rule: "workflow_recovery_exhausted", name: "across a missed scrape", at: "5m", series: series{quarantined: "1x4 stale 1"}, fires: order},
		{rule: "workflow_recovery_exhausted", name: "after a retry", at: "8m", series: series{quarantined: "1x4 stale"}},
		{rule: "workflow_recovery_settlement", name: "at the first failure", at: "5m", series: series{failures: "_x5 1"}, fires: order},
		{rule: "workflow_recovery_settlement", name: "after it succeeded", at: "8m", series: series{failures: "1+1x4 stale"}},
		{rule: "workflow_recovery_warning", name: "during the last attempt", at: "2m", series: series{console("last_attempt_workflows", id): "_ _ 1"}, fires: order},
		{rule: "workflow_recovery_warning", name: "after a grant", at: "3m", series: series{console("last_attempt_workflows", id): "_ _ 1 stale"}},
		{rule: "workflow_parked", name: "for a minute", at: "1m", series: series{console("parked_workflows", id): always(1)}, fires: order},
		{rule: "workflow_parked", name: "for a moment of a rollout", at: "1m", series: series{console("parked_workflows", id): "_ 1 stale"}},
		{rule: "queue_backlog", name: "past 15 minutes", at: "18m", series: series{waited: "0+60x30"}, fires: of("queue", "orders")},
		{rule: "queue_backlog", name: "a long queue that moves", at: "30m", series: series{waited: always(840)}},
		{rule: "queue_backlog", name: "after it was claimed", at: "21m", series: series{waited: "0+60x20 0"}},
		{rule: "workflows_failing", name: "a partner is down", at: "2m", series: series{console("failing_workflows", `workflow_name="order"`): always(40)}, fires: of("workflow_name", "order")},
		{rule: "workflows_failing", name: "a short outage", at: "2m", series: series{console("failing_workflows", `workflow_name="order"`): "40 40 stale"}},
		{rule: "workflows_failing", name: "failures below the thresholds", at: "30m", series: series{console("failing_workflows", ""): always(0), console("failed_workflows", ""): always(8)}},
		{rule: "version_stranded", name: "for two minutes", at: "2m", series: series{stranded: always(3)}, fires: of("version", "v0")},
		{rule: "version_stranded", name: "for a moment of a rollout", at: "2m", series: series{stranded: "_ 3 3 stale"}},
		{rule: "work_stuck", name: "a takeover is overdue", at: "2m", series: series{stuck: always(1)}, fires: of("reason", "takeover_overdue", "subject", "c1")},
		{rule: "work_stuck", name: "code hangs", at: "2m", series: series{hung: always(1)}, fires: of("reason", "standing_still", "subject", "order/7")},
		{rule: "work_stuck", name: "multixact members run out", at: "2m", series: series{console("multixact_members", ""): always(3_300_000_000)}, fires: of("reason", "multixact_members")},
		{rule: "work_stuck", name: "vacuums free multixact members", at: "5m", series: series{console("multixact_members", ""): always(2_300_000_000)}},
		{rule: "work_stuck", name: "both have moved on", at: "5m", series: series{stuck: "1x4 stale", hung: "1x4 stale"}},
	}
}

func availabilityCases() []testCase {
	orders := []labels{{"service": "orders"}}
	failuresA, failuresB := worker("database_failures", "a", ""), worker("database_failures", "b", "")
	return []testCase{
		{
			rule: "coordination_absent", name: "no worker has a lease", at: "5m", series: series{workers(): always(0)}, without: "kesita-workers",
			fires: []labels{{"service": "orders", "reason": "no_worker"}},
		},
		{rule: "coordination_absent", name: "the workers are not scraped", at: "5m", without: "kesita-workers", fires: []labels{{"reason": "workers_not_scraped"}}},
		{rule: "coordination_absent", name: "the console is not scraped", at: "5m", without: "kesita-console", fires: []labels{{"reason": "console_not_scraped"}}},
		{
			rule: "coordination_absent", name: "only another namespace has a console", at: "5m", series: series{`kesita_database_up{namespace="other"}`: always(1)},
			without: "kesita-console", fires: []labels{{"reason": "console_not_scraped"}},
		},
		{
			rule: "coordination_absent", name: "nothing is scraped", at: "5m", without: ".", severalNamespaces: true,
			fires: []labels{{"reason": "console_not_scraped", "namespace": ""}},
		},
		{rule: "coordination_absent", name: "the console restarts", at: "6m", series: series{databaseUp: "1x2 stale _ _ _ 1", consoleUp: "1x2 0x3 1"}},
		{
			rule: "database_unavailable", name: "an outage raises one alert", at: "30m", without: "service_workers|worker_info",
			series: series{databaseUp: always(0), failuresA: "0+3x60", failuresB: "0+3x60"}, fires: orders,
		},
		{
			rule: "database_unavailable", name: "only the workers are cut off, and restart", at: "5m",
			series: series{failuresA: "0 0 4 3 6 4", failuresB: "0 0 4 3 6 4"}, fires: of(),
		},
		{rule: "database_unavailable", name: "few failures that two jobs see", at: "5m", series: scrapedBy(series{failuresA: always(3)}, "kesita-workers", "pods")},
		{rule: "database_unavailable", name: "in a job of another name", at: "5m", series: scrapedBy(series{failuresA: always(3), failuresB: always(3)}, "pods"), fires: of()},
		{rule: "database_unavailable", name: "a short fail-over", at: "3m", series: series{databaseUp: "1 0 1x10", failuresA: "0 4 0x10", failuresB: "0 4 0x10"}},
		{rule: "live_replicas", name: "one worker is left", at: "5m", series: series{workers(): always(1)}, fires: orders},
		{
			rule: "live_replicas", name: "below a higher minimum", at: "5m", fires: orders,
			series: series{`kesita:min_replicas{namespace="shop", service="orders"}`: always(3)},
		},
		{rule: "live_replicas", name: "at a higher minimum", at: "5m", series: series{workers(): always(3), `kesita:min_replicas{namespace="shop", service="orders"}`: always(3)}},
		{rule: "live_replicas", name: "while a pod is replaced", at: "5m", series: series{workers(): "2 2 1 1 1 1 2"}},
	}
}

func startCases() []testCase {
	podC := []labels{{"pod": "c", "instance": "c:8080"}}
	// lives are workers that followed each other, five minutes apart, in the given pods.
	lives := func(pods ...string) series {
		all := series{}
		for i, pod := range pods {
			all[worker("info", pod, fmt.Sprintf(`executor_id="life%d"`, i))] = fmt.Sprintf("_x%d 1x3 stale", 1+5*i)
		}
		return all
	}
	return []testCase{
		{rule: "executor_startup", name: "a new pod never answers", at: "3m", series: series{up("c"): always(0)}, fires: podC},
		{
			rule: "executor_startup", name: "a pod that worked before", at: "17m", fires: podC,
			series: series{up("c"): "1x9 0x50", worker("info", "c", `executor_id="c1"`): "1x9 stale"},
		},
		{rule: "executor_startup", name: "a slow start", at: "3m", series: series{up("c"): "0 0 1x10", worker("info", "c", `executor_id="c1"`): "_x3 1x10"}},
		{
			rule: "executor_startup", name: "a worker that waited for its database is in the restart back-off", at: "9m",
			series: series{up("c"): "1x3 0x10", worker("database_failures", "c", ""): "1 2 3 4 stale"},
		},
		{rule: "restart_loop", name: "four starts with clean stops", at: "20m", series: lives("c", "c", "c", "c"), fires: of("host", "c")},
		{rule: "restart_loop", name: "one restart that two jobs see", at: "20m", series: scrapedBy(lives("c", "c"), "kesita-workers", "pods")},
		{rule: "restart_loop", name: "four starts in a job of another name", at: "20m", series: scrapedBy(lives("c", "c", "c", "c"), "pods"), fires: of("host", "c")},
		{
			rule: "restart_loop", name: "two crashes that two jobs see", at: "1m", also: map[string][]labels{"executor_watchdog": of("host", "a")},
			series: scrapedBy(series{lost("a2", "a"): "_ 5", lost("a3", "a"): "_ 20"}, "kesita-console", "pods"),
		},
		{rule: "restart_loop", name: "three starts", at: "20m", series: lives("c", "c", "c")},
		{rule: "restart_loop", name: "four rollouts", at: "20m", series: lives("c", "d", "e", "f")},
		{
			rule: "restart_loop", name: "three crashes between scrapes", at: "1m", fires: of("host", "a"),
			series: series{lost("a2", "a"): "_ 5", lost("a3", "a"): "_ 20", lost("a4", "a"): "_ 50"},
			also:   map[string][]labels{"executor_watchdog": of("host", "a")},
		},
	}
}

func lossCases() []testCase {
	unserved := worker("queue_unserved_seconds", "a", `executor_id="a0", queue="orders"`)
	watchdog := map[string][]labels{"executor_watchdog": of("host", "a")}
	return []testCase{
		{rule: "executor_watchdog", name: "a worker is lost between two scrapes", at: "1m", series: series{lost("a0", "a"): "_ 10+60x29"}, fires: of("host", "a")},
		{rule: "executor_watchdog", name: "a quarter of an hour later", at: "16m", series: series{lost("a0", "a"): "_ 10+60x29"}},
		{rule: "executor_watchdog", name: "right after an outage", at: "6m", series: series{databaseUp: "0x4 1x55", lost("a0", "a"): "_x5 10+60x29"}},
		{rule: "executor_watchdog", name: "until the outage's losses are old", at: "19m", series: series{databaseUp: "0x4 1x55", lost("a0", "a"): "_x5 10+60x29"}},
		{
			rule: "executor_watchdog", name: "after one slow reading of the console", at: "6m",
			series: series{databaseUp: "1x3 0 1x55", lost("a0", "a"): "_x5 10+60x29"}, fires: of("host", "a"),
		},
		{
			rule: "queue_stalled", name: "the worker is gone", at: "5m", series: series{unserved: "0 20 80 stale", lost("a0", "a"): "_x4 10+60x29"},
			fires: of("queue", "orders"), also: watchdog,
		},
		{rule: "queue_stalled", name: "the worker only backs off", at: "2m", series: series{unserved: "0 60 120 0"}},
		{rule: "queue_stalled", name: "it claimed again before it was lost", at: "5m", series: series{unserved: "0 60 120 0 stale", lost("a0", "a"): "_x4 10+60x29"}, also: watchdog},
		{rule: "queue_stalled", name: "another worker was lost", at: "2m", series: series{unserved: "0 60 120 0", lost("a9", "a"): "10+60x29"}, also: watchdog},
	}
}

func workerCases() []testCase {
	failing := func(pod string) string {
		return worker("part_failing", pod, fmt.Sprintf(`executor_id="%s1", part="strays"`, pod))
	}
	unready := func(check string) string {
		return worker("unready", "a", fmt.Sprintf(`executor_id="a1", check=%q`, check))
	}
	return []testCase{
		{rule: "observation_stalled", name: "once for all workers", at: "1m", series: series{failing("a"): "_ 1", failing("b"): "_ 1"}, fires: of("part", "strays")},
		{rule: "observation_stalled", name: "after it succeeded", at: "2m", series: series{failing("a"): "_ 1 0"}},
		{
			rule: "dbos_readiness", name: "for two minutes, whichever check fails", at: "2m", series: series{unready("pool"): "1 1 0", unready("ledger"): "_ _ 1"},
			fires: of("pod", "a", "executor_id", "a1"),
		},
		{
			rule: "dbos_readiness", name: "during an outage", at: "5m", series: series{unready("lease"): always(1), databaseUp: always(0)},
			also: map[string][]labels{"database_unavailable": {{"service": "orders"}}},
		},
		{rule: "dbos_readiness", name: "for a moment", at: "2m", series: series{unready("pool"): "0 1 1 0"}},
	}
}

func infrastructureCases() []testCase {
	const server = `namespace="shop", job="kesita-database", instance="db"`
	disk := func(fstype string, free int) series {
		mount := fmt.Sprintf(`{%s, mountpoint="/data", fstype=%q}`, server, fstype)
		return series{"node_filesystem_avail_bytes" + mount: always(free), "node_filesystem_size_bytes" + mount: always(100)}
	}
	// cpu are two processors that are idle for so many seconds of each minute.
	cpu := func(first, second int) series {
		return series{
			`node_cpu_seconds_total{` + server + `, mode="idle", cpu="0"}`: fmt.Sprintf("0+%dx60", first),
			`node_cpu_seconds_total{` + server + `, mode="idle", cpu="1"}`: fmt.Sprintf("0+%dx60", second),
		}
	}
	connections := console("database_connections", `service="orders"`)
	failures := func(group string) string {
		return fmt.Sprintf(`prometheus_rule_evaluation_failures_total{namespace="monitoring", rule_group="/rules.yml;%s"}`, group)
	}
	return []testCase{
		{rule: "database_storage", name: "81 percent", at: "15m", series: disk("ext4", 19), fires: []labels{{"instance": "db", "mountpoint": "/data"}}},
		{rule: "database_storage", name: "79 percent", at: "15m", series: disk("ext4", 21)},
		{rule: "database_storage", name: "a read-only image", at: "15m", series: disk("squashfs", 0)},
		{rule: "database_cpu", name: "all processors are busy", at: "20m", series: cpu(3, 3), fires: []labels{{"instance": "db"}}},
		{rule: "database_cpu", name: "one processor is busy", at: "20m", series: cpu(0, 60)},
		{rule: "database_connections", name: "91 percent", at: "15m", series: series{connections: always(91)}, fires: []labels{{"service": "orders"}}},
		{rule: "database_connections", name: "a peak during a rollout", at: "15m", series: series{connections: "30x9 99x9"}},
		{rule: "alert_disabled", name: "a rule keeps failing", at: "12m", series: series{failures("kesita"): "0+1x60"}, fires: []labels{{"namespace": ""}}},
		{rule: "alert_disabled", name: "one failure, and those of other rules", at: "12m", series: series{failures("kesita"): "0x9 1x50", failures("nodes"): "0+1x60"}},
	}
}
