package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

var (
	// ErrUnknown means that the executor is not in the registry and owns no pending workflow.
	ErrUnknown = errors.New("executor is unknown")
	// ErrLive means that the executor is alive and force was not set.
	ErrLive = errors.New("executor is alive")
	// ErrUnregistered means that the executor owns pending workflows but is not in the registry,
	// and force was not set.
	ErrUnregistered = errors.New("executor is not registered, but pending workflows name it")
	// ErrBusy means that the executor's lease row stayed locked even after its sessions were
	// terminated. In an adopted database, it means that a session has not ended yet, or that a prepared
	// transaction may be the executor's.
	ErrBusy = errors.New("executor's lease row is locked")
)

// Revocation is the result of Revoke.
type Revocation struct {
	ExecutorID uuid.UUID `json:"executor_id"`
	// Before is the lease as Revoke found it, or nil if the executor was not in the registry.
	Before *journal.LeaseRow `json:"-"`
	// Cause is the state of the lease when the work was moved: expired, revoked or released.
	Cause string `json:"cause"`
	// Buried is true if the executor was not in the registry, and has been given a revoked lease.
	Buried bool `json:"buried"`
	// Reenqueued, Held and Quarantined say what happened to its workflows.
	Reenqueued  int      `json:"reenqueued"`
	Held        int      `json:"held"`
	Quarantined []string `json:"quarantined"`
	// LastChance are the IDs of the workflows that have one attempt left.
	LastChance []string `json:"last_chance"`
	// SessionsEnded counts the sessions that were terminated because they blocked the takeover.
	SessionsEnded int `json:"sessions_ended"`
}

// Revoke ends an executor's lease and takes over its work. pool must have the owner's login; see
// journal.CheckOwner.
//
// A live executor needs force. It can no longer write, and its process exits by itself. If the executor
// has an open transaction, Revoke waits for Timing.Transaction and then terminates its sessions. In an
// adopted database, it terminates them at once.
//
// After ErrUnknown, ErrLive and ErrUnregistered, nothing has changed. After ErrBusy, the lease has
// expired but has not been revoked yet.
func Revoke(ctx context.Context, pool *pgxpool.Pool, executor uuid.UUID, force bool) (Revocation, error) {
	r := Revocation{ExecutorID: executor, Quarantined: []string{}, LastChance: []string{}}
	var named int64
	err := journal.Look(ctx, pool, func(tx pgx.Tx) (err error) {
		if r.Before, err = journal.ReadLease(ctx, tx, executor); err == nil && r.Before == nil {
			named, err = journal.CountPending(ctx, tx, executor)
		}
		return err
	})
	if err != nil {
		return r, err
	}
	operator := journal.NewOperator(pool)
	state, err := operator.Expire(ctx, executor, force)
	switch {
	case err != nil:
		return r, err
	case state == "live":
		return r, ErrLive
	case state == "unknown" && named == 0:
		return r, ErrUnknown
	case state == "unknown" && !force:
		return r, fmt.Errorf("%w: %d", ErrUnregistered, named)
	case state == "unknown":
		if _, err := operator.Bury(ctx, executor); err != nil {
			return r, err
		}
		r.Buried = true
	}
	err = takeOver(ctx, pool, &r)
	return r, err
}

// takeOver takes over the executor. It retries, because the lease row may stay locked for as long
// as an admitted transaction lasts.
func takeOver(ctx context.Context, pool *pgxpool.Pool, r *Revocation) error {
	t := timing.Production()
	if r.Before != nil {
		t = r.Before.Timing()
	}
	again := time.NewTicker(t.QueuePoll)
	defer again.Stop()
	began, ended := time.Now(), false
	for {
		done, err := journal.NewOperator(pool).Recover(ctx, r.ExecutorID)
		switch {
		case err != nil && pgerr.Of(err) != pgerr.Transient:
			return err
		case err == nil && done.Recovered():
			r.Cause, r.Reenqueued, r.Held = done.Cause, done.Reenqueued, done.Held
			r.Quarantined, r.LastChance = append(r.Quarantined, done.Quarantined...), append(r.LastChance, done.LastChance...)
			return nil
		}
		if time.Since(began) > t.Transaction || done.Outcome == "connected" && !ended {
			if ended {
				return ErrBusy
			}
			if r.SessionsEnded, err = lease.EndSessions(ctx, pool, r.ExecutorID); err != nil {
				return err
			}
			began, ended = time.Now(), true
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-again.C:
		}
	}
}
