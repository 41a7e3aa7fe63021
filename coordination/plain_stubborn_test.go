//go:build integration

package coordination_test

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// collectingError collects garbage when the SDK serializes it, which is just before the outcome is recorded.
type collectingError struct{}

func (collectingError) Error() string {
	for range 3 {
		runtime.GC()
		<-time.After(100 * time.Millisecond) // for the clean-ups
	}
	return "given up"
}

func TestAbort_ARunThatGivesUpLongAfterItWasReplacedRecordsNoOutcome(t *testing.T) {
	t.Parallel()
	d, pace := fixture.Copy(t), patient()
	a, o := openPlain(t, sdkConfig(d), coordination.WithTiming(pace)), harness.Watch(t, d)
	giveUp, open := make(chan struct{}), make(chan struct{})
	order := func(ctx dbos.Context, _ string) (string, error) {
		for a.cutStep(ctx) != nil {
			if <-time.After(20 * time.Millisecond); a.runs("work") > 0 {
				<-giveUp
				return "", collectingError{}
			}
		}
		return "charged", a.step(ctx, "work", func(context.Context) error { <-open; return nil })
	}
	a.launch(t, order).start(t, order, "one")
	harness.Await(t, "the second run works", func() bool { return a.runs("work") == 1 })
	requireLasting(t, o, pace.UnrunClaim+pace.Lease+pace.LeaseCheck, "PENDING", `select status from dbos.workflow_status where workflow_uuid = 'one'`)
	close(giveUp)
	requireLasting(t, o, pace.UnrunClaim, "PENDING", `select status from dbos.workflow_status where workflow_uuid = 'one'`)
	close(open)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, 1, a.runs("work"))
}
