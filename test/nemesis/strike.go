package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/test/nemesis/checker"
)

// striker carries a schedule out.
type striker struct {
	o        options
	s        *site
	crew     crew
	load     *generator
	history  *recorder
	disk     *disk
	deployer *deployer

	mu     sync.Mutex
	err    error
	struck map[string]int
}

// fault is how a kind is struck: it returns how many things it hit; 0 is a fault that found nothing.
type fault func(ctx context.Context, p strike, dice *rand.Rand) (hits int, err error)

func (k *striker) faults() map[string]fault {
	return map[string]fault{
		kill:         k.signal(syscall.SIGKILL),
		stop:         k.signal(syscall.SIGTERM),
		freeze:       k.freeze,
		freezeInside: k.freezeInside,
		terminate:    k.terminate(""),
		deafen:       k.terminate("-- name: listen_for_work"),
		mute:         k.holding(muteSQL),
		crash:        k.crash,
		cut:          k.network(func(r *replica, _ strike) { r.way.Cut() }),
		slow:         k.network(func(r *replica, p strike) { r.way.Delay(min(p.Length/20, k.o.profile().LeaseCheck*2)) }),
		silence:      k.network(func(r *replica, _ strike) { r.way.Silence() }),
		drop: func(_ context.Context, p strike, _ *rand.Rand) (int, error) {
			return k.crew[p.Replica].way.Reset(), nil
		},
		lockTable:   k.holding(`lock table workflow_coordination.executor in access exclusive mode`),
		lockRow:     k.lockRow,
		cancel:      k.cancel,
		deploy:      k.deploy,
		slots:       k.slots,
		fill:        k.fill,
		clock:       k.moveWorkersClock,
		switchSync:  k.promote(true),
		switchAsync: k.promote(false),
	}
}

// String tells how far the schedule is.
func (k *striker) String() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	faults := 0
	for _, hits := range k.struck {
		faults += hits
	}
	return fmt.Sprintf("%d faults struck, %d workflows accepted", faults, k.load.count())
}

// everybody says whether a kind of fault hits the whole platform and not one replica.
func everybody(kind string) bool {
	for _, w := range weights() {
		if w.kind == kind {
			return w.server
		}
	}
	return false
}

// run carries the schedule out; faults that last run side by side. It returns when all have ended. What this run cannot strike
// is left out here and not in the plan, so that a seed's schedule is the same on every machine.
func (k *striker) run(ctx context.Context, strikes []strike) error {
	strikes = slices.DeleteFunc(slices.Clone(strikes), func(p strike) bool { return !k.o.allows(p.Kind) })
	began := time.Now()
	var all sync.WaitGroup
	for _, p := range strikes {
		if pause(ctx, p.At-time.Since(began)) != nil {
			break
		}
		all.Go(func() { k.strike(ctx, p) })
	}
	all.Wait()
	k.makeUp(ctx, strikes)
	return errors.Join(ctx.Err(), k.err, k.missed(strikes))
}

func (k *striker) strike(ctx context.Context, p strike) {
	from := time.Now()
	hits, err := k.faults()[p.Kind](ctx, p, rand.New(rand.NewPCG(k.o.Seed, uint64(p.Number)+100)))
	k.note(p, from, hits, err)
}

// errMissed says that a run broke less than its schedule says.
var errMissed = errors.New("a kind of fault hit nothing, however often it was struck")

// makeUp repeats each kind of the schedule that never hit, for a limited time. A short schedule has only a few
// strikes of a kind, and they may all find their replica between two processes.
func (k *striker) makeUp(ctx context.Context, strikes []strike) {
	began := time.Now()
	for _, p := range strikes {
		for k.struck[p.Kind] == 0 && k.err == nil && time.Since(began) < patience && pause(ctx, k.o.profile().Scan) == nil {
			p.Number, p.Replica = p.Number+1, (p.Replica+1)%k.o.Replicas
			k.strike(ctx, p)
		}
	}
}

// missed names a kind of the schedule that never hit.
func (k *striker) missed(strikes []strike) error {
	for _, p := range strikes {
		if k.struck[p.Kind] == 0 {
			return fmt.Errorf("%w: %s", errMissed, p.Kind)
		}
	}
	return nil
}

// count adds the hits of a fault that writes its own event.
func (k *striker) count(kind string, hits int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.struck[kind] += hits
}

func (k *striker) note(p strike, from time.Time, hits int, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil {
		k.err = errors.Join(k.err, fmt.Errorf("strike %s: %w", p.Kind, err))
	}
	if hits == 0 {
		return
	}
	k.struck[p.Kind] += hits
	e := checker.Event{Kind: checker.Fault, Name: p.Kind, At: from.UnixMicro(), Until: time.Now().UnixMicro(), Count: hits}
	if !everybody(p.Kind) {
		e.Target = k.crew[p.Replica].name
	}
	k.history.note(e)
}

func (k *striker) signal(s syscall.Signal) fault {
	return func(_ context.Context, p strike, _ *rand.Rand) (int, error) {
		return one(k.crew[p.Replica].signal(s)), nil
	}
}

func one(hit bool) int {
	if hit {
		return 1
	}
	return 0
}

func (k *striker) freeze(ctx context.Context, p strike, _ *rand.Rand) (int, error) {
	r := k.crew[p.Replica]
	hit := r.signal(syscall.SIGSTOP)
	_ = pause(ctx, p.Length)
	r.signal(syscall.SIGCONT)
	return one(hit), nil
}

// openSQL names the transaction with which a replica's executor has written, and which waits for it now.
const openSQL = `select coalesce(max(backend_xid::text), '') from pg_stat_activity where application_name = 'kesita:' || $1::text
	and state = 'idle in transaction' and backend_xid is not null and ($2 = '' or backend_xid::text = $2)`

