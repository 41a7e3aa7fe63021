package dispatch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
)

// held returns how long the gate holds the poll that follows one with this result.
func held(t *testing.T, g *gate, last round, reasons ...reason) time.Duration {
	t.Helper()
	if last.began.IsZero() {
		last.began = time.Now()
	}
	g.round = last
	for _, why := range reasons {
		g.wake(why)
	}
	began := time.Now()
	g.hold(t.Context())
	return time.Since(began)
}

func TestGateHoldsAPollUntilThereIsAReason(t *testing.T) {
	for name, c := range map[string]struct {
		last    round
		reasons []reason
		want    time.Duration
	}{
		"NothingHappens":           {round{empty: true}, nil, time.Second},
		"WorkArrives":              {round{empty: true}, []reason{announced}, 0},
		"ARunEndsAndNothingWaits":  {round{empty: true}, []reason{freed}, time.Second},
		"ARunEndsInAFullQueue":     {round{full: true}, []reason{freed}, 0},
		"WorkArrivesInAFullQueue":  {round{full: true}, []reason{announced}, timing.FullQueuePause},
		"TheLastPollClaimed":       {round{claimed: true}, nil, timing.FirstFollowUp},
		"TheLastPollMetAnother":    {round{contended: true}, nil, timing.FirstFollowUp},
		"TheLastPollFailed":        {round{}, nil, time.Second},
		"WorkArrivesForAPartition": {round{partitions: 2}, []reason{announced}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { require.Equal(t, c.want, held(t, newGate(time.Second), c.last, c.reasons...)) })
		})
	}
}

func TestGateReturnsToTheIntervalAfterAClaimAndUnderALastingLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for first, then := range map[round]round{{claimed: true}: {empty: true}, {contended: true}: {contended: true}} {
			g := newGate(time.Second)
			pauses := []int64{held(t, g, first).Milliseconds()}
			for range 5 {
				pauses = append(pauses, held(t, g, then).Milliseconds())
			}
			require.Equal(t, []int64{1, 6, 36, 216, 1000, 1000}, pauses)
		}
	})
}

func TestGateSlowsDownWhenTheRunsThatEndBelongToAnotherQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(time.Second)
		require.Zero(t, held(t, g, round{full: true}, freed))
		require.Zero(t, held(t, g, round{full: true}, freed))
		require.Equal(t, timing.FruitlessPause, held(t, g, round{full: true}, freed))
		require.Zero(t, held(t, g, round{claimed: true}, freed))
	})
}

func TestGateRestsAsLongAsAPollOfManyPartitionsTook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		last := round{began: time.Now().Add(-300 * time.Millisecond), partitions: 500, claimed: true}
		require.Equal(t, 300*time.Millisecond, held(t, newGate(time.Second), last, announced, freed))
	})
}

func TestGateRestsWhileEverySearchIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, claims := newGate(time.Second), 40
		after := func(search time.Duration) time.Duration {
			return held(t, g, round{claimed: true, claims: claims, search: search}, announced, freed)
		}
		for range 3 {
			require.Zero(t, after(9*time.Millisecond), "a few slow searches may be due to other load")
		}
		require.Equal(t, 240*time.Millisecond, after(9*time.Millisecond))
		require.Equal(t, 240*time.Millisecond, after(0), "a poll of a full queue changes nothing")
		require.Zero(t, after(timing.QuickSearch/2), "the snapshot has ended")
		for range 3 {
			after(time.Second)
		}
		require.Equal(t, time.Second, after(time.Second), "never longer than plain DBOS waits")
		claims = 1
		for range 3 {
			after(9 * time.Millisecond)
		}
		require.Equal(t, 8*time.Millisecond, after(9*time.Millisecond), "a serial queue gains nothing from a longer rest")
	})
}

func TestGateOpensInTheMiddleOfAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(time.Second)
		time.AfterFunc(70*time.Millisecond, func() { g.wake(announced) })
		require.Equal(t, 70*time.Millisecond, held(t, g, round{empty: true}))
		require.True(t, g.round.urgent)
		require.Equal(t, time.Second, held(t, g, round{empty: true}), "a reason is used up by its poll")
		require.False(t, g.round.urgent)
	})
}
