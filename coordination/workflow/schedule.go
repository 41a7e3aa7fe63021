package workflow

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// Cron describes a schedule for [Schedule]. Spec, Queue and Workflow are required.
type Cron struct {
	// Spec is a cron expression with the fields minute, hour, day, month and weekday, such as "30 2
	// * * MON-FRI". A field for seconds may be added in front. "@hourly", "@daily", "@weekly",
	// "@monthly" and "@yearly" work too, but intervals such as "@every 5m" do not.
	Spec string
	// Zone is the time zone of Spec, such as "Europe/Berlin". Default: UTC. When the clocks go
	// back, a time that occurs twice runs once. When they go forward, a skipped time runs later by
	// the length of the gap, so 02:30 runs at 03:30. A Spec that names every hour simply follows
	// the clocks, and runs 23 or 25 times on those days.
	Zone string
	// Queue and Workflow say where and what to submit, as in a [Request].
	Queue, Workflow string
	// SkipOverlap drops a tick if the previous run with this Name has not ended, and logs
	// tick_skipped. A dropped tick never runs. A run that is waiting or quarantined has not ended,
	// so it blocks the schedule until it ends, is cancelled or is discarded. By default, runs may
	// overlap.
	SkipOverlap bool
	// Name begins the IDs of the schedule's runs, and identifies it for operators. Default:
	// Workflow. Schedules with the same name share a run when their ticks coincide, so give
	// different names to schedules that run one workflow on different queues. A running schedule
	// can gain or change its name without a tick being lost or run twice.
	Name string
}

// Schedule submits a workflow at each time that c names, called a tick. Each tick is submitted
// once, however many workers there are. The workflow's input is the tick as a time.Time, and its ID
// is the schedule's name and the tick, as in "invoices.summary@2026-03-01T01:00:00Z". If ticks were
// missed while no worker was running, only the last of them is submitted.
//
// A new or changed schedule starts with its next tick. So does a schedule that returns, for example
// in a rollback, after workers without it had replaced all workers that had it. Workers that serve
// the same queues must therefore have the same schedules.
//
// Call Schedule after [Register] and before the launch. A later call is refused, because the schedule
// would be gone when this worker ends. The error matches [ErrRequest], and says what is wrong.
func Schedule(rt Registrar, c Cron) error {
	h := rt.Host()
	s, err := parseSchedule(c)
	if err == nil && !h.Knows(c.Workflow, c.Workflow) {
		err = journal.Invalid("workflow", "is unknown; register the workflow first")
	}
	if err == nil {
		err = h.addSchedule(s)
	}
	return during(operation("schedule", c.Workflow), err)
}

func (h *Host) addSchedule(s *schedule) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sealed {
		return journal.Invalid("schedule", "comes after the launch, and would be lost with this worker; submit a workflow that sleeps and continues instead")
	}
	if err := h.checkName(s); err != nil {
		return err
	}
	h.schedules = append(h.schedules, s)
	return nil
}

// Seal makes [Schedule] refuse further schedules. The launch calls it.
func (h *Host) Seal() { h.setSealed(true) }

func (h *Host) setSealed(sealed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sealed = sealed
}

type schedule struct {
	Cron
	calendar
	// due is the next tick. It is zero until the schedule has been read from the database.
	due time.Time
	// compared is set once warnOfCollisions has compared the schedule with those before it.
	compared bool
}

func parseSchedule(c Cron) (*schedule, error) {
	times, err := parseCalendar(c.Spec, c.Zone)
	if err != nil {
		return nil, err
	}
	s := &schedule{Cron: c, calendar: times}
	s.Name = cmp.Or(c.Name, c.Workflow)
	field := "name of a scheduled workflow"
	if s.named() {
		field = "name of a schedule"
		if err := journal.CheckName(field, s.Name); err != nil {
			return nil, err
		}
	}
	request := s.request(time.Now())
	if room := journal.LongestName - (len(request.ID) - len(s.Name)); len(s.Name) > room {
		return nil, journal.TooLarge(field, int64(len(s.Name)), int64(room), "bytes")
	}
	_, err = request.Encode()
	return s, err
}

// named reports whether the schedule has a name other than that of its workflow.
func (s *schedule) named() bool { return s.Name != s.Workflow }

// unnamedKey identifies a schedule without a name in the database. Workers of all releases must
// agree on it.
func (s *schedule) unnamedKey() string { return fmt.Sprintf("%s %s %s", s.Workflow, s.Spec, s.zone) }

// key identifies the schedule in the database. The digest keeps it short enough for an index.
func (s *schedule) key() string {
	if !s.named() {
		return s.unnamedKey()
	}
	return fmt.Sprintf("%s %x", s.Name, sha256.Sum256([]byte(s.unnamedKey())))
}

func (s *schedule) request(tick time.Time) journal.Request {
	return journal.Request{Queue: s.Queue, Workflow: s.Workflow, ID: journal.TickID(s.Name, tick), Input: tick}
}

// Schedules returns the names under which the host's schedules are stored in the database.
func (h *Host) Schedules() (names []string) {
	for _, s := range h.schedules {
		names = append(names, s.key())
	}
	return names
}

// ScheduleDefinitions returns the host's schedules as they are recorded for operators.
func (h *Host) ScheduleDefinitions() (definitions []journal.ScheduleDefinition) {
	for _, s := range h.schedules {
		definitions = append(definitions, journal.ScheduleDefinition{
			Name: s.Name, Workflow: s.Workflow, Queue: s.Queue, Spec: s.Spec, Zone: s.zone.String(), SkipOverlap: s.SkipOverlap,
		})
	}
	return definitions
}

