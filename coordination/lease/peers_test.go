package lease

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
)

// A look is a word: a capital letter is a peer with a session, a small one a peer without. The answer to each is the peer that vanished,
// ! when a lease ended, or a dot.
func TestWhoHasVanished(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		looks []string
		want  string
	}{
		"WhoHasNoSessionForASecond":        {[]string{"AB", "aB", "aB", "aB", "aB", "B"}, "...a.!"},
		"NotWhoConnectsAgain":              {[]string{"A", "a", "a", "A", "a", "a"}, "......"},
		"NotWhoWasGoneBeforeTheFirstLook":  {[]string{"a", "a", "a", "a"}, "...."},
		"NotSeveralTogether":               {[]string{"AB", "aB", "ab", "ab", "aB", "aB", "aB"}, "......."},
		"OneAfterAnotherThatKeepsItsLease": {[]string{"AB", "aB", "aB", "aB", "ab", "ab", "ab"}, "...a..b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var seen sightings
			var got []byte
			for i, look := range c.looks {
				var peers []Peer
				for _, letter := range []byte(look) {
					peers = append(peers, Peer{ID: uuid.UUID{letter | ' '}, Connected: letter < 'a'})
				}
				ended, vanished := seen.add(peers, time.Unix(0, 0).Add(time.Duration(i)*timing.Look))
				if got = append(got, max('.', vanished[0])); ended {
					got[i] = '!'
				}
			}
			require.Equal(t, c.want, string(got))
		})
	}
}
