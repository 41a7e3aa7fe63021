package migrate

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/reviewed"
)

// UndoReport is what Undo did, or would do.
type UndoReport struct {
	Application string `json:"application"`
	Database    string `json:"database"`
	DryRun      bool   `json:"dry_run"`
	// Adopted is false when there was nothing to undo.
	Adopted bool `json:"adopted"`
	// Unguarded are the application's tables that lose the triggers of an earlier release.
	Unguarded []string `json:"unguarded"`
	// Connected lists the executors that still have a session. It can be non-empty only in a dry
	// run.
	Connected []string `json:"connected"`
	// ClearedVersion is the version whose workflows go to the next binary, or "".
	ClearedVersion string `json:"cleared_version"`
	journal.Remains
}

// Undo reverses Adopt in one transaction, so that the application can run on plain DBOS again. It
// returns claimed, held and parked workflows to their queues, and removes the probes, the triggers
// and the coordination schema. Quarantined workflows stay stopped, and dbos.ResumeWorkflow can
// continue them. The journal is not downgraded. Undo uses only the fields Application, DryRun,
// KeepVersion and Installation of adoption. It does nothing in a database that is not adopted.
//
// Stop the workers first. Undo waits for the leases of killed workers to expire, which takes up to
// 75 s.
//
// The error matches coordination.ErrConfiguration if a worker is connected, a workflow of package
// workflow is unfinished, another object depends on the coordination schema, or the database has
// separate logins. It can also match lease.ErrOtherApplication, or be a database error.
func Undo(ctx context.Context, url string, adoption Adoption) (UndoReport, error) {
	config, err := parseOwner(url)
	if err != nil {
		return UndoReport{}, err
	}
	a, err := openAdopter(ctx, config, adoption, connectLike)
	if err != nil {
		return UndoReport{}, err
	}
	defer a.close(ctx)
	report := UndoReport{Application: a.Application, Database: a.database, DryRun: a.DryRun}
	earlier, err := a.earlier(ctx)
	if err != nil || earlier == nil {
		return report, err
	}
	report.Adopted = true
	if !a.DryRun {
		if err := a.awaitWorkers(ctx); err != nil {
			return UndoReport{}, err
		}
	}
	err = yielding(ctx, func() error {
		return pgx.BeginTxFunc(ctx, a.conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			if err := a.planUndo(ctx, tx, &report); err != nil || a.DryRun {
				return err
			}
			return a.remove(ctx, tx, report, earlier.Version)
		})
	})
	if err != nil {
		return UndoReport{}, err
	}
	return report, nil
}

// workers describes the executors that may still be alive.
type workers struct {
	connected []string
	leaseLeft time.Duration
}

func readWorkers(ctx context.Context, db journal.Connection) (w workers, err error) {
	if err := db.QueryRow(ctx, adoptQueries.Get("workers")).Scan(&w.connected, &w.leaseLeft); err != nil {
		return workers{}, fmt.Errorf("look for workers: %w", err)
	}
	return w, nil
}

// refusal returns an error if a worker may still write. Once the fence is removed, nothing would
// stop a worker that is only frozen.
func (w workers) refusal() error {
	switch {
	case len(w.connected) > 0:
		return refuse("workers are still connected: "+strings.Join(w.connected, ", "),
			"stop every process that uses Kesita, frozen ones too, then run this again; kesita executors shows where they run")
	case w.leaseLeft > 0:
		return refuse(fmt.Sprintf("a worker's lease is valid for another %s", w.leaseLeft.Round(time.Second)),
			"stop every process that uses Kesita; kesita executors revoke --force ends the lease of one that is gone")
	}
	return nil
}

// awaitWorkers waits for the sessions of a process that has just ended to disappear, and for the
// lease of a killed process to expire.
func (a *adopter) awaitWorkers(ctx context.Context) error {
	for began := time.Now(); ; {
		w, err := readWorkers(ctx, a.conn)
		if err != nil {
			return err
		}
		waited := time.Since(began)
		hopeless := len(w.connected) > 0 && waited > timing.AdoptionWatch || waited+w.leaseLeft > timing.Production().Lease+timing.AdoptionWatch
		if err := w.refusal(); err == nil || hopeless {
			return err
		}
		if !pause(ctx, timing.MigrationPoll) {
			return fmt.Errorf("wait for the workers' leases: %w", context.Cause(ctx))
		}
	}
}

// planUndo fills in the report. Unless this is a dry run, it first locks the registry and then the
// workflows, in the same order as a takeover.
func (a *adopter) planUndo(ctx context.Context, tx pgx.Tx, report *UndoReport) error {
	if !a.DryRun {
		if _, err := tx.Exec(ctx, adoptQueries.Get("lock_registry")); err != nil {
			return fmt.Errorf("lock the registry: %w", err)
		}
	}
	w, err := readWorkers(ctx, tx)
	if err == nil && !a.DryRun {
		err = w.refusal()
	}
	if err != nil {
		return err
	}
	report.Connected = w.connected
	if report.Remains, err = journal.ReadRemains(ctx, tx, !a.DryRun); err != nil {
		return err
	}
	if ids := report.NeedKesita; len(ids) > 0 {
		return refuse(fmt.Sprintf("unfinished workflows that use Kesita's own API, which plain DBOS cannot run: %d, such as %q", len(ids), ids[0]),
			"let them finish, or end them with kesita workflows cancel")
	}
	var dependents []string
	if err = tx.QueryRow(ctx, adoptQueries.Get("dependents")).Scan(&dependents); err == nil {
		err = tx.QueryRow(ctx, adoptQueries.Get("guarded"), journal.Schema).Scan(&report.Unguarded)
	}
	if err != nil {
		return fmt.Errorf("read what uses the coordination schema: %w", err)
	}
	if len(dependents) > 0 {
		return refuse("other objects depend on the schema workflow_coordination: "+strings.Join(dependents, ", "), "drop or change them first")
	}
	found, err := journal.ReadExisting(reviewed.ForReading(ctx), tx, a.Application, nil) // no catalog prevents the undo
	if !a.KeepVersion && journal.IsBuildHash(found.Latest) {
		report.ClearedVersion = found.Latest
	}
	return err
}

func (a *adopter) remove(ctx context.Context, tx pgx.Tx, report UndoReport, formerVersion string) error {
	if err := report.HandBack(ctx, tx, a.Application, report.ClearedVersion, formerVersion); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, loginQueries.Get("act_as"), "none")
	if err == nil {
		err = perform(ctx, tx, adoptQueries.Get("drop_triggers"))
	}
	if err == nil {
		_, err = tx.Exec(ctx, adoptQueries.Get("drop_schema"))
	}
	if err != nil {
		return fmt.Errorf("remove the coordination schema: %w", err)
	}
	return nil
}
