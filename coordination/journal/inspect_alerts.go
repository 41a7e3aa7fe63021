package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/timing"
)

const alertQueries queryFile = "sql/inspect_alerts.sql"

// The lists of an AlertState become series of metrics, so they are short.
const (
	namedPerCondition = 10
	maxLostWorkers    = 100
)

// AlertState is what a database knows about the conditions that raise alerts. Unlike a worker's own
// metrics, it outlives the process that the condition is about.
type AlertState struct {
	// Flagged names the ten newest workflows of each condition, and adds up the others.
	Flagged []FlaggedWorkflow
	// Lost are the workers that were lost within timing.RecentLoss: at most 100, the latest first.
	Lost []LostWorker
	// Connections counts the sessions of the whole server. MaxConnections is how many it allows,
	// without those that it reserves for administrators.
	Connections, MaxConnections int64
}

// Condition says why a workflow needs an operator.
type Condition string

// The conditions of a FlaggedWorkflow.
const (
	ConditionQuarantined       Condition = "quarantined"
	ConditionParked            Condition = "parked"
	ConditionSettlementFailing Condition = "settlement_failing"
)

// FlaggedWorkflow is a workflow that needs an operator.
type FlaggedWorkflow struct {
	Condition Condition
	// WorkflowID is nil in the entry that adds up the older workflows of a condition.
	WorkflowID *string
	// Count is the number of failed settlements for ConditionSettlementFailing, and the number of
	// workflows otherwise.
	Count int64
}

// LostWorker is an executor whose lease expired or was revoked, instead of being released.
type LostWorker struct {
	ExecutorID uuid.UUID
	// Host is empty if the worker was lost before it had launched.
	Host   string
	LostAt time.Time
}

// ReadAlertState reads the AlertState of a database. Call it inside Look.
func ReadAlertState(ctx context.Context, db Connection) (s AlertState, err error) {
	if s.Flagged, err = rows[FlaggedWorkflow](ctx, db, alertQueries.Get("flagged"), namedPerCondition); err != nil {
		return AlertState{}, fmt.Errorf("list workflows that need an operator: %w", err)
	}
	if s.Lost, err = rows[LostWorker](ctx, db, alertQueries.Get("lost"), timing.RecentLoss.Milliseconds(), maxLostWorkers); err != nil {
		return AlertState{}, fmt.Errorf("list lost workers: %w", err)
	}
	if err := db.QueryRow(ctx, alertQueries.Get("connections")).Scan(&s.Connections, &s.MaxConnections); err != nil {
		return AlertState{}, fmt.Errorf("count connections: %w", err)
	}
	return s, nil
}
