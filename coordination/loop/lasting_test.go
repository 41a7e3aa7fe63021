package loop_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/outages"
	"github.com/kesita/platform/coordination/loop"
)

// What fails for ever is said once when it passes the limit, and anew after a success in between.
func TestAFailureThatLastsIsSaidOnceUntilASuccess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		err := errors.New("refused")
		once := loop.Lasting(event.New(event.JSON(&out, 0)), "monitor", time.Minute, func(context.Context) error { return err })
		pass := func(times, want int) {
			for range times {
				once(t.Context())
				<-time.After(10 * time.Second) // by the bubble's clock
			}
			require.Equal(t, want, strings.Count(out.String(), `"reason":"observation_stalled","part":"monitor"`), out.String())
		}
		pass(7, 0) // the seventh is a minute after the first
		pass(20, 1)
		err = nil
		pass(1, 1)
		err = errors.New("refused")
		pass(7, 1)
		pass(5, 2)
		require.Contains(t, out.String(), `"level":"ERROR"`)
	})
}

func TestTwoOutagesAreNoLastingFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		var signs outages.Signs
		report := loop.Failing(event.New(event.JSON(&out, 0)), "monitor", 50*time.Second)
		fail := func() {
			report(signs.CarriedBy(t.Context()), errors.New("refused"))
			<-time.After(time.Minute)
		}
		for range 2 {
			fail()
			signs.Note()
		}
		fail()
		require.Empty(t, out.String())
		fail()
		require.Contains(t, out.String(), "observation_stalled", "no outage explains the last two failures")
	})
}

// A stop ends what is under way with an error, which is no failure.
func TestAStopIsNoLastingFailure(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	loop.Lasting(event.New(event.JSON(&out, 0)), "monitor", -1, func(ctx context.Context) error { return ctx.Err() })(ctx)
	require.Empty(t, out.String())
}
