package monitor_test

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
)

func TestMain(m *testing.M) {
	if os.Getenv(hungVariable) != "" {
		hang()
	}
	os.Exit(harness.Main(m))
}

// watchdog returns a watchdog that notes its exits instead of making them.
func watchdog(limits timing.Timing, logger *slog.Logger) (dog *monitor.Watchdog, exits chan struct{}) {
	exits = make(chan struct{}, 8)
	return monitor.NewWatchdog(limits, event.New(logger), func() { exits <- struct{}{} }), exits
}

func given(dog *monitor.Watchdog) bool {
	select {
	case <-dog.Verdict():
		return true
	default:
		return false
	}
}

// The success was reported 20 s after it was sent. The limit counts from the sending.
func TestTheLimitCountsFromTheSendTimeOfTheLastSuccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limits := timing.Production()
		dog, exits := watchdog(limits, nil)
		dog.Watch("renewal", event.RenewalStalled)
		dog.Start(t.Context())
		<-time.After(10 * time.Second)
		sent := time.Now()
		<-time.After(20 * time.Second)
		dog.Progress("renewal", sent)

		<-time.After(time.Until(sent.Add(limits.Watchdog)))
		synctest.Wait()
		require.False(t, given(dog), "not before")
		<-dog.Verdict()
		require.LessOrEqual(t, time.Since(sent), limits.Watchdog+limits.WatchdogTick)
		require.Greater(t, time.Since(sent), limits.Watchdog)
		require.Equal(t, event.RenewalStalled, dog.Reason())

		verdict := time.Now()
		<-exits
		require.Equal(t, limits.ForcedExit, time.Since(verdict))
		dog.Stop()
	})
}

// Each part alone is enough, however well the others do.
func TestOneStalledPartIsEnough(t *testing.T) {
	t.Parallel()
	for stalled, reason := range map[string]event.Reason{
		"renewal": event.RenewalStalled, "scan": event.ScanStalled, "probe": event.ProbeStalled,
	} {
		synctest.Test(t, func(t *testing.T) {
			dog, exits := watchdog(timing.Production(), nil)
			dog.Watch("renewal", event.RenewalStalled)
			dog.Watch("scan", event.ScanStalled)
			dog.Watch("probe", event.ProbeStalled)
			dog.Start(t.Context())
			for !given(dog) {
				<-time.After(5 * time.Second)
				for _, part := range []string{"renewal", "scan", "probe"} {
					if part != stalled {
						dog.Progress(part, time.Now())
					}
				}
			}
			require.Equal(t, reason, dog.Reason())
			<-exits
			dog.Stop()
		})
	}
}

// A worker whose parts all work is never stopped.
func TestSteadyProgressIsNeverStopped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dog, _ := watchdog(timing.Production(), nil)
		dog.Watch("renewal", event.RenewalStalled)
		dog.Start(t.Context())
		for range 1000 {
			<-time.After(44 * time.Second)
			dog.Progress("renewal", time.Now())
		}
		require.False(t, given(dog))
		dog.Stop()
	})
}

// An answer that arrives late must not take back what a newer one proved, nor one about a part nobody watches.
func TestProgressNeverMovesBackwards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dog, _ := watchdog(timing.Production(), nil)
		dog.Watch("renewal", event.RenewalStalled)
		first := time.Now()
		<-time.After(10 * time.Second)
		dog.Progress("renewal", time.Now())
		dog.Progress("renewal", first)
		dog.Progress("nothing", time.Now())
		<-time.After(3 * time.Second)
		require.Equal(t, map[string]time.Duration{"renewal": 3 * time.Second}, dog.Ages())
		dog.Stop()
	})
}

func TestOnlyTheFirstVerdictCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limits := timing.Production()
		dog, exits := watchdog(limits, nil)
		require.Empty(t, dog.Reason())
		dog.Trip(event.LeaseLost)
		began := time.Now()
		<-time.After(limits.ForcedExit / 2)
		dog.Trip(event.ScanStalled)
		require.Equal(t, event.LeaseLost, dog.Reason())
		<-exits
		require.Equal(t, limits.ForcedExit, time.Since(began), "a second verdict puts nothing off")
		<-time.After(time.Hour)
		require.Empty(t, exits)
		dog.Stop()
	})
}

// A graceful shutdown after the watchdog has tripped does not cancel the forced exit.
func TestAStopAfterTheVerdictStillEndsTheProcess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limits := timing.Production()
		dog, exits := watchdog(limits, nil)
		dog.Start(t.Context())
		dog.Trip(event.LeaseLost)
		dog.Stop()
		<-time.After(limits.ForcedExit)
		synctest.Wait()
		require.Len(t, exits, 1)
	})
}

func TestAStopBeforeAnyVerdictRetires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dog, exits := watchdog(timing.Production(), nil)
		dog.Watch("renewal", event.RenewalStalled)
		dog.Start(t.Context())
		dog.Stop()
		dog.Stop()
		dog.Trip(event.LeaseLost)
		<-time.After(time.Hour)
		require.False(t, given(dog))
		require.Empty(t, exits)
	})
}

// However Trip and Stop interleave, the process exits if and only if the verdict was announced.
func TestAVerdictAndAStopAtTheSameTimeNeverLoseTheExit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limits := timing.Production()
		for round := range 300 {
			dog, exits := watchdog(limits, nil)
			calls := []func(){func() { dog.Trip(event.LeaseLost) }, dog.Stop}
			var both sync.WaitGroup
			both.Go(calls[round%2]) // the scheduler favours one order, so start them in both
			both.Go(calls[1-round%2])
			both.Wait()
			<-time.After(2 * limits.ForcedExit)
			require.Equal(t, given(dog), len(exits) == 1, "whether there was a verdict, and whether there was an exit")
		}
	})
}

// blocked is a log that takes no line while it is open.
type blocked struct {
	slog.Handler
	open chan struct{}
}

func (blocked) Enabled(context.Context, slog.Level) bool { return true }

func (b blocked) Handle(context.Context, slog.Record) error {
	<-b.open
	return nil
}

// The log blocks and the watchdog's own lock is held for ever. Verdict and exit come all the same.
func TestTheForcedExitNeedsNeitherTheLogNorTheLock(t *testing.T) {
	t.Parallel()
	limits, open := timing.Production().Scale(0.01), make(chan struct{})
	dog, exits := watchdog(limits, slog.New(blocked{slog.DiscardHandler, open}))
	dog.Watch("renewal", event.RenewalStalled)
	giveBack, hung := dog.Seize(), sync.WaitGroup{}
	hung.Go(func() { dog.Watch("another", event.ScanStalled) })
	hung.Go(func() { dog.Ages() })
	tripped := time.Now()
	hung.Go(func() { dog.Trip(event.StepOverBudget) })
	<-dog.Verdict()
	require.Equal(t, event.StepOverBudget, dog.Reason())
	<-exits
	require.GreaterOrEqual(t, time.Since(tripped), limits.ForcedExit)
	close(open)
	giveBack()
	hung.Wait()
}

func TestAPatientWatchdogCountsAStallFromTheLastExcuse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limits := timing.Production()
		dog, exits := watchdog(limits, nil)
		dog.BePatient()
		dog.Watch("probe", event.ProbeStalled)
		dog.Start(t.Context())
		for range 100 {
			<-time.After(limits.Watchdog / 2)
			dog.Excuse()
		}
		require.False(t, given(dog))
		require.Greater(t, dog.Ages()["probe"], limits.Watchdog, "readiness still sees the stall")

		excused := time.Now()
		<-dog.Verdict()
		require.InDelta(t, limits.Watchdog+timing.LongestSDKRetry, time.Since(excused), float64(limits.WatchdogTick))
		<-exits
		dog.Stop()
	})
}
