//go:build nightly

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/nemesis/checker"
)

// TestMain: this binary is also the worker, so that a mutant that is built into it reaches the worker too.
func TestMain(m *testing.M) {
	if version := os.Getenv(workerVariable); version != "" {
		os.Exit(asWorker(version))
	}
	os.Exit(m.Run())
}

// scenario is a short run that is aimed at a few rules.
type scenario struct {
	options options
	// rules must have been applied, or the run proved nothing.
	rules  []string
	attack func(ctx context.Context, k *striker) error
}

func small() options {
	o := defaults()
	o.Replicas, o.Versions, o.Disk, o.Stragglers, o.Rate, o.Cap = 2, 1, 0, 0, 3, 4
	o.LongSteps, o.Plain = true, 0
	o.Patience = 30 * time.Second
	return o
}

func (s scenario) run(t *testing.T) {
	t.Helper()
	s.ends(t, nil)
}

// ends runs the scenario, whose attack fails with an error or nil. What its history shows is told before anything else.
func (s scenario) ends(t *testing.T, with error) {
	t.Helper()
	o := s.options
	var err error
	o.Program, err = os.Executable()
	require.NoError(t, err)
	said := &child.Buffer{}
	done := run(t.Context(), o, s.attack, io.MultiWriter(said, t.Output()))
	broken := map[string]int{}
	for _, v := range done.Report.Violations {
		if broken[v.Rule]++; broken[v.Rule] <= 3 {
			t.Log("VIOLATION", v)
		}
	}
	if len(broken) > 0 {
		t.Log(done)
	}
	require.Empty(t, slices.Sorted(maps.Keys(broken)))
	require.ErrorIs(t, done.Err, with)
	kept := regexp.MustCompile(`kept: (\S+) and (\S+);`).FindStringSubmatch(said.String())
	require.Equal(t, with != nil, kept != nil, "history and logs are kept of a run that failed, and of no other")
	if kept != nil {
		require.FileExists(t, kept[1])
		require.FileExists(t, kept[2])
		require.NoError(t, os.RemoveAll(filepath.Dir(kept[1])))
	}
	for _, rule := range s.rules {
		require.Positive(t, done.Report.Checks[rule], rule)
	}
}

// Clients that never stop by themselves write across the end of their leases, at every isolation level, in
// transactions that were open before it. Nothing of theirs begins after the expiry or commits after the revocation.
func TestTheFenceHoldsAgainstStragglers(t *testing.T) {
	t.Parallel()
	o := small()
	o.Stragglers, o.Rate, o.Slack = 6, 1, 400*time.Millisecond
	scenario{o, []string{checker.RuleFence, checker.RuleExpiry, checker.RuleTakeover}, func(ctx context.Context, _ *striker) error {
		return pause(ctx, 10*time.Second)
	}}.run(t)
}

// A worker dies in the middle of its work. What it ran moves in the commit that revokes it, counted once
// a claim, and ends at a peer.
func TestTheWorkOfAKilledWorkerMovesInOneCommit(t *testing.T) {
	t.Parallel()
	scenario{small(), []string{checker.RuleTogether, checker.RuleAttempts, checker.RuleAlive, checker.RuleAccepted}, func(ctx context.Context, k *striker) error {
		id, err := k.busy(ctx)
		if err != nil {
			return err
		}
		k.signal(syscall.SIGKILL)(ctx, strike{Kind: kill}, nil) //nolint:errcheck // it runs: it was just seen
		return k.ended(ctx, id)
	}}.run(t)
}

// The only worker of a version is lost and stays away. The other version's worker revokes its lease and
// requeues its work, which only the next worker of its own version claims.
func TestAnotherVersionTakesOverButClaimsNothing(t *testing.T) {
	t.Parallel()
	o := small()
	o.Versions = 2
	scenario{o, []string{checker.RuleIsolation, checker.RuleAccepted}, func(ctx context.Context, k *striker) error {
		id, err := k.busy(ctx)
		if err != nil {
			return err
		}
		k.crew[0].way.Cut()
		k.signal(syscall.SIGKILL)(ctx, strike{Kind: kill}, nil) //nolint:errcheck // it runs: it was just seen
		err = k.await(ctx, `select state = 'revoked' from workflow_coordination.executor where executor_id::text = $1`, id)
		if err == nil {
			err = pause(ctx, 3*k.o.profile().Scan)
		}
		k.crew[0].way.Heal()
		return errors.Join(err, k.ended(ctx, id))
	}}.run(t)
}

