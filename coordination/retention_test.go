package coordination_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// Every worker cleans up: a finished workflow of last year is gone soon after a start, a fresh one stays.
func TestARunningWorkerDeletesWhatIsOldEnough(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	owner := d.Connect(t, d.OwnerURL)
	finished := func(id string, ended time.Time) journaltest.Row {
		return journaltest.Pending(id, uuid.New(), fixture.Application, fixture.Version).With("status", "SUCCESS").With("completed_at", ended.UnixMilli())
	}
	journaltest.Insert(t, owner, finished("old", time.Now().AddDate(-1, 0, 0)), finished("fresh", time.Now()))
	journaltest.Records(t, owner, "old")
	r := launch(t, config(d), single)
	harness.Await(t, "the old one is gone", func() bool { return journaltest.Read(t, owner, "old") == nil })
	require.Zero(t, journaltest.CountRecords(t, owner, "old"))
	require.NotNil(t, journaltest.Read(t, owner, "fresh"))
	require.NoError(t, r.stop(t.Context()))
}
