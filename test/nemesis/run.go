package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/test/nemesis/checker"
)

// run is one run: break, heal, rest, judge. The history and the workers' logs of a run that failed are kept.
func run(ctx context.Context, o options, attack func(ctx context.Context, k *striker) error, out io.Writer) (done result) {
	dir, err := os.MkdirTemp("", "nemesis")
	if err != nil {
		return result{Err: err}
	}
	defer func() {
		if done.Err == nil && len(done.Report.Violations) == 0 || ctx.Err() != nil {
			_ = os.RemoveAll(dir)
			return
		}
		fmt.Fprintf(out, "kept: %s and %s; judge again with: bin/nemesis check %[1]s\n", filepath.Join(dir, "history.jsonl"), filepath.Join(dir, "workers.log"))
	}()
	logs, err := os.OpenFile(filepath.Join(dir, "workers.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600) // the replicas append to it too
	if err != nil {
		return result{Err: err}
	}
	defer func() { _ = logs.Close() }()
	history, err := record(filepath.Join(dir, "history.jsonl"))
	if err != nil {
		return result{Err: err}
	}
	e := &experiment{o: o, history: history, logs: logs, out: out, attack: attack, began: time.Now()}
	done.Err = errors.Join(e.conduct(ctx), history.close(), requireNoSecret(logs.Name()))
	if e.audited {
		done.Report, err = judge(history.file.Name())
		done.Err = errors.Join(done.Err, err)
	}
	done.Options, done.Struck, done.Took = e.o, e.struck, time.Since(e.began)
	return done
}

// errSecret says that a worker's log holds what was planted: a password or an input.
var errSecret = errors.New("the workers' log holds secrets")

// requireNoSecret searches the log of all workers of a run.
func requireNoSecret(path string) error {
	text, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return err
	}
	if found := leak.Secrets(string(text)); len(found) > 0 {
		return fmt.Errorf("%w: %d lines, first %s", errSecret, len(found), found[0])
	}
	return nil
}

// judge reads a history and checks it.
func judge(path string) (checker.Report, error) {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return checker.Report{}, err
	}
	defer func() { _ = file.Close() }()
	events, err := checker.Read(file)
	if err != nil {
		return checker.Report{}, err
	}
	return checker.Check(events), nil
}

// experiment is the part of a run that has a database.
type experiment struct {
	o       options
	history *recorder
	logs    *os.File
	out     io.Writer
	// attack is what breaks things, while the load runs.
	attack func(ctx context.Context, k *striker) error
	struck map[string]int
	// audited: the history has all that was written.
	audited bool
	began   time.Time
}

// say prints what the run does.
func (e *experiment) say(format string, values ...any) {
	fmt.Fprintf(e.out, "%4.0fs  %s\n", time.Since(e.began).Seconds(), fmt.Sprintf(format, values...))
}

// often is the pause between two lines that say how far a run is.
const often = 5 * time.Second

// watch says how far the schedule is until ctx ends.
func (e *experiment) watch(ctx context.Context, k *striker) {
	for pause(ctx, often) == nil {
		e.say("%s", k)
	}
}

func (e *experiment) conduct(ctx context.Context) error {
	e.history.note(checker.Event{Kind: checker.Run, Header: e.o.header()})
	e.say("starting PostgreSQL and %d workers", e.o.Replicas)
	d, err := mount(e.o)
	if err != nil {
		return err
	}
	defer d.release()
	e.leaveOut(d)
	s, err := newSite(ctx, d.path(), e.o.Adopted)
	if s != nil {
		defer s.close(context.WithoutCancel(ctx))
	}
	if err != nil {
		return err
	}
	c, err := hire(ctx, e.o, s, e.history, e.logs.Name())
	defer c.dismiss()
	if err != nil {
		return err
	}
	g := &generator{o: e.o, s: s, history: e.history}
	later := &deployer{o: e.o, s: s, history: e.history, logs: e.logs, running: map[string]*replica{}}
	defer func() { later.crew().dismiss() }()
	k := &striker{o: e.o, s: s, crew: c, load: g, history: e.history, disk: d, deployer: later, struck: map[string]int{}}
	e.struck = k.struck
	watched, enough := context.WithCancel(ctx)
	go e.watch(watched, k)
	err = e.hurt(ctx, s, g, k)
	enough()
	if ctx.Err() != nil {
		return err
	}
	if err != nil { // what the workers did is judged all the same
		err = errors.Join(err, s.heal(ctx))
	}
	err = errors.Join(err, later.restore(ctx))
	return errors.Join(err, e.settle(ctx, s, append(later.crew(), c...)))
}

// leaveOut takes from the run the kinds of faults that this machine and this build cannot strike.
func (e *experiment) leaveOut(d *disk) {
	if d == nil {
		fmt.Fprintln(e.out, "no small file system (only root can make one, and -disk 0 wants none): the disk is not filled")
		e.o.Without += "," + fill
	}
	if !clockMoves() {
		fmt.Fprintln(e.out, "built with the machine's clock: no worker's clock is moved (make nemesis builds one that can be)")
		e.o.Without += "," + clock
	}
}

