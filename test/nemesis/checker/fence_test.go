package checker

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAdoptedDatabaseIsFencedFromTheTakeoverOn(t *testing.T) {
	t.Parallel()
	writesAt := func(at float64) func(*story) { return func(s *story) { s.move(s.find("effect a", ""), at) } }
	released := func(write float64) func(*story) {
		return func(s *story) {
			end := s.find("recover A", "executor")
			end.Xid, end.Executor, end.New.State = "release A", "A", "released"
			s.move(end, 4.5)
			s.find("recover A", "takeover").New.Cause = "released"
			writesAt(write)(s)
		}
	}
	for name, c := range map[string]struct {
		change func(*story)
		broken []string
	}{
		"AWriteAfterTheExpiry":         {writesAt(11.4), nil},
		"AWriteAfterTheRevocation":     {writesAt(11.6), []string{RuleFence}},
		"AWriteWithoutAnyLease":        {func(s *story) { s.find("effect a", "").Executor = "nobody" }, []string{RuleFence}},
		"AWriteAfterTheRelease":        {released(4.6), nil},
		"AWriteAfterReleasedWorkMoved": {released(11.6), []string{RuleFence}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := good()
			s.events[0].Header.Adopted = true
			c.change(s)
			require.Equal(t, c.broken, violated(s))
		})
	}
}
