package checker

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A takeover is held to its bound for the time in which a peer could scan, and a fault of the peer excuses no more than it
// hinders. When nobody could scan at all, nothing was proven: that is no check.
func TestAFaultExcusesATakeoverForAsLongAsItHinders(t *testing.T) {
	t.Parallel()
	const took = second / 2 // in the good history, from 11 s
	for fault, counted := range map[string]int{
		"cancel workflow": took, "move clock": took, "drop connections": took - 0.2*second, "end backends": took - 0.2*second,
		"freeze": 0, "silent network": 0, "lock lease row": 0,
	} {
		s := good()
		s.tell(10.2, Event{Kind: Fault, Name: fault, Target: "w2", Until: 10.2 * second, Count: 1})
		report := Check(s.events)
		require.Empty(t, report.Violations, fault)
		require.Equal(t, int64(counted), report.SlowestTakeover, fault)
		require.Equal(t, min(counted, 1), report.Checks[RuleTakeover], fault)
		require.Equal(t, 1, report.Revocations)
	}
}

// A stopping worker whose row is locked cannot release its lease, and lets it expire at once instead.
func TestALeaseThatItsWorkerShortenedEndsAtItsNewExpiry(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		expires int64
		by      string
		broken  []string
	}{
		"ARevocationAfterTheNewExpiry":  {11, "A", nil},
		"ARevocationBeforeTheNewExpiry": {12, "A", []string{RuleAlive}},
		"APeerMayNotShortenIt":          {11, "B", []string{RuleAlive}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := good()
			s.write(4, "renew A", "A", "executor", "A", active(11), active(14))
			s.write(11, "shorten A", c.by, "executor", "A", active(14), active(c.expires))
			require.Equal(t, c.broken, violated(s))
		})
	}
}
