package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// firstSessionFence is the first schema version whose workers need no triggers in an adopted database.
const firstSessionFence = 8

// planGuards finds the triggers of an earlier release, and decides whether they have to stay.
func (a *adopter) planGuards(ctx context.Context, p *adoptionPlan) error {
	r := &p.report
	r.Guarded, r.LeftOut, r.StillGuarded = []string{}, []string{}, []string{}
	if !r.Repeated {
		return nil
	}
	var guarded []string
	found, err := readState(ctx, a.conn)
	if err == nil {
		err = a.conn.QueryRow(ctx, adoptQueries.Get("with_guards")).Scan(&guarded)
	}
	if err != nil {
		return fmt.Errorf("look for the triggers of an earlier release: %w", err)
	}
	switch r.GuardedBefore = len(guarded); {
	case len(guarded) == 0:
	case found.schema < firstSessionFence:
		r.GuardsKept = "this run upgrades the database, and workers of the earlier release may still start; repeat it after the deploy"
	default:
		r.GuardsKept, err = a.needForGuards(ctx, a.conn)
	}
	if r.GuardsKept != "" {
		r.StillGuarded = guarded
	}
	return err
}

// needForGuards says why a worker of an earlier release may still write, or returns "".
//
// The server cannot refuse such a worker's connections. One that was frozen and taken over would therefore finish its
// step unfenced when it wakes up, and nothing in the database tells it from one that was killed.
func (a *adopter) needForGuards(ctx context.Context, db journal.Connection) (reason string, err error) {
	var alive, lost int
	if err := db.QueryRow(ctx, adoptQueries.Get("earlier_workers"), timing.LongestFreeze.Milliseconds()).Scan(&alive, &lost); err != nil {
		return "", fmt.Errorf("look for workers of earlier releases: %w", err)
	}
	switch {
	case alive > 0:
		return fmt.Sprintf("workers of earlier releases are still running (%d); repeat this when they have stopped", alive), nil
	case lost > 0 && !a.AssumeStopped:
		return fmt.Sprintf("workers of earlier releases were lost in the last %.0f hours (%d), and may only be frozen; "+
			"repeat this later, or with --assume-stopped if their processes are gone", timing.LongestFreeze.Hours(), lost), nil
	}
	return "", nil
}

var errGuardsNeeded = errors.New("the triggers are still needed")

// removeGuards first closes the database to workers of earlier releases, and then drops their triggers. Each table has
// a transaction of its own, and one that is in use for long is left to a later run. A trigger that stays does no harm.
func (a *adopter) removeGuards(ctx context.Context, r *AdoptionReport) error {
	if r.GuardedBefore == 0 {
		return nil
	}
	err := pgx.BeginTxFunc(ctx, a.conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) (err error) {
		if _, err := tx.Exec(ctx, adoptQueries.Get("refuse_earlier_workers")); err != nil {
			return err
		}
		if r.GuardsKept, err = a.needForGuards(ctx, tx); r.GuardsKept != "" { // one has started since the plan
			return errGuardsNeeded
		}
		return err
	})
	if err == nil {
		err = a.dropGuards(ctx)
	}
	if err == nil || errors.Is(err, errGuardsNeeded) {
		err = a.conn.QueryRow(ctx, adoptQueries.Get("with_guards")).Scan(&r.StillGuarded)
	}
	if err != nil {
		return fmt.Errorf("remove the triggers of an earlier release: %w", err)
	}
	if len(r.StillGuarded) > 0 && r.GuardsKept == "" {
		r.GuardsKept = "they are in use by a long transaction, or belong to another login; repeat this later, or as their owner"
	}
	return nil
}

func (a *adopter) dropGuards(ctx context.Context) error {
	const rounds = 3
	for range rounds {
		var tables []string
		if err := a.conn.QueryRow(ctx, adoptQueries.Get("with_guards")).Scan(&tables); err != nil {
			return err
		}
		for _, table := range tables {
			err := perform(ctx, a.conn, adoptQueries.Get("drop_guards"), table, timing.GuardRemoval.Milliseconds())
			// The table is in use, was dropped just now, or is in a schema that the login may not use.
			if class := pgerr.Of(err); err != nil && class != pgerr.Transient && class != pgerr.SchemaMissing && class != pgerr.Permission {
				return err
			}
		}
	}
	return nil
}