// hurt runs load and faults side by side until the schedule ends.
func (e *experiment) hurt(ctx context.Context, s *site, g *generator, k *striker) error {
	busy, enough := context.WithCancel(ctx)
	defer enough()
	var parts sync.WaitGroup
	for i := range e.o.Stragglers {
		login, way, err := s.route(ctx, i)
		if err != nil {
			return err
		}
		g := &straggler{
			url: postgres.OverTLS(s.url(way, login)), o: e.o, lease: e.o.profile().Lease / time.Duration(1+i%5), across: (i+i/4)%2 == 1,
			dice: rand.New(rand.NewPCG(e.o.Seed, uint64(i)+50)),
		}
		parts.Go(func() { g.run(busy) })
	}
	var loadErr error
	parts.Go(func() { loadErr = g.run(busy) })
	err := e.attack(ctx, k)
	enough()
	parts.Wait()
	return errors.Join(err, loadErr)
}

// errUnread says that workers ran and nobody knows whether they broke a promise.
var errUnread = errors.New("what the workers wrote could not be read")

// settle waits for rest, watches that it lasts, and reads the audit.
func (e *experiment) settle(ctx context.Context, s *site, c crew) error {
	e.history.note(checker.Event{Kind: checker.Calm})
	if e.awaitRest(ctx, s) {
		e.history.note(checker.Event{Kind: checker.Rest})
		_ = pause(ctx, 2*e.o.profile().Watchdog)
	}
	e.history.note(checker.Event{Kind: checker.End})
	e.say("stopping the workers and reading what they wrote")
	c.dismiss()
	if err := e.history.dump(ctx, s); err != nil {
		return fmt.Errorf("%w: %w", errUnread, err)
	}
	e.audited = true
	return nil
}

// restSQL: how much is left until nothing waits that could run, nothing runs but probes, every quarantine is signalled and settled,
// and whoever holds a lease is alive; how much was done so far; and whether a workflow that calls dbos.Sleep is unfinished.
// A probe's name is the same in both schemas.
const restSQL = `select (select count(*) from dbos.workflow_status where status in ('ENQUEUED', 'PENDING', 'DELAYED') and workflow_uuid not like 'kesita-probe-%'
		and application_name <> '` + foreign + `')
	+ (select count(*) from workflow_coordination.set_aside where kind = 'quarantined' and (signalled_at is null or settled_at is null))
	+ (select count(*) from workflow_coordination.executor where state = 'active' and expires_at < clock_timestamp()),
	(select count(*) from dbos.operation_outputs where workflow_uuid not like 'kesita-probe-%')
	+ (select count(completed_at) from dbos.workflow_status where workflow_uuid not like 'kesita-probe-%')
	+ (select count(settled_at) from workflow_coordination.set_aside),
	exists (select from dbos.workflow_status where status in ('ENQUEUED', 'PENDING', 'DELAYED') and name = 'load.plain-sleep'
		and application_name <> '` + foreign + `')`

// awaitRest returns whether the platform came to rest. It waits for as long as workflows get on: checkpoints and ends are finite,
// claims that lead to neither are no progress.
func (e *experiment) awaitRest(ctx context.Context, s *site) bool {
	limit := e.o.Patience
	var before int
	var sleeping bool
	moved, said := time.Now(), time.Now()
	for ctx.Err() == nil && time.Since(moved) < limit {
		var left, progress int
		if err := s.pool.QueryRow(ctx, restSQL).Scan(&left, &progress, &sleeping); err == nil && left == 0 {
			return true
		}
		limit = e.o.Patience
		if sleeping && e.struck[clock] > 0 {
			limit += longestClockDelay
		}
		if progress > before {
			before, moved = progress, time.Now()
		}
		if time.Since(said) > often {
			said = time.Now()
			e.say("the faults are over; %d workflows and leases are left", left)
		}
		_ = pause(ctx, retry)
	}
	return false
}

// header is what the checker needs to know.
func (o options) header() *checker.Header {
	t := o.profile()
	return &checker.Header{
		Seed: o.Seed, Adopted: o.Adopted, Replicas: o.Replicas, Caps: map[string]int{work: o.Cap, children: o.Cap}, Versions: o.Versions, Foreign: foreign,
		UnknownSteps: o.unknownSteps(),
		Lease:        t.Lease.Microseconds(), Renew: t.Renew.Microseconds(), Scan: t.Scan.Microseconds(), Transaction: t.Transaction.Microseconds(),
		Watchdog: t.Watchdog.Microseconds(), Tick: t.WatchdogTick.Microseconds(), ForcedExit: t.ForcedExit.Microseconds(),
		SilentPeer: t.SilentPeer.Microseconds(), Statement: t.Statement.Microseconds(),
		Silence:     (o.silence() - 2*timing.Look).Microseconds(), // the worker's last poll precedes the freeze
		MaxAttempts: journal.MaxAttempts, Ceiling: journal.ClaimCeiling, Slack: o.Slack.Microseconds(),
	}
}