// A workflow is cancelled while its owner is taken over: it stays cancelled.
func TestACancellationDuringTheRecoveryIsFinal(t *testing.T) {
	t.Parallel()
	scenario{small(), []string{checker.RuleTerminal}, func(ctx context.Context, k *striker) error {
		id, err := k.busy(ctx)
		if err != nil {
			return err
		}
		k.signal(syscall.SIGKILL)(ctx, strike{Kind: kill}, nil) //nolint:errcheck // it runs: it was just seen
		return k.cancelUnderRecovery(ctx, id)
	}}.run(t)
}

// A worker stops in an orderly way and leaves running work behind, which a peer goes on with. The attack calls
// itself a failure: its run is judged as any other.
func TestTheWorkOfAStoppedWorkerGoesOn(t *testing.T) {
	t.Parallel()
	scenario{small(), []string{checker.RuleAccepted, checker.RuleRest, checker.RuleAttempts}, func(ctx context.Context, k *striker) error {
		id, err := k.busy(ctx)
		if err != nil {
			return err
		}
		k.signal(syscall.SIGTERM)(ctx, strike{Kind: stop}, nil) //nolint:errcheck // it runs: it was just seen
		if err := k.ended(ctx, id); err != nil {
			return err
		}
		return errMissed
	}}.ends(t, errMissed)
}

// Answers to renewals come late, then none is granted any more. The worker counts from when it asked.
func TestAWorkerCountsItsLeaseFromTheRequest(t *testing.T) {
	t.Parallel()
	o := small()
	o.Timing, o.Rate, o.Slack = 0.2, 1, 400*time.Millisecond
	scenario{o, []string{checker.RuleSelfStop}, func(ctx context.Context, k *striker) error {
		for range 5 {
			id, err := k.ready(ctx)
			if err != nil {
				return err
			}
			if hit, err := k.lateAnswer(ctx, id); hit || err != nil {
				return err
			}
		}
		return errMissed
	}}.run(t)
}

// A schedule can be replayed, and every kind of fault is in the one that runs by default.
func TestThePlanOfASeedIsAlwaysTheSame(t *testing.T) {
	t.Parallel()
	o := defaults()
	first := plan(o)
	require.Equal(t, first, plan(o))
	kinds := map[string]int{}
	for _, s := range first {
		kinds[s.Kind]++
	}
	for _, w := range weights() {
		require.Positive(t, kinds[w.kind], w.kind)
		require.Contains(t, (&striker{o: o}).faults(), w.kind)
	}
	o.Seed++
	require.NotEqual(t, first, plan(o))
	o.Only = kill + "," + cut
	for _, s := range plan(o) {
		require.Contains(t, []string{kill, cut}, s.Kind)
	}
	_, err := parse([]string{"-only", "meteor"}, t.Output())
	require.ErrorIs(t, err, errKind)
}

// Without a disk that can be filled, which only root can make, the rest of the same schedule is struck.
func TestADiskThatIsNotThereIsNotFilled(t *testing.T) {
	t.Parallel()
	for _, size := range []int{defaults().Disk, 0} {
		e := &experiment{o: defaults(), out: t.Output()}
		e.o.Disk = size
		e.leaveOut(nil)
		k := &striker{o: e.o, s: &site{}, struck: map[string]int{}}
		require.NoError(t, k.run(t.Context(), []strike{{Number: 1, Kind: fill}}), "nor is it missed")
		require.Empty(t, k.struck)
	}
}

// A version with a single replica would wait for it: no peer may take its work over.
func TestEachVersionHasTwoReplicas(t *testing.T) {
	t.Parallel()
	for replicas, versions := range map[string]int{"2": 1, "3": 1, "4": 2, "8": 2} {
		o, err := parse([]string{"-replicas", replicas}, t.Output())
		require.NoError(t, err)
		require.Equal(t, versions, o.Versions, replicas)
	}
	_, err := parse([]string{"-replicas", "3", "-versions", "2"}, t.Output())
	require.ErrorIs(t, err, errReplicas)
}