// freezeInside waits for an open transaction of the replica and freezes it there. A commit may be under way when the signal
// arrives: then it tries another one. The search hurts nobody, so it notes the fault itself, from the signal on.
func (k *striker) freezeInside(ctx context.Context, p strike, dice *rand.Rand) (int, error) {
	r := k.crew[p.Replica]
	limited, cancel := context.WithTimeout(ctx, k.o.profile().Lease)
	defer cancel()
	for tries := 0; tries < 5 && limited.Err() == nil; {
		var open, still string
		if err := k.s.pool.QueryRow(limited, openSQL, r.identity(), "").Scan(&open); err != nil || open == "" {
			_ = pause(limited, time.Millisecond)
			continue
		}
		tries++
		from := time.Now()
		r.signal(syscall.SIGSTOP)
		_ = pause(limited, retry) // what it had sent arrives
		soon, enough := context.WithTimeout(limited, 4*retry)
		_ = k.s.pool.QueryRow(soon, openSQL, r.identity(), open).Scan(&still)
		enough()
		if still != "" {
			hits, err := k.freeze(ctx, p, dice)
			k.note(p, from, hits, err)
			return 0, nil
		}
		r.signal(syscall.SIGCONT)
	}
	return 0, nil
}

// muteSQL takes the locks under which a commit notifies, so that every commit leaves the notifying to this transaction.
const muteSQL = `select pg_advisory_xact_lock_shared(1801810293, hashtext(name)) from dbos.queues`

// terminate ends, in a burst, those sessions of one replica whose latest statement begins with this text.
func (k *striker) terminate(statement string) fault {
	return func(ctx context.Context, p strike, _ *rand.Rand) (int, error) {
		var ended int
		limited, cancel := context.WithTimeout(ctx, k.o.profile().Lease)
		defer cancel()
		err := k.s.pool.QueryRow(limited, `select count(*) filter (where pg_terminate_backend(pid)) from pg_stat_activity
			where application_name = 'kesita:' || $1::text and starts_with(query, $2)`, k.crew[p.Replica].identity(), statement).Scan(&ended)
		if err != nil {
			return 0, nil // the database is under another fault: this one found nothing
		}
		return ended, nil
	}
}

// crash stops the server as a power cut would stop it and starts it again.
func (k *striker) crash(ctx context.Context, p strike, _ *rand.Rand) (int, error) {
	k.s.mu.Lock()
	defer k.s.mu.Unlock()
	if err := k.s.server.Stop(ctx, postgres.Immediate); err != nil {
		return 0, err
	}
	_ = pause(ctx, p.Length)
	return 1, k.s.server.StartAgain(context.WithoutCancel(ctx))
}

func (k *striker) network(hurt func(*replica, strike)) fault {
	return func(ctx context.Context, p strike, _ *rand.Rand) (int, error) {
		r := k.crew[p.Replica]
		hurt(r, p)
		_ = pause(ctx, p.Length)
		r.way.Heal()
		return 1, nil
	}
}

// holding runs a statement that takes locks, and keeps its transaction open.
func (k *striker) holding(sql string, args ...any) fault {
	return func(ctx context.Context, p strike, _ *rand.Rand) (hits int, err error) {
		_ = pgx.BeginFunc(ctx, k.s.pool, func(tx pgx.Tx) error { // another fault may end it
			if _, err := tx.Exec(ctx, sql, args...); err != nil {
				return err
			}
			hits = 1
			return pause(ctx, p.Length)
		})
		return hits, nil
	}
}

func (k *striker) lockRow(ctx context.Context, p strike, dice *rand.Rand) (int, error) {
	return k.holding(`select from workflow_coordination.executor where executor_id::text = $1 for update`, k.crew[p.Replica].identity())(ctx, p, dice)
}

// cancelSQL is what the SDK does when somebody cancels a workflow.
const cancelSQL = `update dbos.workflow_status set status = 'CANCELLED', queue_name = null, deduplication_id = null, started_at_epoch_ms = null,
	completed_at = floor(extract(epoch from clock_timestamp()) * 1000), updated_at = floor(extract(epoch from clock_timestamp()) * 1000)
	where workflow_uuid = $1 and status not in ('SUCCESS', 'ERROR', 'CANCELLED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')`

// cancel ends a workflow from outside, in a transaction that others must wait for.
func (k *striker) cancel(ctx context.Context, _ strike, dice *rand.Rand) (hits int, err error) {
	id := k.load.recent(dice)
	_ = pgx.BeginFunc(ctx, k.s.pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, cancelSQL, id)
		if err != nil {
			return err
		}
		hits = int(tag.RowsAffected())
		return pause(ctx, time.Duration(dice.Int64N(int64(k.o.profile().RowLock))))
	})
	return hits, nil
}

// slots takes every connection slot that the server still gives, also those that come free.
func (k *striker) slots(ctx context.Context, p strike, _ *rand.Rand) (int, error) {
	var mu sync.Mutex
	var taken []*pgx.Conn
	limited, cancel := context.WithTimeout(ctx, p.Length)
	defer cancel()
	var takers sync.WaitGroup
	for range 8 {
		takers.Go(func() {
			for limited.Err() == nil {
				conn, err := pgx.Connect(limited, k.s.url(k.s.front, k.s.logins.API))
				if err != nil {
					_ = pause(limited, 10*time.Millisecond)
					continue
				}
				mu.Lock()
				taken = append(taken, conn)
				mu.Unlock()
			}
		})
	}
	takers.Wait()
	for _, conn := range taken {
		_ = conn.Close(context.WithoutCancel(ctx))
	}
	return one(len(taken) > 0), nil
}
