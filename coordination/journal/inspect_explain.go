package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// Situation is a snapshot of everything that decides whether one workflow can make progress.
type Situation struct {
	ID          string
	Workflow    Standing
	State       State
	Delayed     bool
	Checkpoints []Checkpoint
	// Owner is the lease of the executor that last claimed the workflow, or nil if that executor is
	// not in the registry.
	Owner *LeaseRow
	// Peers are the live executors that may run the workflow.
	Peers Peers
	// Queue is nil unless the workflow is waiting in a registered queue. Holders are the executors
	// that occupy that queue's slots.
	Queue   *QueueRoom
	Holders []Holder
	// CancelledRuns are the cancelled workflows of that queue whose steps are still running.
	CancelledRuns []string
	// Lockers are sessions whose locks may hide the workflow from the workers.
	Lockers []Locker
	Turn    Turn
	// Takeovers are the workflow's last 20 moves, newest first.
	Takeovers []Takeover
	// Running is nil unless the workflow is in a slow step, or pauses between two tries. Failure is nil unless it has failed.
	Running *SlowStep
	Failure *Failure
	// Retrying is nil unless a step has failed and is tried again.
	Retrying *RetryingStep
	// Panic is nil unless the workflow is quarantined for panics that its workers caught.
	Panic *Failure
	// Awaited is zero unless the workflow waits for a message, an event or a child.
	Awaited Awaited
	// SDKWait is nil unless the workflow is claimed and seems to be waiting inside an SDK call.
	SDKWait *SDKWait
	// Unread is zero unless the workflow has ended with unread messages.
	Unread Unread
	// RecordedError is the workflow's error as the SDK encoded it, or the last error of its retrying
	// step. It is empty if the login may not read it.
	RecordedError string
}

// Standing is a workflow's row in the journal, together with what Kesita has recorded about it.
type Standing struct {
	Name, Status, Queue, Partition string
	Priority                       int
	ExecutorID                     string
	Application, Version           string
	Attempts, Refunds              int64
	ParentID                       string
	SubmittedAt, UpdatedAt         time.Time
	ClaimedAt, FinishedAt          *time.Time
	DelayedUntil, Deadline         *time.Time
	// ForkedFrom is the workflow of which this one is a fork. Fork is its own newest fork that was
	// not cancelled.
	ForkedFrom, Fork string
	// Kind and Reason are empty unless the workflow is set aside.
	Kind, Reason, HomeQueue string
	// Difference names the step that does not fit, if the Reason is code_changed.
	Difference          string
	SettledAt           *time.Time
	SettleFailures      int64
	DatabaseApplication string
	Now                 time.Time
	// PausedAt is nil unless the workflow's queue is paused.
	PausedAt *time.Time
	// AnyWorker reports whether the service has a live worker of any version.
	AnyWorker bool
	// LatestVersion is the SDK's latest version, whose workers claim the work that has no version.
	LatestVersion string
}

// QueueRoom holds a queue's limits and how much of each is in use. A nil limit means no limit.
type QueueRoom struct {
	PollMS      int64 `db:"poll_ms"`
	Partitioned bool
	// The Global fields count the running workflows of all executors. The Worker limit is the limit
	// per worker times the number of live executors. The Part fields are the same for the
	// workflow's partition.
	GlobalLimit, WorkerLimit, RateLimit       *int64
	GlobalUsed, WorkerUsed, RateUsed          int64
	PartLimit, PartWorkerLimit, PartRateLimit *int64
	PartUsed, PartWorkerUsed, PartRateUsed    int64
	RateFreeAt, PartRateFreeAt                *time.Time
	// OpenLimit is the partition's limit on workflows that have begun and not ended.
	OpenLimit *int64 `db:"-"`
	OpenUsed  int64  `db:"-"`
	// Ahead counts the workflows that will be claimed before this one.
	Ahead       int64
	LastClaimAt *time.Time
}

// Holder is an executor that occupies slots of a queue.
type Holder struct {
	ExecutorID string `json:"executor_id"`
	// Lease is live, expired, revoked, released or unregistered.
	Lease     string `json:"lease"`
	Workflows int64  `json:"workflows"`
}

// Turn counts the workflows of one application and version that are held, and those that are on
// probation.
type Turn struct{ Held, OnProbation int64 }

// Takeover is one move of a workflow, such as being taken over, held, parked or retried. The Cause
// of an early takeover is "vanished".
type Takeover struct {
	HappenedAt      time.Time  `json:"happened_at"`
	Cause           string     `json:"cause"`
	Action          string     `json:"action"`
	LostExecutor    uuid.UUID  `json:"lost_executor"`
	ScannerExecutor *uuid.UUID `json:"scanner_executor"`
	Queue           string     `json:"queue,omitempty"`
	Attempts        int64      `json:"attempts"`
	Checkpoints     int64      `json:"checkpoints"`
}

