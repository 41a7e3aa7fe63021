package recovery_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/recovery"
	"github.com/kesita/platform/coordination/timing"
)

// lost is a journal with lost executors: it lists them in order, and recovers as told.
type lost struct {
	recovery.Journal
	waiting []uuid.UUID
	err     error
	recover func(uuid.UUID) (journal.Recovery, error)
	tried   []uuid.UUID
}

func (l *lost) Candidates(context.Context, int) ([]uuid.UUID, error) {
	return slices.Clone(l.waiting), l.err
}

// ReturnSetAside never answers.
func (l *lost) ReturnSetAside(ctx context.Context, _ timing.Timing) (held, parked []string, err error) {
	<-ctx.Done()
	return nil, nil, ctx.Err()
}

func (l *lost) Recover(_ context.Context, executor uuid.UUID) (journal.Recovery, error) {
	l.tried = append(l.tried, executor)
	r, err := l.recover(executor)
	if err == nil {
		l.waiting = slices.DeleteFunc(l.waiting, func(id uuid.UUID) bool { return id == executor })
	}
	return r, err
}

func ids(count int) []uuid.UUID {
	list := make([]uuid.UUID, count)
	for i := range list {
		list[i] = uuid.New()
	}
	return list
}

// scan returns a scanner, the lines that it logs and the times at which its scans began.
func scan(j recovery.Journal) (scanner *recovery.LostWorkers, lines *bytes.Buffer, scanned *[]time.Time) {
	lines, scanned = &bytes.Buffer{}, &[]time.Time{}
	scanner = recovery.NewLostWorkers(recovery.Config{
		Journal: j, Timing: timing.Production(), Log: event.New(event.JSON(lines, slog.LevelDebug)),
		EndSessions: func(context.Context, uuid.UUID) (int, error) { return 0, nil },
		Scanned:     func(began time.Time) { *scanned = append(*scanned, began) },
	})
	return scanner, lines, scanned
}

func records(t *testing.T, lines *bytes.Buffer) (list []map[string]any) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(lines.Bytes()))
	for decoder.More() {
		var record map[string]any
		require.NoError(t, decoder.Decode(&record))
		list = append(list, record)
	}
	return list
}

var errStuck = &pgconn.PgError{Severity: "ERROR", Code: "55P03", Message: "canceling statement due to lock timeout"}

// Each failure waits two seconds for a lock. All hundred in one scan would look like a stalled scanner.
func TestAScanThatWaitsForLocksEndsInTimeAndCountsAsProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limits := timing.Production()
		p := &lost{waiting: ids(100), recover: func(uuid.UUID) (journal.Recovery, error) {
			<-time.After(limits.RowLock)
			return journal.Recovery{}, errStuck
		}}
		scanner, _, scanned := scan(p)
		began := time.Now()
		require.NoError(t, scanner.RunOnce(t.Context()))
		require.LessOrEqual(t, time.Since(began), limits.Scan+limits.RowLock)
		require.Equal(t, []time.Time{began}, *scanned)
		require.Equal(t, p.waiting[:3], p.tried)
	})
}

// The failure is reported with the executor it belongs to, and the others are recovered.
func TestAFailedRecoveryIsReportedAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	waiting := ids(3)
	p := &lost{waiting: slices.Clone(waiting), recover: func(id uuid.UUID) (journal.Recovery, error) {
		if id == waiting[0] {
			return journal.Recovery{}, errStuck
		}
		return journal.Recovery{Outcome: "recovered", Cause: "released", Reenqueued: 2, ProbesRemoved: 1}, nil
	}}
	scanner, lines, _ := scan(p)
	require.NoError(t, scanner.RunOnce(t.Context()))
	require.Equal(t, waiting[:1], p.waiting)
	list := records(t, lines)
	require.Len(t, list, 3)
	require.Equal(t, "executor_recovery", list[0]["operation"])
	require.Equal(t, "scan_failed", list[0]["reason"])
	require.Equal(t, waiting[0].String(), list[0]["lost_executor_id"])
	require.Contains(t, list[0]["fault"], "55P03")
	require.Equal(t, "peer_released", list[1]["reason"])
	require.Equal(t, waiting[1].String(), list[1]["lost_executor_id"])
	require.InDelta(t, 2, list[1]["reenqueued"], 0)
}

// A warning comes one attempt before quarantine, so that somebody can look before the work is lost.
func TestAWorkflowOnItsLastAttemptIsNamedInAWarning(t *testing.T) {
	t.Parallel()
	p := &lost{waiting: ids(1), recover: func(uuid.UUID) (journal.Recovery, error) {
		return journal.Recovery{Outcome: "recovered", Cause: "expired", Held: 1, LastChance: []string{"shaky-1"}}, nil
	}}
	scanner, lines, _ := scan(p)
	require.NoError(t, scanner.RunOnce(t.Context()))
	named := []any{}
	for _, record := range records(t, lines) {
		if record["operation"] == "workflow_recovery_warning" {
			require.Equal(t, "WARN", record["level"])
			require.Equal(t, "last_attempt", record["reason"])
			named = append(named, record["workflow_id"])
		}
	}
	require.Equal(t, []any{"shaky-1"}, named)
}

// A scan that could not be made is no progress.
func TestAScanThatFailsIsNoProgress(t *testing.T) {
	t.Parallel()
	for name, p := range map[string]*lost{
		"the list cannot be read": {err: errors.New("connection reset")},
		"the own lease is over": {waiting: ids(50), recover: func(uuid.UUID) (journal.Recovery, error) {
			return journal.Recovery{}, &pgconn.PgError{Code: "KF001"}
		}},
	} {
		scanner, lines, scanned := scan(p)
		require.Error(t, scanner.RunOnce(t.Context()), name)
		require.Empty(t, *scanned, name)
		require.Len(t, records(t, lines), 1, name)
		require.LessOrEqual(t, len(p.tried), 1, name)
	}
}

// A stop is not a fault: nothing is logged.
func TestAScanThatIsToldToStopLogsNothing(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	p := &lost{waiting: ids(3), recover: func(uuid.UUID) (journal.Recovery, error) {
		cancel()
		return journal.Recovery{}, context.Canceled
	}}
	scanner, lines, scanned := scan(p)
	require.ErrorIs(t, scanner.RunOnce(ctx), context.Canceled)
	require.Len(t, p.tried, 1)
	require.Empty(t, lines.String())
	require.Empty(t, *scanned)
}

// The loop scans at once and then every five seconds.
func TestTheScannerScansEveryFiveSecondsAlsoWhileItsSideTaskHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		scanner, _, scanned := scan(&lost{})
		began := time.Now()
		scanner.Start(t.Context())
		<-time.After(11 * time.Second)
		scanner.Stop()
		require.Equal(t, []time.Time{began, began.Add(5 * time.Second), began.Add(10 * time.Second)}, *scanned)
	})
}
