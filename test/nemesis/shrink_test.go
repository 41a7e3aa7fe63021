//go:build nightly

package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A schedule that fails because of two of its strikes is reduced to these, in far fewer runs than it has parts.
func TestAScheduleShrinksToTheStrikesThatBreakIt(t *testing.T) {
	t.Parallel()
	o := defaults()
	o.Duration *= 2
	all := numbers{}
	for _, s := range plan(o) {
		all = append(all, s.Number)
	}
	require.Greater(t, len(all), 100)
	for _, guilty := range []numbers{{7, 31}, {1}, {len(all)}, {2, 50, 51}, {}} {
		runs := 0
		require.Equal(t, guilty, smallest(all, func(some numbers) bool {
			runs++
			return !slices.ContainsFunc(guilty, func(n int) bool { return !slices.Contains(some, n) })
		}))
		require.Less(t, runs, len(all))
	}
}

// Chosen strikes are those of the whole schedule, each at its time: a seed and some numbers are a regression.
func TestChosenStrikesAreThoseOfTheSeed(t *testing.T) {
	t.Parallel()
	o, err := parse([]string{"-seed", "3", "-strikes", "4,9"}, t.Output())
	require.NoError(t, err)
	some := plan(o)
	o.Strikes = nil
	whole := plan(o)
	require.Equal(t, []strike{whole[3], whole[8]}, some)
	o.Strikes = numbers{}
	require.Empty(t, plan(o))
	_, err = parse([]string{"-strikes", "all"}, t.Output())
	require.Error(t, err)
}