// Tick submits the scheduled workflows that are due at now. It returns the time of the next tick,
// or the zero time if there are no schedules. After an error, the next call tries again. Tick is
// not safe for concurrent use.
func (h *Host) Tick(ctx context.Context, now time.Time) (next time.Time, err error) {
	if err := h.Check(); err != nil { // the test kit has no launch, so it learns of refused registrations here
		return next, err
	}
	h.warnOfCollisions(ctx, now)
	for _, s := range h.schedules {
		if !now.Before(s.due) {
			err = errors.Join(err, h.advanceSchedule(ctx, s, now))
		}
		if next.IsZero() || s.due.Before(next) {
			next = s.due
		}
	}
	return next, err
}

// advanceSchedule moves a schedule forward to now, and submits the ticks that no other worker has
// submitted.
func (h *Host) advanceSchedule(ctx context.Context, s *schedule, now time.Time) error {
	var skippedFor string
	err := h.config.Store.Transact(ctx, func(tx journal.Tx) error {
		before, err := s.pass(ctx, tx, now)
		if err != nil {
			return err
		}
		for _, tick := range s.ticksToSubmit(before, now) {
			if skippedFor, err = h.submitTick(ctx, tx, s, tick, now); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("schedule %s: %w", s.Name, err)
	}
	if skippedFor != "" {
		h.config.Log.Info(ctx, event.Workflow, event.TickSkipped, slog.String("workflow_name", s.Workflow), slog.String("workflow_id", skippedFor),
			slog.String("schedule", s.Name))
	}
	s.due = s.after(now)
	return nil
}

// ticksToSubmit returns the ticks to submit for the time between before and now. A worker that was
// running and is merely late submits all ticks of the last timing.LateTicks, and the last one
// before those. At a worker's start, or with SkipOverlap, only the last tick is submitted.
func (s *schedule) ticksToSubmit(before, now time.Time) []time.Time {
	if s.due.IsZero() || s.SkipOverlap {
		return s.last(before, now)
	}
	recent := later(before, now.Add(-timing.LateTicks))
	return append(s.last(before, recent), s.between(recent, now)...)
}

// namedPasser, tickFinder and manualRunFinder are methods of a store's transactions. They are not
// part of journal.Tx, to which no method can be added without breaking other implementations. The
// test kit has neither deploys nor operators, so its store is only a tickFinder.
type (
	namedPasser interface {
		PassNamed(ctx context.Context, key, unnamed, queue string, now time.Time) (time.Time, error)
	}
	tickFinder interface {
		LatestTick(ctx context.Context, schedule, workflow string, upTo time.Time) (id string, unfinished bool, err error)
	}
	manualRunFinder interface {
		LatestManualRun(ctx context.Context, schedule, workflow string) (id string, unfinished bool, err error)
	}
)

// pass advances the schedule to now, and returns the time up to which it had been processed.
func (s *schedule) pass(ctx context.Context, tx journal.Tx, now time.Time) (time.Time, error) {
	if passer, can := tx.(namedPasser); can && s.named() {
		return passer.PassNamed(ctx, s.key(), s.unnamedKey(), s.Queue, now)
	}
	return tx.Pass(ctx, s.key(), now)
}

// submitTick submits the run of one tick. If SkipOverlap drops the tick, it returns the ID of the
// unfinished run.
func (h *Host) submitTick(ctx context.Context, tx journal.Tx, s *schedule, tick, now time.Time) (skippedFor string, err error) {
	ticks, finds := tx.(tickFinder)
	if !finds && s.SkipOverlap {
		return "", fmt.Errorf("this store cannot skip ticks: %w", errors.ErrUnsupported)
	}
	if legacy, differs := s.legacyTick(tick); finds && differs && !h.isTick(s.Workflow, legacy) {
		if id, _, err := ticks.LatestTick(ctx, s.Workflow, s.Workflow, legacy); err != nil || id == journal.TickID(s.Workflow, legacy) {
			return "", err // a worker of an earlier release has submitted this tick
		}
	}
	if s.SkipOverlap {
		if id, err := h.unfinishedRun(ctx, ticks, s, tick); err != nil || id != "" {
			return id, err
		}
	}
	return "", tx.Start(ctx, s.request(tick), now, "")
}

// unfinishedRun returns the ID of the run with which a tick would overlap, if there is one.
func (h *Host) unfinishedRun(ctx context.Context, ticks tickFinder, s *schedule, tick time.Time) (string, error) {
	id, unfinished, err := ticks.LatestTick(ctx, s.Name, s.Workflow, tick)
	if err == nil && id == "" && !slices.ContainsFunc(h.schedules, func(other *schedule) bool { return other.Name == s.Workflow }) {
		// The schedule may have gained its name since the previous run.
		id, unfinished, err = ticks.LatestTick(ctx, s.Workflow, s.Workflow, tick.Add(-time.Nanosecond))
	}
	if err != nil || id == journal.TickID(s.Name, tick) {
		return "", err
	}
	if manual, finds := ticks.(manualRunFinder); finds && !unfinished {
		id, unfinished, err = manual.LatestManualRun(ctx, s.Name, s.Workflow)
	}
	if err != nil || !unfinished {
		return "", err
	}
	return id, nil
}

// isTick reports whether any schedule of the workflow has a tick at t.
func (h *Host) isTick(workflow string, t time.Time) bool {
	return slices.ContainsFunc(h.schedules, func(s *schedule) bool { return s.Workflow == workflow && s.has(t) })
}
