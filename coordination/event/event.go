// Package event writes Kesita's log, and applications do not need it except for the [Log] that worker/app gives them, with its
// operations and reasons. Each line has an operation and a reason from fixed lists, on which alerts and runbooks rely. Catalog
// describes them all. A line never contains a payload or a secret.
package event

import (
	"context"
	"io"
	"log/slog"

	"github.com/kesita/platform/coordination/pgerr"
)

// Operation is what a log line is about.
type Operation string

// The operations.
const (
	Watchdog          Operation = "executor_watchdog"
	Coordination      Operation = "executor_coordination"
	Recovery          Operation = "executor_recovery"
	Startup           Operation = "executor_startup"
	Shutdown          Operation = "executor_shutdown"
	Readiness         Operation = "dbos_readiness"
	RecoveryExhausted Operation = "workflow_recovery_exhausted"
	Settlement        Operation = "workflow_recovery_settlement"
	RecoveryWarning   Operation = "workflow_recovery_warning"
	Stray             Operation = "workflow_stray" // a claim that no worker runs
	Workflow          Operation = "workflow_execution"
	Retention         Operation = "workflow_retention"
)

// Reason is why something happened.
type Reason string

// The reasons.
const (
	LeaseActive       Reason = "lease_active"
	LeaseLost         Reason = "lease_lost"
	RenewalFailed     Reason = "renewal_failed"
	ServerChanged     Reason = "server_changed"
	RenewalStalled    Reason = "renewal_stalled"
	ScanFailed        Reason = "scan_failed"
	ScanStalled       Reason = "scan_stalled"
	ProbeFailed       Reason = "probe_failed"
	ProbeStalled      Reason = "probe_stalled"
	PeerExpired       Reason = "peer_expired"
	PeerVanished      Reason = "peer_vanished"
	PeerSilent        Reason = "peer_silent"
	PeerReleased      Reason = "peer_released"
	PeerRevoked       Reason = "peer_revoked"
	PeerBlocked       Reason = "peer_blocked"
	AttemptsExhausted Reason = "attempts_exhausted"
	FenceRefused      Reason = "fence_refused"
	CheckpointFailed  Reason = "checkpoint_failed"
	StepOverBudget    Reason = "step_over_budget"
	Panicked          Reason = "workflow_panicked"
	Infrastructure    Reason = "infrastructure_fault"
	DatabaseDown      Reason = "database_unavailable"
	PoolExhausted     Reason = "pool_exhausted"
	Configuration     Reason = "configuration_invalid"
	Authentication    Reason = "authentication_refused"
	Permission        Reason = "permission_denied"
	DatabaseMissing   Reason = "database_missing"
	SchemaMissing     Reason = "migration_missing"
	GuardsIncomplete  Reason = "guards_incomplete"
	CatalogMismatch   Reason = "catalog_mismatch"
	OtherApplication  Reason = "other_application"
	OtherInstallation Reason = "other_installation"
	NotAWorker        Reason = "login_not_worker"
	IdentityLost      Reason = "identity_lost"
	Unclassified      Reason = "unclassified_error"
	Started           Reason = "started"
	Requested         Reason = "stop_requested"
	HandedBack        Reason = "workflows_handed_back"
	Drained           Reason = "drained"
	DrainTimedOut     Reason = "drain_timed_out"
	Released          Reason = "lease_released"
	Abandoned         Reason = "lease_abandoned"
	StageTimedOut     Reason = "stage_timed_out"
	Ready             Reason = "ready"
	NotReady          Reason = "not_ready"
	HealthUnserved    Reason = "health_unserved"
	TableUnguarded    Reason = "table_unguarded"
	MultixactMembers  Reason = "multixact_members"
	CannotEndSessions Reason = "cannot_end_sessions"
	NeedsSignalRight  Reason = "needs_pg_signal_backend"
	VariableSuspect   Reason = "variable_suspect"
	CatalogUnreviewed Reason = "catalog_unreviewed"
	ExportFailed      Reason = "export_failed"
	StandingStill     Reason = "standing_still"
	CodeChanged       Reason = "code_changed"
	QueueUnknown      Reason = "queue_unknown"
	HistoryLong       Reason = "history_long"
	StepRetried       Reason = "step_retried"
	Failed            Reason = "failed"
	SDK               Reason = "sdk"
	ObservationFailed Reason = "observation_failed"
	LooksStalled      Reason = "observation_stalled"
	QueueStalled      Reason = "queue_stalled"
	LastChance        Reason = "last_attempt"
	VersionUnset      Reason = "version_unset"
	WriteSkipped      Reason = "write_skipped"
	WorkflowMoved     Reason = "workflow_moved"
	WorkflowNotMoved  Reason = "workflow_not_moved"
	ReplayBlocked     Reason = "replay_blocked"
	Unparked          Reason = "unparked"
	SuspectReleased   Reason = "suspect_released"
	VersionStranded   Reason = "version_stranded"
	OwnerUnregistered Reason = "owner_unregistered"
	TakeoverOverdue   Reason = "takeover_overdue"
	QueueBlocked      Reason = "queue_blocked"
	QueueBacklog      Reason = "queue_backlog"
	WorkflowsFailing  Reason = "workflows_failing"
	WithoutID         Reason = "workflow_without_id"
	UnknownWorkflow   Reason = "unknown_workflow"
	OutcomeLost       Reason = "outcome_lost"
	NeverStarted      Reason = "never_started"
	ClaimCeiling      Reason = "claim_ceiling"
	SettlementFailed  Reason = "settlement_failed"
	Settled           Reason = "settled"
	WorkflowsDeleted  Reason = "workflows_deleted"
	MessagesUnread    Reason = "messages_unread"
	TickSkipped       Reason = "tick_skipped"
	SchedulesCollide  Reason = "schedules_collide"
	RetentionFailed   Reason = "retention_failed"
)

