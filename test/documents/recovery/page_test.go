//go:build nightly

package recovery_test

import (
	"math/rand/v2"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/sequence"
)

func TestThePageHasTheDurationsOfProduction(t *testing.T) {
	t.Parallel()
	var shown map[string]float64
	sequence.Load(t).Ask(t, &shown, "Kesita.PRODUCTION")
	require.Equal(t, sequence.Durations(timing.Production()), shown)
	var early []int64
	sequence.Load(t).Ask(t, &early, "[Kesita.EARLY.look, Kesita.EARLY.vanished, Kesita.EARLY.silence]")
	require.Equal(t, []int64{timing.Look.Milliseconds(), timing.Vanished.Milliseconds(), timing.Silence.Milliseconds()}, early)
}

// Each duration is made much shorter and much longer; the page names the broken inequalities that the runtime names.
func TestThePageRefusesWhatTheRuntimeRefuses(t *testing.T) {
	t.Parallel()
	scripts, named := sequence.Load(t), regexp.MustCompile(`unsafe timing: (.+) = \S+ must be less than (.+) = `)
	seen := map[string]bool{}
	for i := range reflect.TypeFor[timing.Timing]().NumField() {
		for _, factor := range []float64{0.00001, 0.1, 0.5, 1, 2, 10, 1000} {
			profile := timing.Production()
			field := reflect.ValueOf(&profile).Elem().Field(i)
			field.SetInt(int64(float64(field.Int()) * factor))
			want := []string{}
			if err := profile.Validate(); err != nil {
				for _, rule := range named.FindAllStringSubmatch(err.Error(), -1) {
					want = append(want, rule[1]+" < "+rule[2])
					seen[rule[1]+" < "+rule[2]] = true
				}
			}
			var shown []string
			scripts.Ask(t, &shown, "Kesita.validate(%s).map(i => i.left + ' < ' + i.right)", sequence.Durations(profile))
			require.Equal(t, want, shown)
		}
	}
	var all int
	scripts.Ask(t, &all, "Kesita.validate(Object.fromEntries(Object.keys(Kesita.PRODUCTION).map(k => [k, 0]))).length")
	require.Len(t, seen, all, "each was broken once")
}

// With its sessions closed, a killed worker costs a look, the time to connect again and a poll; without, its lease.
func TestThePageShowsBothWaysToATakeover(t *testing.T) {
	t.Parallel()
	var idle [2]float64
	sequence.Load(t).Ask(t, &idle, "[true, false].map(early => Kesita.cost(Kesita.simulate({fault: 'kill', early})).idle / 1000)")
	require.InDelta(t, 2, idle[0], 0.5)
	require.Greater(t, idle[1], (timing.Production().Lease - timing.Production().Renew).Seconds())
}

func faults(t *testing.T, scripts sequence.Scripts) (list []string) {
	t.Helper()
	scripts.Ask(t, &list, "Object.keys(Kesita.FAULTS)")
	require.Len(t, list, 7)
	return list
}

// Whatever the fault and however long it lasts, safe durations keep every promise.
func TestSafeDurationsKeepEveryPromise(t *testing.T) {
	t.Parallel()
	scripts := sequence.Load(t)
	chance := rand.New(rand.NewPCG(7, 7)) // a fixed sequence, so that a failure can be repeated
	between := func(low, high int) time.Duration {
		return time.Duration(low*1000+chance.IntN((high-low)*1000)) * time.Millisecond
	}
	for safe := 0; safe < 10; {
		profile := timing.Production()
		profile.Lease, profile.Renew, profile.Scan, profile.Watchdog = between(50, 180), between(6, 40), between(1, 40), between(31, 54)
		if profile.Validate() != nil {
			continue
		}
		safe++
		for _, fault := range faults(t, scripts) {
			run := map[string]any{"fault": fault, "early": safe%2 == 0, "timing": sequence.Durations(profile), "length": between(1, 200).Milliseconds()}
			var broken []string
			scripts.Ask(t, &broken, "Kesita.check(Kesita.simulate(%s)).filter(p => !p.held).map(p => p.name + ': ' + p.detail)", run)
			require.Empty(t, broken, "%v", run)
		}
	}
}

func TestThereAreWordsForEveryMoment(t *testing.T) {
	t.Parallel()
	scripts := sequence.Load(t)
	for _, fault := range faults(t, scripts) {
		for _, length := range []int{10, 50, 80, 180} {
			for _, watchdog := range []int{30, 100} { // a safe one, and one that is not
				var said []string
				scripts.Ask(t, &said, `(run => run.events.filter(e => e.moment).map(e => e.kind + JSON.stringify(
					[Words.tell(run, e), Words.write(run, e), Words.believe(run, e, e.at), Words.might(run, e, 'A', e.at)])))(
					Kesita.simulate({fault: %s, early: %s, length: %s, timing: {...Kesita.PRODUCTION, watchdog: %s}}))`, fault, length > 50, length*1000, watchdog*1000)
				require.NotEmpty(t, said)
				require.NotRegexp(t, `undefined|NaN|Infinity`, strings.Join(said, "\n"))
			}
		}
	}
}

// What was recorded of a killed worker, in a tenth of production's durations: it fits that fault, and no other story does.
func TestOnlyWhatHappenedFitsThePage(t *testing.T) {
	t.Parallel()
	scripts, profile := sequence.Load(t), sequence.Durations(timing.Production().Scale(0.1))
	wrong := func(fault string, revoked float64, heir string) (list []string) {
		scripts.Ask(t, &list, "Kesita.compare(%s, %s, %s, 0.1)", []sequence.Event{
			{Seconds: -0.95, Kind: "renewed", Who: "a"},
			{Seconds: revoked, Kind: "revoked", Who: "b", Of: "a"},
			{Seconds: revoked, Kind: "reenqueued", Who: "b", Of: "a"},
			{Seconds: revoked + 0.1, Kind: "resumed", Who: heir},
			{Seconds: revoked + 1, Kind: "finished", Who: heir},
		}, fault, profile)
		return list
	}
	require.Empty(t, wrong("kill", 6.96, "b"))
	for _, other := range [][]string{wrong("stop", 6.96, "b"), wrong("poison", 6.96, "b"), wrong("kill", 6, "b"), wrong("kill", 9, "b"), wrong("kill", 6.96, "a")} {
		require.Len(t, other, 1)
	}
}