// ready is the first replica's executor, once it is launched.
func (k *striker) ready(ctx context.Context) (string, error) {
	for ctx.Err() == nil {
		if id := k.crew[0].identity(); id != "" {
			return id, nil
		}
		_ = pause(ctx, retry)
	}
	return "", ctx.Err()
}

// busy waits until the first replica runs something. Its process may be another one meanwhile: a starved one ends itself.
func (k *striker) busy(ctx context.Context) (string, error) {
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		id, err := k.ready(limited)
		if err != nil {
			return "", err
		}
		var yes bool
		if err := k.s.ask(limited, &yes, `select exists (select from dbos.workflow_status where status = 'PENDING' and executor_id = $1 and queue_name = 'work')`, id); err != nil || yes {
			return id, err
		}
		_ = pause(limited, time.Millisecond)
	}
}

// ended waits for the end of an executor's lease, and a moment for what follows.
func (k *striker) ended(ctx context.Context, id string) error {
	if err := k.await(ctx, `select state <> 'active' from workflow_coordination.executor where executor_id::text = $1`, id); err != nil {
		return err
	}
	return pause(ctx, 2*k.o.profile().Scan)
}

func (k *striker) await(ctx context.Context, sql string, args ...any) error {
	limited, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		var yes bool
		if err := k.s.ask(limited, &yes, sql, args...); err != nil || yes {
			return err
		}
		if err := pause(limited, time.Millisecond); err != nil {
			return fmt.Errorf("waited in vain until %s %v: %w", sql, args, err)
		}
	}
}

// cancelUnderRecovery cancels what a lost executor ran, in a transaction that ends once a takeover has passed it or waits for it.
func (k *striker) cancelUnderRecovery(ctx context.Context, id string) error {
	err := k.await(ctx, `select expires_at < clock_timestamp() + interval '100 ms' from workflow_coordination.executor where executor_id::text = $1`, id)
	if err != nil {
		return err
	}
	err = pgx.BeginFunc(ctx, k.s.pool, func(tx pgx.Tx) error {
		var pid int
		if err := tx.QueryRow(ctx, `select pg_backend_pid()`).Scan(&pid); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, `select workflow_uuid from dbos.workflow_status where executor_id = $1 and status = 'PENDING' and workflow_uuid not like 'kesita-probe-%'`, id)
		if err != nil {
			return err
		}
		ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			return err
		}
		for _, workflow := range ids {
			if _, err := tx.Exec(ctx, cancelSQL, workflow); err != nil {
				return err
			}
		}
		return k.await(ctx, `select exists (select from pg_stat_activity where $1 = any(pg_blocking_pids(pid)))
			or (select state <> 'active' from workflow_coordination.executor where executor_id::text = $2)`, pid, id)
	})
	if err != nil {
		return err
	}
	return k.ended(ctx, id)
}

// lateAnswer delays the answer to one renewal as far as the worker waits for it, and locks the lease behind it: renewals
// are refused from then on, and nothing else is. It has missed when the worker gave that answer up, and so ended sooner.
func (k *striker) lateAnswer(ctx context.Context, id string) (hit bool, err error) {
	const lease = ` from workflow_coordination.executor where executor_id::text = $1`
	p := k.o.profile()
	if err := k.await(ctx, `select heartbeat_at > registered_at + $2`+lease, id, p.Renew/2); err != nil { // renewals have their session
		return false, err
	}
	k.crew[0].way.DelayAnswers(p.RenewAttempt * 85 / 100)
	if err := k.await(ctx, `select heartbeat_at > $2`+lease, id, time.Now()); err != nil {
		return false, err
	}
	err = pgx.BeginFunc(ctx, k.s.pool, func(tx pgx.Tx) error {
		var renewed time.Time
		if err := tx.QueryRow(ctx, `select heartbeat_at`+lease+` for no key update`, id).Scan(&renewed); err != nil {
			return err
		}
		_ = pause(ctx, p.RenewAttempt)
		k.crew[0].way.Heal()
		limited, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		for limited.Err() == nil && k.crew[0].identity() == id {
			_ = pause(limited, retry)
		}
		hit = time.Since(renewed) > p.Watchdog-p.WatchdogTick
		// A renewal that still waits for the lock would be granted to the dead worker, and the checker would count from there.
		return k.await(limited, `select not exists (select from pg_stat_activity where application_name = 'kesita:' || $1)`, id)
	})
	return hit, err
}
