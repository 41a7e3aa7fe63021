package event

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
)

// Line describes one kind of log line. Alerts match on the pair of operation and reason.
type Line struct {
	Operation Operation `json:"operation"`
	Reason    Reason    `json:"reason"`
	// Level is the level at which the line is logged.
	Level slog.Level `json:"level"`
	// Meaning explains to the reader of the log what happened.
	Meaning string `json:"meaning"`
}

// Catalog returns every kind of line that Kesita logs, grouped by operation.
func Catalog() []Line {
	return concat(lifecycleLines(), readinessLines(), startupLines(), watchdogLines(), recoveryLines(), workflowLines())
}

func lifecycleLines() []Line {
	return []Line{
		{Coordination, LeaseActive, slog.LevelInfo, "the periodic summary of a living worker"},
		{Coordination, LeaseLost, slog.LevelError, "the database refused a renewal; the process ends"},
		{Coordination, RenewalFailed, slog.LevelWarn, "a renewal got no answer; the next uses a new connection"},
		{Coordination, ServerChanged, slog.LevelWarn, "the server has restarted or is another one; the line says how many runs were aborted, and how many steps will be repeated"},
		{Coordination, Authentication, slog.LevelWarn, "a login of the worker is refused; it claims nothing, and gives its work back"},
		{Coordination, ProbeFailed, slog.LevelWarn, "a canary did not finish in time"},
		{Coordination, ObservationFailed, slog.LevelWarn, "a periodic check failed once"},
		{Coordination, LooksStalled, slog.LevelError, "a periodic check keeps failing, and no outage explains it"},
		{Coordination, ExportFailed, slog.LevelWarn, "metrics or traces did not reach their receiver"},
		{Shutdown, Requested, slog.LevelInfo, "an orderly stop began"},
		{Shutdown, HandedBack, slog.LevelInfo, "workflows returned to their queues; with `cut_off`, their steps were cancelled"},
		{Shutdown, Drained, slog.LevelInfo, "all running steps have finished"},
		{Shutdown, DrainTimedOut, slog.LevelWarn, "steps outlasted the drain: they are cancelled, and run again on another worker"},
		{Shutdown, Released, slog.LevelInfo, "the stop was clean"},
		{Shutdown, Abandoned, slog.LevelWarn, "the stop was not clean: the lease is left to expire"},
		{Shutdown, StageTimedOut, slog.LevelWarn, "the stop took too long: the lease is left to expire"},
		{Shutdown, ProbeFailed, slog.LevelWarn, "the canary's queue was not removed; a peer removes it"},
	}
}

func readinessLines() []Line {
	unready := func(reason Reason, meaning string) Line {
		return Line{Readiness, reason, slog.LevelWarn, meaning}
	}
	return []Line{
		{Readiness, Ready, slog.LevelInfo, "the worker became ready"},
		unready(NotReady, "it has not started yet"),
		unready(Requested, "it stops"),
		unready(LeaseLost, "its lease is over"),
		unready(RenewalStalled, "no recent renewal"),
		unready(ScanStalled, "no recent scan"),
		unready(ProbeStalled, "no recent canary"),
		unready(DatabaseDown, "a database that it needs does not answer"),
		unready(PoolExhausted, "its service holds every connection of a pool"),
		unready(QueueStalled, "the watchdog ends it"),
		unready(FenceRefused, "the watchdog ends it"),
		unready(CheckpointFailed, "the watchdog ends it"),
		unready(StepOverBudget, "the watchdog ends it"),
		unready(Panicked, "the watchdog ends a worker that could not contain a panic"),
		{Readiness, HealthUnserved, slog.LevelError, "the health listener ended; the worker stops"},
	}
}

