package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
)

// shownMoves is how many takeovers the overview lists.
const shownMoves = 8

// overview is the first page, of all services together.
type overview struct {
	Headline, Lead string
	Cases          []matter
	Reasons        []reason
	Retries        []retry
	// MoreRetries: some are missing from Retries. ShowsErrors: a service allows the text of its errors in Reasons.
	MoreRetries, ShowsErrors bool
	// FailureNotes say which failures are missing from Reasons.
	FailureNotes []string
	Queues       []queue
	Workers      []row[journal.Worker]
	Moves        []row[journal.Move]
	// Handovers are the moves from workers that stopped in order, as in each deploy. Moves has the others.
	Handovers []row[journal.Move]
	Waiters   []row[journal.Waits]
	// Aside counts what is set aside; Waiters may be fewer.
	Aside int64
	// Answered: at least one database did.
	Answered bool
}

// row is something of one service.
type row[T any] struct {
	Service string
	Is      T
}

func rows[T any](to []row[T], service string, list []T) []row[T] {
	for _, one := range list {
		to = append(to, row[T]{service, one})
	}
	return to
}

type queue struct {
	journal.QueueLoad
	Service, Does string
	// Retrying counts its retrying workflows, and Retry is their largest group.
	Retrying int64
	Retry    *journal.RetryGroup
	// Stands: somebody must act. More: more wait than were counted. Listed: its service has several databases.
	Stands, More, Listed bool
}

func (c *Console) overview(r *http.Request) page {
	p := page{Template: "overview", Every: c.options.Every}
	var o overview
	for i, reading := range c.Read(r.Context()) {
		number := c.sources[i].number
		if reading.Now.After(p.Now) {
			p.Now, o.Answered = reading.Now, true
		}
		failed := c.sources[i].failures(r.Context(), reading)
		failed.texts = c.sources[i].shownErrors(r.Context(), reading, failed)
		o.addRetries(reading, failed.texts)
		o.addFailures(reading.Service, failed)
		for _, m := range append(reading.failingCases(failed), reading.cases()...) {
			o.Cases = append(o.Cases, failed.withReasons(m).in(number))
		}
		o.Workers = rows(o.Workers, reading.Service, reading.Workers)
		o.Moves = rows(o.Moves, reading.Service, reading.Moves)
		o.Waiters = rows(o.Waiters, reading.Service, reading.Waiters)
		for _, load := range reading.Queues {
			q := reading.queue(load)
			q.Listed = number > 0
			o.Queues = append(o.Queues, q)
		}
		for _, aside := range reading.Aside {
			o.Aside += aside.Workflows
		}
	}
	slices.SortStableFunc(o.Cases, func(a, b matter) int { return cmp.Compare(a.Urgency, b.Urgency) })
	slices.SortStableFunc(o.Reasons, func(a, b reason) int { return cmp.Compare(b.Workflows, a.Workflows) })
	slices.SortStableFunc(o.Queues, func(a, b queue) int { return cmp.Or(a.WaitingSince, &p.Now).Compare(*cmp.Or(b.WaitingSince, &p.Now)) })
	// Only silent workers change their place, or the rows would jump at each renewal.
	silence := func(w journal.Worker) time.Time {
		if w.Silent() {
			return w.HeartbeatAt
		}
		return p.Now
	}
	slices.SortStableFunc(o.Workers, func(a, b row[journal.Worker]) int { return silence(a.Is).Compare(silence(b.Is)) })
	slices.SortStableFunc(o.Moves, func(a, b row[journal.Move]) int { return b.Is.HappenedAt.Compare(a.Is.HappenedAt) })
	o.Moves, o.Handovers = latestMoves(o.Moves)
	p.Title = o.answer(p.Now)
	p.Body = o
	return p
}

// latestMoves separates takeovers from handovers, so that a deploy does not look like a fault.
func latestMoves(sorted []row[journal.Move]) (takeovers, handovers []row[journal.Move]) {
	for _, move := range sorted {
		if move.Is.Cause == "released" && (move.Is.Action == "reenqueued" || move.Is.Action == "returned") {
			handovers = append(handovers, move)
		} else {
			takeovers = append(takeovers, move)
		}
	}
	return takeovers[:min(len(takeovers), shownMoves)], handovers
}

// answer says whether somebody must get up, and returns the title of the window.
func (o *overview) answer(at time.Time) string {
	n := map[urgency]int64{}
	for _, m := range o.Cases {
		n[m.Urgency]++
	}
	var lead []string
	tell := func(things int64, one, many string) {
		if things > 0 {
			lead = append(lead, counted(things, one, many))
		}
	}
	urgent := n[outage] + n[now]
	switch {
	case n[outage] > 0:
		o.Headline = o.Cases[0].Title
		tell(urgent-1, "more thing needs you now.", "more things need you now.")
	case urgent > 0 && o.Cases[0].headline != "":
		o.Headline, lead = o.Cases[0].headline, []string{"It began at " + o.Cases[0].Since.UTC().Format("15:04") + " UTC, and needs you now."}
		tell(urgent-1, "more thing needs you now.", "more things need you now.")
	case urgent > 0:
		o.Headline, lead = counted(urgent, "thing needs you now", "things need you now"), []string{o.Cases[0].Title + "."}
	case len(o.Cases) > 0:
		o.Headline = "Nothing needs you now"
	default:
		o.Headline, lead = "Nothing is stuck", []string{"No workflow waits for a worker."}
		if len(o.Queues) > 0 && o.Queues[0].WaitingSince != nil {
			lead[0] = "The oldest workflow has waited for " + duration(at.Sub(*o.Queues[0].WaitingSince)) + "."
		}
		renewing := slices.DeleteFunc(slices.Clone(o.Workers), func(w row[journal.Worker]) bool { return w.Is.Silent() })
		tell(int64(len(renewing)), "worker renews its lease.", "workers renew their leases.")
	}
	tell(n[morning], "thing can wait until the morning.", "things can wait until the morning.")
	tell(n[heals], "thing heals by itself.", "things heal by themselves.")
	o.Lead = strings.Join(lead, " ")
	if urgent > 0 {
		return fmt.Sprintf("(%d) %s", urgent, o.Headline)
	}
	return o.Headline
}

// queue says what a queue does.
func (r Reading) queue(load journal.QueueLoad) queue {
	q := queue{QueueLoad: load, Service: r.Service, More: load.Waiting >= journal.CountedTo}
	q.Stands = slices.ContainsFunc(r.Groups, func(g inspect.Group) bool {
		return g.Oldest.Queue == q.Name && g.Oldest.State == journal.Waiting && judge(g.Oldest.Cause).urgency == now
	})
	if own := slices.DeleteFunc(slices.Clone(r.Retries), func(g journal.RetryGroup) bool { return g.Queue != q.Name }); len(own) > 0 {
		q.Retrying, q.Retry = retrying(own), &own[0]
	}
	switch {
	case q.Stands:
		q.Does = "Has work that nobody claims."
	case slices.ContainsFunc(r.Findings, func(f inspect.Finding) bool { return f.Check == inspect.PausedQueue && f.Object == q.Name }):
		q.Does = "Paused."
	case q.Places != nil && q.Running >= *q.Places:
		q.Does = "Full."
	case q.Running+q.Waiting+q.Retrying > 0:
		q.Does = "Has room."
	default:
		q.Does = "Empty."
	}
	if q.Silent > 0 {
		q.Does += " " + counted(q.Silent, "place belongs", "places belong") + " to a silent worker."
	}
	return q
}
