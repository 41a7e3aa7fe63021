package monitor_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// found is what one look finds, by query.
type found map[string][]journal.Symptom

// looks is a journal that gives prepared answers, the last one for ever.
type looks struct {
	monitor.Journal
	answers []found
	err     error
	asked   int
	bounds  journal.Bounds
}

func (l *looks) Stuck(_ context.Context, _ []string, b journal.Bounds) (map[string][]journal.Symptom, error) {
	l.bounds = b
	l.asked++
	if l.err != nil {
		return nil, l.err
	}
	return l.answers[min(l.asked, len(l.answers))-1], nil
}

func stuckWork(j monitor.Journal, out *bytes.Buffer) *monitor.StuckWork {
	return monitor.NewStuckWork(monitor.Config{Journal: j, Timing: timing.Production(), Log: event.New(event.JSON(out, 0))})
}

func version(list ...journal.Symptom) found { return found{"stranded_version": list} }

// What only an examination showed before is said by the workers too: once for each thing that two looks in a row found,
// and again when it was gone in between.
func TestStuckWorkIsLoggedOnceAChange(t *testing.T) {
	t.Parallel()
	all := found{
		"missing_registry_row": {{Object: "lost", Count: 2}}, "foreign_owner": {{Object: "local", Count: 1}},
		"orphaned_pending": {{Object: "late", Severity: "error", Count: 3}, {Object: "due", Severity: "warning"}},
		"blocked_queue":    {{Object: "orders", Severity: "warning", Count: 4, AgeMS: 5}}, "empty_workflow_id": {{Object: "the one", Count: 1}},
	}
	var out bytes.Buffer
	l := &looks{answers: []found{all, all, all, {}, all, all}}
	f := stuckWork(l, &out)
	for _, want := range []int{0, 1, 1, 1, 1, 2} { // a blocked queue is no fault of its own
		require.NoError(t, f.RunOnce(t.Context()))
		require.Equal(t, want, strings.Count(out.String(), `"level":"WARN"`), out.String())
		require.Equal(t, 4*want, strings.Count(out.String(), `"level":"ERROR"`), out.String())
	}
	for _, line := range []string{
		`"reason":"owner_unregistered","owner":"lost","workflows":2`, `"reason":"owner_unregistered","owner":"local","workflows":1`,
		`"reason":"takeover_overdue","lost_executor_id":"late","workflows":3`, `"reason":"queue_blocked","queue":"orders","workflows":4,"waiting_ms":5`,
		`"reason":"workflow_without_id","workflow_id":"the one","workflows":1`,
	} {
		require.Equal(t, 2, strings.Count(out.String(), line), line)
	}
	require.InDelta(t, 26./75, l.bounds.Overdue, 0.001)
	require.Equal(t, 10, l.bounds.Limit)
}

// What two looks in a row find is told, with how much of it there is; what one finds is a deploy.
func TestAVersionWithoutWorkersIsLoggedAfterTwoLooks(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	lasting, brief := journal.Symptom{Object: "shop v1", Count: 3, AgeMS: 5}, journal.Symptom{Object: "shop v2", Count: 1}
	f := stuckWork(&looks{answers: []found{version(lasting, brief), version(lasting), version(lasting, brief), {}}}, &out)
	said := func() int { return strings.Count(out.String(), `"reason":"version_stranded"`) }
	for _, want := range []int{0, 1, 2, 2} {
		require.NoError(t, f.RunOnce(t.Context()))
		require.Equal(t, want, said(), out.String())
	}
	require.Contains(t, out.String(), `"stranded_version":"shop v1","workflows":3,"waiting_ms":5`)
	require.NotContains(t, out.String(), "shop v2")
}

func TestStuckWorkIsLookedForOnceASummary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := &looks{err: errors.New("away")}
		f := stuckWork(l, &out)
		f.Start(t.Context())
		<-time.After(3*timing.Production().Summary + time.Second) // by the bubble's clock
		synctest.Wait()
		f.Stop()
		require.Equal(t, 4, l.asked)
		require.Equal(t, 4, strings.Count(out.String(), `"reason":"observation_failed"`))
	})
}

// What the journal finds is logged and not touched.
func TestWorkOfAVersionThatNobodyRunsIsFoundInTheJournal(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	owner := d.Connect(t, d.OwnerURL)
	journaltest.Insert(t, owner, journaltest.Pending("old", uuid.New(), fixture.Application, "kesita-shop-v0"))
	journaltest.Insert(t, owner, journaltest.Pending("unowned", uuid.New(), fixture.Application, fixture.Version))
	before := journaltest.Read(t, owner, "old")
	executor := d.Executor(t, time.Hour.Milliseconds())
	config, err := lease.Identity{ExecutorID: executor, Timing: timing.Production()}.PoolConfig(d.WorkerURL, 2)
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	var out bytes.Buffer
	part := stuckWork(journal.Open(pool, executor), &out)
	for range 2 {
		require.NoError(t, part.RunOnce(t.Context()))
	}
	require.Contains(t, out.String(), `"reason":"version_stranded","stranded_version":"kesita-shop kesita-shop-v0","workflows":1`)
	// Both were pending in a name that no registry row has.
	require.Equal(t, 2, strings.Count(out.String(), `"reason":"owner_unregistered"`))
	require.Equal(t, before, journaltest.Read(t, owner, "old"))
}

func TestStuckWork_LogsMultixactMembersForAsLongAsTheyAreCritical(t *testing.T) {
	t.Parallel()
	members := func(severity string) found {
		return found{"multixact_members": {{Object: "shop", Severity: severity, Count: 3_300_000_000}}}
	}
	var out bytes.Buffer
	f := stuckWork(&looks{answers: []found{members("warning"), members("warning"), members("error"), members("error"), members("error"), {}}}, &out)
	for _, want := range []int{0, 0, 0, 1, 2, 2} {
		require.NoError(t, f.RunOnce(t.Context()))
		require.Equal(t, want, strings.Count(out.String(), `"reason":"multixact_members","database":"shop","members":3300000000`), out.String())
	}
}