// Log writes lines for one executor.
type Log struct {
	logger   *slog.Logger
	observer Observer
}

// New returns a Log that writes to logger. If logger is nil, the lines are discarded.
func New(logger *slog.Logger) *Log {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return &Log{logger: logger}
}

// JSON returns a logger that writes one JSON object per line to out, as container log collectors
// expect.
func JSON(out io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewJSONHandler(out, &slog.HandlerOptions{Level: level}))
}

// With returns a Log that adds the executor's ID to every line.
func (l *Log) With(executorID string) *Log {
	return &Log{logger: l.logger.With("executor_id", executorID), observer: l.observer}
}

// Slog returns the underlying logger, for libraries that take one.
func (l *Log) Slog() *slog.Logger { return l.logger }

// Info logs a normal event.
func (l *Log) Info(ctx context.Context, op Operation, reason Reason, attrs ...slog.Attr) {
	l.write(ctx, slog.LevelInfo, op, reason, attrs)
}

// Debug logs a detail that is only of interest to developers.
func (l *Log) Debug(ctx context.Context, op Operation, reason Reason, attrs ...slog.Attr) {
	l.write(ctx, slog.LevelDebug, op, reason, attrs)
}

// Warn logs a fault that is expected to resolve itself.
func (l *Log) Warn(ctx context.Context, op Operation, reason Reason, attrs ...slog.Attr) {
	l.write(ctx, slog.LevelWarn, op, reason, attrs)
}

// Error logs a fault that needs a person's attention.
func (l *Log) Error(ctx context.Context, op Operation, reason Reason, attrs ...slog.Attr) {
	l.write(ctx, slog.LevelError, op, reason, attrs)
}

// Fault returns err as the attribute "fault", with user data removed as by pgerr.Text. A nil error
// gives an empty text.
func Fault(err error) slog.Attr { return slog.String("fault", pgerr.Text(err)) }

func (l *Log) write(ctx context.Context, level slog.Level, op Operation, reason Reason, attrs []slog.Attr) {
	all := append([]slog.Attr{slog.String("operation", string(op)), slog.String("reason", string(reason))}, attrs...)
	l.logger.LogAttrs(ctx, level, string(op), all...) //nolint:sloglint // the message is the operation, of a closed list
}
