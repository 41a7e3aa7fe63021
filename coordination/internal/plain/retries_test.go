package plain

import (
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

func failedTry() slog.Record {
	return slog.NewRecord(time.Now(), slog.LevelError, "step failed, retrying", 0)
}

// retrying returns a Progress with so many retrying workflows. That with the ID "0" runs on the calling goroutine.
func retrying(workflows int) *Progress {
	p := NewProgress(NewRuns(Config{}), NewWaits(timing.Production(), nil, nil))
	begin := func(n int) {
		p.advance(undocumented.Run{WorkflowID: strconv.Itoa(n), Anchor: new(byte)}, stepStatement{use: undocumented.StepLookup}, false)
		p.NoteRetry(failedTry())
	}
	begin(0)
	begun := make(chan struct{})
	for n := 1; n < workflows; n++ {
		go func() { begin(n); begun <- struct{}{} }()
		<-begun
	}
	return p
}

func TestRetries_AStepIsForgottenWithItsCheckpointOrItsWorkflow(t *testing.T) {
	t.Parallel()
	p := retrying(3)
	require.Len(t, p.Retries(), 3)

	p.advance(undocumented.Run{WorkflowID: "0"}, stepStatement{use: undocumented.StepSuccess}, true)
	p.NoteRetry(failedTry())
	p.forget("1")

	require.Len(t, p.Retries(), 1)
	require.Contains(t, p.Retries(), "2")
	require.Len(t, p.byGoroutine, 1)
}

// A retry holds the lock that every statement needs, so its cost must not depend on the number of workflows.
func BenchmarkRetry(b *testing.B) {
	for _, workflows := range []int{500, 5000} {
		b.Run(strconv.Itoa(workflows), func(b *testing.B) {
			p, record := retrying(workflows), failedTry()
			for b.Loop() {
				p.NoteRetry(record)
			}
			require.Len(b, p.Retries(), workflows)
		})
	}
}
