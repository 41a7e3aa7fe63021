// Package signal remains for programs of the first release, and new applications do not need it. It names a worker's log, and the
// operations and reasons of its lines and readiness checks.
//
// Deprecated: use package [event].
package signal

import (
	"log/slog"

	"github.com/kesita/platform/coordination/event"
)

// Log is [event.Log].
type Log = event.Log

// Operation is [event.Operation].
type Operation = event.Operation

// Reason is [event.Reason].
type Reason = event.Reason

// Fault calls [event.Fault].
func Fault(err error) slog.Attr { return event.Fault(err) }

// The operations.
const (
	Watchdog          = event.Watchdog
	Coordination      = event.Coordination
	Recovery          = event.Recovery
	Startup           = event.Startup
	Shutdown          = event.Shutdown
	Readiness         = event.Readiness
	RecoveryExhausted = event.RecoveryExhausted
	Settlement        = event.Settlement
	RecoveryWarning   = event.RecoveryWarning
	Stray             = event.Stray
	Workflow          = event.Workflow
	Retention         = event.Retention
)

// The reasons.
const (
	LeaseActive       = event.LeaseActive
	LeaseLost         = event.LeaseLost
	RenewalFailed     = event.RenewalFailed
	RenewalStalled    = event.RenewalStalled
	ScanFailed        = event.ScanFailed
	ScanStalled       = event.ScanStalled
	ProbeFailed       = event.ProbeFailed
	ProbeStalled      = event.ProbeStalled
	PeerExpired       = event.PeerExpired
	PeerReleased      = event.PeerReleased
	PeerRevoked       = event.PeerRevoked
	PeerBlocked       = event.PeerBlocked
	AttemptsExhausted = event.AttemptsExhausted
	FenceRefused      = event.FenceRefused
	CheckpointFailed  = event.CheckpointFailed
	StepOverBudget    = event.StepOverBudget
	Panicked          = event.Panicked
	Infrastructure    = event.Infrastructure
	DatabaseDown      = event.DatabaseDown
	PoolExhausted     = event.PoolExhausted
	Configuration     = event.Configuration
	Authentication    = event.Authentication
	Permission        = event.Permission
	DatabaseMissing   = event.DatabaseMissing
	SchemaMissing     = event.SchemaMissing
	GuardsIncomplete  = event.GuardsIncomplete
	CatalogMismatch   = event.CatalogMismatch
	OtherApplication  = event.OtherApplication
	NotAWorker        = event.NotAWorker
	IdentityLost      = event.IdentityLost
	Unclassified      = event.Unclassified
	Started           = event.Started
	Requested         = event.Requested
	Released          = event.Released
	Abandoned         = event.Abandoned
	StageTimedOut     = event.StageTimedOut
	Ready             = event.Ready
	NotReady          = event.NotReady
	HealthUnserved    = event.HealthUnserved
	StandingStill     = event.StandingStill
	SDK               = event.SDK
	ObservationFailed = event.ObservationFailed
	LooksStalled      = event.LooksStalled
	QueueStalled      = event.QueueStalled
	LastChance        = event.LastChance
	SuspectReleased   = event.SuspectReleased
	VersionStranded   = event.VersionStranded
	OwnerUnregistered = event.OwnerUnregistered
	TakeoverOverdue   = event.TakeoverOverdue
	QueueBlocked      = event.QueueBlocked
	WithoutID         = event.WithoutID
	UnknownWorkflow   = event.UnknownWorkflow
	OutcomeLost       = event.OutcomeLost
	NeverStarted      = event.NeverStarted
	ClaimCeiling      = event.ClaimCeiling
	SettlementFailed  = event.SettlementFailed
	Settled           = event.Settled
	WorkflowsDeleted  = event.WorkflowsDeleted
	RetentionFailed   = event.RetentionFailed
)