func startupLines() []Line {
	fatal := func(reason Reason, meaning string) Line {
		return Line{Startup, reason, slog.LevelError, meaning}
	}
	return []Line{
		{Startup, Started, slog.LevelInfo, "the worker serves its queues"},
		{Startup, NotReady, slog.LevelInfo, "the process has begun to start"},
		{Startup, VariableSuspect, slog.LevelWarn, "an environment variable or a setting in the code looks misspelled or wrong, but does not stop the worker"},
		{Startup, CatalogUnreviewed, slog.LevelWarn, "a later release of DBOS has migrated the journal of an adopted application, which starts all the same"},
		{Startup, TableUnguarded, slog.LevelWarn, "partitions or tables of an extension lack the guard; the worker starts, and its direct writes to them are not fenced"},
		{Startup, CannotEndSessions, slog.LevelWarn, "a peer with another login may not end the sessions of one of the worker's logins, so its takeover could wait"},
		{Startup, VersionUnset, slog.LevelWarn, "each build gets a new version, and nothing moves the work of the previous one"},
		{Startup, WriteSkipped, slog.LevelWarn, "the process only runs the replay check, so a schema change, a registration or a row lock of its start-up code was left out"},
		{Startup, DatabaseDown, slog.LevelWarn, "the database does not answer; the worker tries again"},
		{Startup, Abandoned, slog.LevelWarn, "a failed start left its lease to expire"},
		fatal(Configuration, "the configuration is wrong"),
		fatal(Authentication, "the server refused the login"),
		fatal(Permission, "the login lacks a right"),
		fatal(DatabaseMissing, "there is no such database"),
		fatal(SchemaMissing, "the migration did not run"),
		fatal(GuardsIncomplete, "a guard is missing or was changed"),
		fatal(CatalogMismatch, "the journal or schema belongs to another release"),
		fatal(OtherApplication, "the database belongs to another service"),
		fatal(OtherInstallation, "the database belongs to another installation"),
		fatal(NotAWorker, "the login is not a worker's, and would not be fenced"),
		fatal(IdentityLost, "a pooler drops the executor's ID"),
		fatal(Unclassified, "any other error"),
	}
}

func watchdogLines() []Line {
	verdict := func(reason Reason, meaning string) Line {
		return Line{Watchdog, reason, slog.LevelError, meaning}
	}
	return []Line{
		verdict(LeaseLost, "the lease is over"),
		verdict(Authentication, "a login of the worker has been refused for too long"),
		verdict(RenewalStalled, "no renewal succeeded in time"),
		verdict(ScanStalled, "no scan succeeded in time"),
		verdict(ProbeStalled, "no canary finished in time"),
		verdict(QueueStalled, "the worker stopped claiming from a queue with work and room"),
		verdict(FenceRefused, "the fence refused a write"),
		verdict(CheckpointFailed, "a checkpoint could not be written"),
		verdict(StepOverBudget, "a step ignored the end of its budget"),
		verdict(Panicked, "a workflow panicked, and the worker could not contain that"),
	}
}

func recoveryLines() []Line {
	return []Line{
		{Recovery, PeerExpired, slog.LevelInfo, "an expired executor was taken over"},
		{Recovery, PeerVanished, slog.LevelInfo, "an executor without sessions was taken over early"},
		{Recovery, PeerSilent, slog.LevelWarn, "an executor was silent for too long; its lease and its sessions were ended"},
		{Recovery, PeerReleased, slog.LevelInfo, "work that a stopped executor left was moved"},
		{Recovery, PeerRevoked, slog.LevelInfo, "a late claim of a revoked executor was moved"},
		{Recovery, PeerBlocked, slog.LevelWarn, "a session of a lost executor blocked its takeover; the line says whether it was ended"},
		{Recovery, ScanFailed, slog.LevelWarn, "a scan or a takeover failed; the next scan tries again"},
		{Recovery, SuspectReleased, slog.LevelInfo, "a held workflow returned on probation"},
		{Recovery, Unparked, slog.LevelInfo, "a parked workflow returned to its queue"},
		{Recovery, WorkflowMoved, slog.LevelInfo, "a workflow of a version without workers fits, and has this worker's version now"},
		{Recovery, WorkflowNotMoved, slog.LevelWarn, "such a workflow does not fit, or is doubtful; the line has the reason"},
		{Recovery, ReplayBlocked, slog.LevelWarn, "the replay of such a workflow ignores its errors; it stays blocked, and keeps its locks"},
		{Recovery, Settled, slog.LevelInfo, "a quarantined or cancelled workflow was settled"},
		{Recovery, VersionStranded, slog.LevelError, "work waits for a version that no worker runs"},
		{Recovery, OwnerUnregistered, slog.LevelError, "pending work has an unknown owner; no scan moves it"},
		{Recovery, TakeoverOverdue, slog.LevelError, "a lost executor should have been taken over by now"},
		{Recovery, NeedsSignalRight, slog.LevelError, "a takeover waits, because the schema's owner lacks pg_signal_backend and no peer has the lost worker's login"},
		{Recovery, MultixactMembers, slog.LevelError, "three quarters of the server's multixact members are in use; writes fail when all are"},
		{Recovery, WithoutID, slog.LevelError, "a workflow has an empty ID; no scan moves it"},
		{Recovery, QueueBlocked, slog.LevelWarn, "lost workers fill a queue, or a session locks its work"},
		{Recovery, QueueBacklog, slog.LevelWarn, "work has waited in its queue for more than 15 minutes"},
		{Recovery, WorkflowsFailing, slog.LevelError, "too many workflows of one name have failed or are retrying"},
		{RecoveryWarning, LastChance, slog.LevelWarn, "one more lost worker quarantines this workflow"},
		{RecoveryExhausted, AttemptsExhausted, slog.LevelError, "a workflow lost its last attempt and is quarantined"},
		{RecoveryExhausted, ClaimCeiling, slog.LevelError, "a workflow was claimed a hundred times and is quarantined"},
		{Settlement, SettlementFailed, slog.LevelError, "a workflow could not be settled; workers try again"},
	}
}

