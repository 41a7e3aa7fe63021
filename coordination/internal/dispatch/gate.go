package dispatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/timing"
)

// reason says why a poll may be worth making.
type reason int

const (
	// announced: the database says that the queue has new work.
	announced reason = iota
	// freed: a run in this process has ended, in this queue or another.
	freed
)

// round is what one poll of a queue found, over all its partitions.
type round struct {
	began time.Time
	// claimed: it got work. empty: nothing waits. full: a limit left no room. contended: it met another transaction.
	claimed, empty, full, contended bool
	// partitions is how many partitions it listed, and unvisited how many of those it has not polled yet.
	partitions, unvisited int
	// fullPartitions counts the partitions that had no room, since the last claim.
	fullPartitions int
	// urgent says that it did not wait for the polling interval, so peers are probably polling at the same moment.
	urgent bool
	// miscounted says that the SDK may have left a run out when it counted them for this poll.
	miscounted bool
	// search is how long the server took to count and choose workflows, in the round's last transaction.
	search time.Duration
	// claims is how many workflows it got.
	claims int
}

// partitioned reports whether the poll has listed partitions. The result for one of them says nothing about the whole queue.
func (r *round) partitioned() bool { return r.partitions > 0 }

// gate holds back the polls of one queue.
type gate struct {
	interval time.Duration
	ring     chan struct{}

	// These belong to the SDK's goroutine for the queue.
	round round
	// followUp is the pause before the next poll if nothing asks for one sooner.
	followUp time.Duration
	// fruitless counts the polls in a row that claimed nothing.
	fruitless    int
	wasContended bool
	// searches are those of the last rounds that chose workflows. The shortest is taken, because any one can be slowed by other load.
	searches [4]time.Duration
	// batches are the claims of the last rounds that got any.
	batches [4]int

	mu     sync.Mutex
	wanted [2]bool // by reason
}

func newGate(interval time.Duration) *gate {
	return &gate{interval: interval, ring: make(chan struct{}, 1), followUp: interval}
}

// wake asks for a poll. It never blocks.
func (g *gate) wake(why reason) {
	g.mu.Lock()
	g.wanted[why] = true
	g.mu.Unlock()
	select {
	case g.ring <- struct{}{}:
	default:
	}
}

// hold returns when the next poll should begin, or when ctx ends.
func (g *gate) hold(ctx context.Context) {
	last, ended := g.round, time.Now()
	g.learn(last)
	for waiting := !last.began.IsZero(); waiting; {
		timer := time.NewTimer(time.Until(ended.Add(g.pause(last, ended.Sub(last.began)))))
		select {
		case <-g.ring: // the pause may be shorter now
		case <-timer.C:
			waiting = false
		case <-ctx.Done():
			waiting = false
		}
		timer.Stop()
	}
	// Whatever was committed before this point will be in the poll's snapshot.
	g.mu.Lock()
	g.wanted = [2]bool{}
	g.mu.Unlock()
	g.round = round{began: time.Now(), urgent: time.Since(ended) < g.interval}
}

// learn plans the follow-up polls. Of the commits that happen together only one notifies, so the worker that claims its workflow looks
// for the others a few more times, with growing pauses. A poll that met another transaction is repeated in the same way.
func (g *gate) learn(last round) {
	const growth = 6
	if last.claimed || last.contended && !g.wasContended {
		g.followUp = timing.FirstFollowUp
	} else {
		g.followUp = min(growth*g.followUp, g.interval)
	}
	g.wasContended = last.contended
	if last.search > 0 {
		copy(g.searches[1:], g.searches[:])
		g.searches[0] = last.search
	}
	if last.claims > 0 {
		copy(g.batches[1:], g.batches[:])
		g.batches[0] = last.claims
	}
	if g.fruitless++; last.claimed {
		g.fruitless = 0
	}
}

// pause is how long after the last poll, which took this long, the next one should begin.
func (g *gate) pause(last round, took time.Duration) time.Duration {
	const patience, fewPartitions, longestRest = 3, 8, 30
	g.mu.Lock()
	wanted := g.wanted
	g.mu.Unlock()
	pause := g.followUp
	switch {
	case !wanted[freed] || last.empty: // when nothing waits, a free place changes nothing
	case g.fruitless < patience:
		pause = 0
	default: // the runs that end are probably those of another queue
		pause = min(pause, timing.FruitlessPause)
	}
	switch {
	case !wanted[announced]:
	case last.full: // the worker whose run ends will fill the place
		pause = min(pause, timing.FullQueuePause)
	default:
		pause = 0
	}
	if last.partitions > fewPartitions { // a poll is one transaction for each, which must not keep a connection busy all the time
		pause = max(pause, took)
	}
	// While a dump or a report holds a snapshot, each poll passes the dead rows of all workflows since then. Fewer polls claim more
	// each, but only as much as the queue's limits allow, so the rest grows with what the polls have got.
	rest := min(slices.Max(g.batches[:]), longestRest)
	pause = max(pause, time.Duration(rest)*(slices.Min(g.searches[:])-timing.QuickSearch))
	return min(pause, g.interval)
}
