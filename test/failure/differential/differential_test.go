//go:build integration

package differential_test

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
)

// quickSeeds are those of CI. TestTheQuickSeedsCoverEveryOperationAndEvent says what they were chosen for.
const quickSeeds = "2334,2368"

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func TestKesitaIsNoWorseThanPlainDBOS(t *testing.T) {
	seeds, err := parseSeeds(cmp.Or(os.Getenv("SEEDS"), quickSeeds))
	require.NoError(t, err)
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			p := program.Generate(seed)
			defer func() {
				if t.Failed() {
					t.Logf("the program of seed %d:\n%s\nrepeat it with: SEEDS=%[1]d go test -tags=integration -count=1 -run NoWorse ./test/failure/differential", seed, p)
				}
			}()
			var plain, kesita *history
			var both sync.WaitGroup
			both.Go(func() { t.Run("plain", func(t *testing.T) { plain = newWorld(t, p, false).play() }) })
			both.Go(func() { t.Run("kesita", func(t *testing.T) { kesita = newWorld(t, p, true).play() }) })
			both.Wait()
			require.True(t, plain != nil && kesita != nil, "the program must be played on both sides")
			compare(t, plain, kesita)
		})
	}
}

func compare(t *testing.T, plain, kesita *history) {
	t.Helper()
	excuses := plain.excuses()
	t.Logf("%d workflows; plain DBOS has %d findings, %d of them without a broken connection", len(plain.workflows), len(plain.findings()), len(excuses))
	for _, f := range excuses {
		t.Log("plain DBOS:", f)
	}
	require.Less(t, len(excuses), len(plain.workflows)/4, "the expectation must be wrong if plain DBOS misses it so often")
	if found := worse(plain, kesita); len(found) > 0 {
		var lines strings.Builder
		for _, f := range found {
			fmt.Fprintln(&lines, f)
		}
		t.Errorf("Kesita is worse than plain DBOS:\n%s\n%s", &lines, kesita.explain(found))
	}
}

// parseSeeds reads a list of seeds and ranges, such as "1-3,7".
func parseSeeds(list string) (seeds []uint64, err error) {
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.ParseUint(from, 10, 63)
		last, lastErr := strconv.ParseUint(to, 10, 63)
		if firstErr != nil || lastErr != nil || first > last {
			return nil, fmt.Errorf("read SEEDS: %q is neither a seed nor a range such as 1-40", part)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds, nil
}