func workflowLines() []Line {
	return []Line{
		{Workflow, Infrastructure, slog.LevelWarn, "a step is tried again after a fault of the platform"},
		{Workflow, StepRetried, slog.LevelWarn, "a step is tried again after a fault of another system"},
		{Workflow, Panicked, slog.LevelWarn, "a workflow panicked and loses an attempt; the line has the stack, but not the panic's text"},
		{Workflow, Failed, slog.LevelWarn, "a workflow failed; the line has its step and the fault"},
		{Workflow, CodeChanged, slog.LevelWarn, "a workflow's checkpoints do not fit this code; the line has the step"},
		{Workflow, HistoryLong, slog.LevelWarn, "a workflow's history has used another quarter of its limit; it should call `workflow.Continue`"},
		{Workflow, QueueUnknown, slog.LevelWarn, "a workflow put work on a queue that no worker has registered; it waits until one does"},
		{Workflow, StandingStill, slog.LevelError, "a workflow's code hangs between two steps, or in a step of a plain DBOS workflow"},
		{Workflow, MessagesUnread, slog.LevelWarn, "a workflow has ended without reading all its messages; the line has their number and their topics"},
		{Workflow, TickSkipped, slog.LevelInfo, "a schedule dropped a tick; the line has the run that has not ended"},
		{Workflow, SchedulesCollide, slog.LevelWarn, "two schedules of one workflow have different queues and a tick in common, which only one queue gets; give one a name"},
		{Workflow, SDK, slog.LevelWarn, "the SDK wrote a warning or an error"},
		{Stray, NeverStarted, slog.LevelWarn, "a claimed workflow never started; it returned to its queue"},
		{Stray, OutcomeLost, slog.LevelWarn, "a workflow's outcome was not recorded; it returned to its queue"},
		{Stray, CodeChanged, slog.LevelError, "a workflow's history does not fit this code; it is parked, and the line has the step"},
		{Stray, UnknownWorkflow, slog.LevelError, "no worker knows this workflow's name; it is parked"},
		{Retention, WorkflowsDeleted, slog.LevelInfo, "old finished workflows were deleted"},
		{Retention, RetentionFailed, slog.LevelWarn, "the clean-up failed; the next one follows"},
	}
}

func concat(groups ...[]Line) []Line {
	var all []Line
	for _, g := range groups {
		all = append(all, g...)
	}
	return all
}

// Table returns the catalog as a Markdown table. Each operation is named in its first row.
func Table() string {
	var out strings.Builder
	out.WriteString("| operation | reason | level | meaning |\n| --- | --- | --- | --- |\n")
	var last Operation
	for _, l := range Catalog() {
		if l.Operation != last {
			fmt.Fprintf(&out, "| `%s` ", l.Operation)
		} else {
			out.WriteString("| ")
		}
		last = l.Operation
		fmt.Fprintf(&out, "| `%s` | %s | %s |\n", l.Reason, l.Level, l.Meaning)
	}
	return out.String()
}

// Document returns the catalog as JSON, for alert rules.
func Document() ([]byte, error) {
	body, err := json.MarshalIndent(Catalog(), "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode signals: %w", err)
	}
	return append(body, '\n'), nil
}
