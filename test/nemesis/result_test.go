//go:build nightly

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/nemesis/checker"
)

// A kind of fault that was allowed and that the schedule did not hold is told as none.
func TestAFaultThatWasNotStruckIsTold(t *testing.T) {
	t.Parallel()
	o := defaults()
	o.Without = fill
	r := result{Options: o, Report: checker.Report{Faults: map[string]int{kill: 3}}}
	require.Regexp(t, `(?m)^ +0  crash database$`, r.String())
	require.Regexp(t, `(?m)^ +3  kill$`, r.String())
	require.NotContains(t, r.String(), fill)
	require.NotContains(t, r.Report.Faults, crash, "the history's own count is not touched")
}

// A run that broke less than its schedule says proves less.
func TestAKindThatHitNothingFailsTheRun(t *testing.T) {
	t.Parallel()
	k := &striker{struck: map[string]int{kill: 2}}
	require.NoError(t, k.missed([]strike{{Kind: kill}, {Kind: kill}}))
	require.ErrorIs(t, k.missed([]strike{{Kind: kill}, {Kind: freezeInside}}), errMissed)
}
