package monitor

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/bulk"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
)

// Queues checks every Timing.Monitor for a queue that has work and a free slot, but that this
// process is not serving. If the process has stopped polling the queue, or its polls fail, the
// process is ended, because a new one will poll again. If it polls but claims nothing, that is only
// logged.
type Queues struct {
	*loop.Loop
	config Config
	waits  map[string]wait
	// claims has, for each queue, how many of its polls had claimed work at the last check.
	claims map[string]int64
	// unserved reports the waits to the observer. The process may end too quickly for a scrape to
	// see the verdict, but a scrape does see the wait that leads to it.
	unserved ongoing
}

// wait records when a queue was first seen with work and a free slot but unserved, and its poll
// counts at that time.
type wait struct {
	since time.Time
	polls journal.Polls
}

// NewQueues returns a Queues. Call Start to run it.
func NewQueues(config Config) *Queues {
	q := &Queues{config: config, waits: map[string]wait{}, claims: map[string]int64{}, unserved: ongoing{activity: event.UnservedQueue, attribute: "queue"}}
	q.Loop = loop.New(loop.Spread(config.Timing.Monitor), loop.Lasting(config.Log, "queue monitor", config.Timing.Blind(), q.RunOnce))
	return q
}

// RunOnce checks once. It also reapplies the queues' limits, which change when the last worker of a
// configuration has gone.
func (q *Queues) RunOnce(ctx context.Context) error {
	c := q.config
	served := slices.Sorted(maps.Keys(c.Limits))
	if c.Served != nil {
		served = c.Served()
		gone := func(name string) bool { return name != journal.InternalQueue && !slices.Contains(served, name) }
		maps.DeleteFunc(q.waits, func(name string, _ wait) bool { return gone(name) })
		maps.DeleteFunc(q.claims, func(name string, _ int64) bool { return gone(name) })
	}
	unclaimed := slices.DeleteFunc(append(served, journal.InternalQueue), q.hasClaimed)
	observations, err := c.Journal.Observe(bulk.SkipEmptyQueues(ctx), unclaimed, c.Host.Running())
	began := time.Now()
	for _, o := range observations {
		q.check(ctx, o)
	}
	q.unserved.set(ctx, c.Log, q.waitingSince(began))
	if err = errors.Join(err, c.Journal.Limit(ctx, c.Limits, c.Timing.QueuePoll)); err != nil && ctx.Err() == nil {
		c.Log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(err))
	}
	return err
}

// hasClaimed reports whether this process has claimed from a queue since the last check. The database need not be
// asked about such a queue, which costs as much as a poll.
func (q *Queues) hasClaimed(queue string) bool {
	before, claims := q.claims[queue], q.config.Polls(queue)[journal.PollServed]
	if q.claims[queue] = claims; claims > before {
		delete(q.waits, queue)
	}
	return claims > before
}

// waitingSince returns the queues whose wait began before the given time.
func (q *Queues) waitingSince(limit time.Time) (queues []string) {
	for name, w := range q.waits {
		if w.since.Before(limit) {
			queues = append(queues, name)
		}
	}
	return queues
}

func (q *Queues) check(ctx context.Context, o journal.Observation) {
	now := wait{time.Now(), q.config.Polls(o.Queue)}
	then, waits := q.waits[o.Queue]
	polls := func(end int) int64 { return now.polls[end] - then.polls[end] }
	idle, silent := now.since.Sub(then.since), now.polls == then.polls
	if silent {
		o.Poll = max(o.Poll, timing.Production().ClaimBackoff) // the SDK's backoff does not scale with the profile
	}
	switch {
	case o.Backlog == 0 && !o.More, o.Capacity != nil && *o.Capacity <= 0:
		delete(q.waits, o.Queue)
		return
	case !waits, polls(journal.PollServed) > 0: // the wait starts now
	case idle <= q.config.Timing.BacklogStall(o.Poll):
		return
	case silent, mostlyFailed(polls):
		attrs := []slog.Attr{slog.String("queue", o.Queue), slog.Int64("backlog", o.Backlog), slog.Int64("since_last_claim_ms", idle.Milliseconds())}
		if o.Capacity != nil {
			attrs = append(attrs, slog.Int64("capacity", *o.Capacity))
		}
		q.config.Trip(event.QueueStalled, attrs...)
	case o.Backlog > 0 && polls(journal.PollEmpty) > 1: // a single empty poll may have lost to a peer
		q.config.Log.Warn(ctx, event.Recovery, event.QueueBlocked, slog.String("queue", o.Queue),
			slog.Int64("workflows", o.Backlog), slog.Int64("waiting_ms", idle.Milliseconds()))
	}
	q.waits[o.Queue] = now
}

// mostlyFailed reports whether the polls of a queue mostly failed; polls counts those with a given
// result. Not all have to fail, because failing workers also run into each other's locks, which
// counts as an empty poll. In a partitioned queue, each failure is preceded by a successful listing
// of the partitions, so a listing counts as only half a success.
func mostlyFailed(polls func(end int) int64) bool {
	succeeded := polls(journal.PollEmpty) + polls(journal.PollListed)/2
	return polls(journal.PollFailed) > succeeded
}
