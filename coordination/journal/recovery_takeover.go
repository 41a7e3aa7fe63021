package journal

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/bulk"
	"github.com/kesita/platform/coordination/timing"
)

// Candidates lists, in random order, at most limit executors that Recover should take over. They
// are of this executor's application, and of any version.
func (j *Journal) Candidates(ctx context.Context, limit int) (list []uuid.UUID, err error) {
	if err := j.control.QueryRow(ctx, recoveryQueries.Get("candidates"), j.executor, limit).Scan(&list); err != nil {
		return nil, fmt.Errorf("list recovery candidates: %w", err)
	}
	return list, nil
}

// Recovery is the result of one takeover.
type Recovery struct {
	// Outcome is recovered, busy, alive or connected; see recover_executor() in sql/recovery_takeover.sql.
	Outcome string
	// Cause is expired, revoked or released. If Outcome is busy, it is revoked or empty.
	Cause string
	// Reenqueued counts the workflows that were put back into their queues.
	Reenqueued int
	// Held counts the workflows that were held because they have lost two or more attempts.
	Held int
	// Quarantined are the IDs of the workflows that lost their last attempt.
	Quarantined []string
	// LastChance are the IDs of the workflows that have one attempt left.
	LastChance []string
	// ProbesRemoved counts the probe workflows that were deleted.
	ProbesRemoved int
}

// Recovered reports whether the takeover happened: the lease had ended, and its row could be
// locked.
func (r Recovery) Recovered() bool { return r.Outcome == "recovered" }

// Recover takes over one lost executor. In a single transaction it revokes the lease and moves up to
// 1000 pending workflows. Any others follow in further transactions, so some may have moved before an error.
// If a peer goes on with the takeover in between, the rest is left to it.
// judge_claims() in sql/recovery_verdict.sql decides where each workflow goes.
func (j *Journal) Recover(ctx context.Context, lost uuid.UUID) (Recovery, error) {
	return recoverExecutor(ctx, j.control, &j.executor, lost)
}

// RecoverVanished is the early takeover. It is like Recover, for an executor whose sessions have
// ended but whose lease has not expired. If the database decides to wait for the lease instead, the
// outcome is "alive".
func (j *Journal) RecoverVanished(ctx context.Context, lost uuid.UUID) (Recovery, error) {
	r, err := readRecovery(j.control.QueryRow(ctx, recoveryQueries.Get("recover_vanished"), j.executor, lost, MaxAttempts, ClaimCeiling), lost)
	if errors.Is(err, pgx.ErrNoRows) {
		return Recovery{Outcome: "alive"}, nil
	}
	if err != nil {
		return r, err
	}
	return recoverRest(ctx, j.control, &j.executor, lost, r)
}

// ExpireSilent ends the lease of an executor that has begun no statement for as long as it allows, and
// reports whether it did. The conditions are those of RecoverVanished. The caller should then end the
// executor's sessions, and call Recover.
func (j *Journal) ExpireSilent(ctx context.Context, lost uuid.UUID) (expired bool, err error) {
	if err := j.control.QueryRow(ctx, recoveryQueries.Get("expire_silent"), j.executor, lost, MaxAttempts, ClaimCeiling).Scan(&expired); err != nil {
		return false, fmt.Errorf("expire silent executor %s: %w", lost, err)
	}
	return expired, nil
}

// recoverExecutor takes over lost on behalf of scanner or, if scanner is nil, on behalf of the
// database's owner.
func recoverExecutor(ctx context.Context, db Connection, scanner *uuid.UUID, lost uuid.UUID) (Recovery, error) {
	first, err := recoverBatch(ctx, db, scanner, lost)
	if err != nil {
		return first, err
	}
	return recoverRest(ctx, db, scanner, lost, first)
}

// recoverRest moves further batches for as long as they are full, and adds them to the result of the first.
func recoverRest(ctx context.Context, db Connection, scanner *uuid.UUID, lost uuid.UUID, all Recovery) (Recovery, error) {
	for last := all; !bulk.IsOneBatch(ctx) && last.Reenqueued+last.Held+len(last.Quarantined) == bulk.BatchSize; {
		var err error
		if last, err = recoverBatch(ctx, db, scanner, lost); err != nil {
			return all, err
		}
		all.Reenqueued, all.Held = all.Reenqueued+last.Reenqueued, all.Held+last.Held
		all.Quarantined, all.LastChance = append(all.Quarantined, last.Quarantined...), append(all.LastChance, last.LastChance...)
	}
	return all, nil
}

func recoverBatch(ctx context.Context, db Connection, scanner *uuid.UUID, lost uuid.UUID) (Recovery, error) {
	return readRecovery(db.QueryRow(ctx, recoveryQueries.Get("recover"), scanner, lost, MaxAttempts, ClaimCeiling), lost)
}

func readRecovery(row pgx.Row, lost uuid.UUID) (r Recovery, err error) {
	err = row.Scan(&r.Outcome, &r.Cause, &r.Reenqueued, &r.Held, &r.Quarantined, &r.LastChance, &r.ProbesRemoved)
	if err != nil {
		return Recovery{}, fmt.Errorf("recover executor %s: %w", lost, err)
	}
	return r, nil
}

// TakenFrom lists at most limit workflows that this executor most recently took over from lost.
func (j *Journal) TakenFrom(ctx context.Context, lost uuid.UUID, limit int) (ids []string, err error) {
	if err := j.control.QueryRow(ctx, recoveryQueries.Get("taken_from"), j.executor, lost, limit).Scan(&ids); err != nil {
		return nil, fmt.Errorf("list workflows taken from %s: %w", lost, err)
	}
	return ids, nil
}

// ReturnSetAside puts workflows back into their queues, and returns their IDs. These are the next
// group of held workflows, once the previous group has finished its probation, and the parked
// workflows that this executor can run. The rules are in sql/recovery_set_aside.sql.
func (j *Journal) ReturnSetAside(ctx context.Context, t timing.Timing) (held, parked []string, err error) {
	err = j.control.QueryRow(ctx, recoveryQueries.Get("return_set_aside"), j.executor, MaxAttempts,
		t.Probation.Milliseconds(), t.StepExecute.Milliseconds()).Scan(&held, &parked)
	if err != nil {
		return nil, nil, fmt.Errorf("return work that was set aside: %w", err)
	}
	return held, parked, nil
}

// ProbeQueue returns the name of this executor's private queue, which is also the ID of its probe.
func (j *Journal) ProbeQueue() string { return "kesita-probe-" + j.executor.String() }

// RemoveProbe deletes this executor's private queue and the records of its probe.
func (j *Journal) RemoveProbe(ctx context.Context) error {
	var removed int
	if err := j.control.QueryRow(ctx, recoveryQueries.Get("remove_probe"), j.executor).Scan(&removed); err != nil {
		return fmt.Errorf("remove probe: %w", err)
	}
	return nil
}