// Explain reads the situation of a workflow. It returns nil if there is no such workflow. Call it
// inside Look.
func Explain(ctx context.Context, db Connection, workflowID string) (*Situation, error) {
	if err := checkIDs(workflowID); err != nil {
		return nil, err
	}
	s := Situation{ID: workflowID}
	var err error
	if s.Workflow, err = row[Standing](ctx, db, explainQueries.Get("workflow"), workflowID); errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("read workflow: %w", err)
	}
	w := s.Workflow
	if s.State, err = stateOf(w.Status); err != nil {
		return nil, err
	}
	if w.Kind == "held" || w.Kind == "parked" {
		s.State = Waiting // it is pending to the SDK, but no worker runs it
	}
	s.Delayed = w.Status == "DELAYED" || w.Status == "SUSPENDED"
	if err := s.readOwner(ctx, db); err != nil {
		return nil, err
	}
	if s.Peers, err = ReadPeers(ctx, db, w.Application, cmp.Or(w.Version, w.LatestVersion)); err != nil {
		return nil, err
	}
	if err := s.readQueue(ctx, db); err != nil {
		return nil, err
	}
	if s.Turn, err = row[Turn](ctx, db, explainQueries.Get("turn"), w.Application, w.Version); err != nil {
		return nil, fmt.Errorf("count held workflows: %w", err)
	}
	if s.Takeovers, err = rows[Takeover](ctx, db, explainQueries.Get("takeovers"), workflowID); err != nil {
		return nil, fmt.Errorf("read takeovers: %w", err)
	}
	if err := s.readStep(ctx, db); err != nil {
		return nil, fmt.Errorf("read step: %w", err)
	}
	if err := s.readSDKWait(ctx, db); err != nil {
		return nil, err
	}
	if err := s.readUnread(ctx, db); err != nil {
		return nil, fmt.Errorf("count unread messages: %w", err)
	}
	s.Workflow.Priority &= math.MaxInt32 // see sql/run_admission.sql
	histories, err := Histories(ctx, db, []string{workflowID})
	if err != nil {
		return nil, err
	}
	s.Checkpoints = histories[0].Checkpoints
	return &s, nil
}

// readOwner reads the lease of the workflow's owner. An owner whose ID is not a UUID was never an
// executor, and has no lease.
func (s *Situation) readOwner(ctx context.Context, db Connection) (err error) {
	id, err := uuid.Parse(s.Workflow.ExecutorID)
	if err != nil {
		return nil //nolint:nilerr // then there is nothing to look up
	}
	s.Owner, err = ReadLease(ctx, db, id)
	return err
}

func (s *Situation) readQueue(ctx context.Context, db Connection) error {
	w := s.Workflow
	if s.State != Waiting || w.Queue == "" {
		return nil
	}
	cancelled, err := rows[struct{ WorkflowID string }](ctx, db, explainQueries.Get("cancelled_runs"), w.Queue)
	if err != nil {
		return fmt.Errorf("list cancelled runs: %w", err)
	}
	for _, run := range cancelled {
		s.CancelledRuns = append(s.CancelledRuns, run.WorkflowID)
	}
	room, err := row[QueueRoom](ctx, db, explainQueries.Get("queue"), w.Queue, w.Partition, w.Priority, w.SubmittedAt.UnixMilli(), s.CancelledRuns)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read queue: %w", err)
	}
	s.Queue = &room
	if err := room.readStartLimits(ctx, db, w); err != nil {
		return fmt.Errorf("read limits on starts: %w", err)
	}
	var partition *string
	if room.Partitioned {
		partition = &w.Partition
	}
	if s.Holders, err = rows[Holder](ctx, db, explainQueries.Get("holders"), w.Queue, partition); err != nil {
		return fmt.Errorf("read queue holders: %w", err)
	}
	s.Lockers, err = Lockers(ctx, db, WorkflowTable)
	return err
}

// readStartLimits adds what the SDK does not count. These limits do not apply to a workflow that has
// been admitted, whose priority is negative; see sql/run_admission.sql.
func (q *QueueRoom) readStartLimits(ctx context.Context, db Connection, w Standing) error {
	if installed, err := mayCall(ctx, db, "start_limits"); !installed || w.Priority < 0 {
		return err
	}
	limits, err := rows[struct {
		Kind          string
		Allowed, Used int64
		FreeAt        *time.Time
	}](ctx, db, explainQueries.Get("start_limits"), w.Queue, w.Partition)
	for _, l := range limits {
		switch l.Kind {
		case "rate":
			q.RateUsed, q.RateFreeAt = l.Used, l.FreeAt
		case "partition_rate":
			q.PartRateUsed, q.PartRateFreeAt = l.Used, l.FreeAt
		case "open":
			q.OpenLimit, q.OpenUsed = &l.Allowed, l.Used
		}
	}
	return err
}

func (s *Situation) readUnread(ctx context.Context, db Connection) error {
	if !s.State.Terminal() || s.State == Quarantined {
		return nil
	}
	installed, err := mayCall(ctx, db, "unread_messages")
	if installed {
		s.Unread, err = row[Unread](ctx, db, explainQueries.Get("unread"), s.ID)
	}
	return err
}

// mayCall reports whether a function of the coordination schema is installed, and this login may call it.
func mayCall(ctx context.Context, db Connection, function string) (installed bool, err error) {
	err = db.QueryRow(ctx, explainQueries.Get("may_call"), function).Scan(&installed)
	return installed, err
}

// Group is a set of unfinished workflows that have the same queue, application, version and state,
// and whose owners' leases are in the same state.
type Group struct {
	Workflows int64
	// Since is when the oldest of them was submitted, and Oldest is its ID.
	Since  time.Time
	Oldest string
}

// Unfinished lists at most limit groups, starting with the one that has waited longest. Call it
// inside Look.
func Unfinished(ctx context.Context, db Connection, limit int) ([]Group, error) {
	if err := checkLimit(limit); err != nil {
		return nil, err
	}
	list, err := rows[Group](ctx, db, explainQueries.Get("unfinished"), limit)
	if err != nil {
		return nil, fmt.Errorf("list unfinished work: %w", err)
	}
	return list, nil
}
