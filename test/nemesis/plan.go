package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// strike is one fault of a schedule.
type strike struct {
	// Number is its place in the schedule of its seed, from 1.
	Number int
	// At is counted from the start of the schedule.
	At   time.Duration
	Kind string
	// Replica is whom it hits, if it hits one.
	Replica int
	// Length is how long it lasts, of those that last.
	Length time.Duration
}

// String is one line of a schedule.
func (s strike) String() string {
	return fmt.Sprintf("%5d %9.3fs  %-22s w%d  %s", s.Number, s.At.Seconds(), s.Kind, s.Replica+1, s.Length.Round(time.Millisecond))
}

// Kinds of faults.
const (
	kill         = "kill"               // SIGKILL
	stop         = "orderly stop"       // SIGTERM
	freeze       = "freeze"             // SIGSTOP, SIGCONT
	freezeInside = "freeze in write"    // the same, while a guarded transaction is open
	terminate    = "end backends"       // pg_terminate_backend for every session of one replica
	crash        = "crash database"     // immediate stop, and start
	cut          = "cut network"        // connections reset and refused
	drop         = "drop connections"   // connections reset
	slow         = "slow network"       // every packet late
	silence      = "silent network"     // half-open: nothing arrives, nothing ends
	lockTable    = "lock lease table"   // an exclusive lock on all leases
	lockRow      = "lock lease row"     // a lock on one lease
	slots        = "exhaust slots"      // all connection slots taken
	fill         = "fill disk"          // no space left
	switchSync   = "promote standby"    // a synchronous standby takes over
	switchAsync  = "lose commits"       // a standby that lags behind takes over
	clock        = "move clock"         // of one worker, by a minute or two
	cancel       = "cancel workflow"    // an operator's cancellation, racing with everything
	mute         = "mute notifications" // no commit announces its work
	deafen       = "drop listener"      // the session on which one replica listens for work is ended
	deploy       = "deploy"             // a build that fits, or one that does not, replaces the other; work is moved forth and back
)

// weight is how often a kind comes among all; the server-wide ones come one at a time.
type weight struct {
	kind   string
	share  int
	length [2]float64 // in leases
	server bool
}

func weights() []weight {
	return []weight{
		{kill, 10, [2]float64{}, false},
		{stop, 4, [2]float64{}, false},
		{freeze, 12, [2]float64{0.1, 1.6}, false},
		{freezeInside, 12, [2]float64{0.5, 1.6}, false},
		{terminate, 40, [2]float64{}, false},
		{cut, 8, [2]float64{0.05, 1.2}, false},
		{drop, 30, [2]float64{}, false},
		{slow, 8, [2]float64{0.1, 1}, false},
		{silence, 8, [2]float64{0.05, 1.2}, false},
		{lockTable, 5, [2]float64{0.02, 0.4}, true},
		{lockRow, 10, [2]float64{0.05, 1.2}, false},
		{clock, 8, [2]float64{0.1, 1}, false},
		{cancel, 20, [2]float64{}, false},
		{mute, 6, [2]float64{0.1, 1}, false},
		{deafen, 12, [2]float64{}, false},
		{deploy, 0, [2]float64{}, false}, // not drawn; see withDeploys
		{slots, 4, [2]float64{0.1, 0.6}, true},
		{crash, 4, [2]float64{0.02, 2.2}, true},
		{fill, 2, [2]float64{0.1, 0.4}, true},
		{switchSync, 2, [2]float64{}, true},
		{switchAsync, 2, [2]float64{0.1, 0.3}, true},
	}
}

// plan makes the schedule of a seed, or the chosen strikes of it. Strikes of the whole server leave each other room; the others overlap freely.
func plan(o options) []strike {
	dice := rand.New(rand.NewPCG(o.Seed, 1))
	lease := o.profile().Lease
	total := 0
	chosen := slices.DeleteFunc(weights(), func(w weight) bool {
		return !o.allows(w.kind)
	})
	for _, w := range chosen {
		total += w.share
	}
	var strikes []strike
	var free time.Duration // from when the server may be struck again
	for at := lease / 2; total > 0 && at < o.Duration; at += time.Duration(dice.ExpFloat64() * float64(o.Gap)) {
		w := draw(dice, chosen, total)
		length := time.Duration((w.length[0] + dice.Float64()*(w.length[1]-w.length[0])) * float64(lease))
		s := strike{At: at, Kind: w.kind, Replica: dice.IntN(o.Replicas), Length: length}
		if w.server && at < free {
			continue
		}
		if w.server {
			free = at + length + 2*lease
		}
		strikes = append(strikes, s)
	}
	return slices.DeleteFunc(withDeploys(o, strikes), func(s strike) bool { return o.Strikes != nil && !slices.Contains(o.Strikes, s.Number) })
}

// withDeploys adds a deploy every two leases, and numbers the strikes. Deploys come at a fixed pace because one must end before the next begins.
func withDeploys(o options, strikes []strike) []strike {
	lease := o.profile().Lease
	for at := lease; o.allows(deploy) && at < o.Duration; at += 2 * lease {
		strikes = append(strikes, strike{At: at, Kind: deploy, Length: lease / 2})
	}
	slices.SortStableFunc(strikes, func(a, b strike) int { return cmp.Compare(a.At, b.At) })
	for i := range strikes {
		strikes[i].Number = i + 1
	}
	return strikes
}

func draw(dice *rand.Rand, from []weight, total int) weight {
	n := dice.IntN(total)
	for _, w := range from {
		if n -= w.share; n < 0 {
			return w
		}
	}
	return from[0]
}

// allows says whether a kind is among the chosen ones; all are without a choice.
func (o options) allows(kind string) bool {
	if o.Without != "" && slices.Contains(strings.Split(o.Without, ","), kind) {
		return false
	}
	return o.Only == "" || slices.Contains(strings.Split(o.Only, ","), kind)
}
