package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// tries is how often a migration asks for a table that others hold: for longer than a forgotten transaction lives on the
// servers of modules/postgres.
const tries = 20

// step is one file of the service's migrations. The zero step stands for the shared coordination SQL.
type step struct {
	name       string
	version    int64
	statements []string
	// bare is true for a file marked NO TRANSACTION.
	bare bool
}

func (s step) execute(ctx context.Context, tx pgx.Tx) error {
	for _, statement := range s.statements {
		if _, err := tx.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// migration is one run that holds the lock.
type migration struct {
	conn   *pgx.Conn
	config Config
	found  state
	// steps are not committed yet.
	steps []step
	// together says that the new coordination SQL does not serve the release that is deployed. It is then committed only with the
	// last file, so that a failure leaves a database on which that release still runs.
	together bool
	// nothingNew says that the database already has all that this release brings, as in a rollback.
	nothingNew bool
	result     Result
}

func (m *migration) run(ctx context.Context) error {
	if m.found.schema > 0 {
		// First, and committed by itself: while the owner is listed, the fence refuses the migration's own writes.
		if _, err := m.conn.Exec(ctx, loginQueries.Get("unlist"), m.config.Logins.Worker, m.config.Logins.API, m.config.Logins.Reader); err != nil {
			return fmt.Errorf("correct the list of worker logins: %w", err)
		}
	}
	err := yielding(ctx, func() error { return journal.Create(ctx, m.config.OwnerURL, m.config.Service.Application) })
	for err == nil && len(m.steps) > 0 {
		if next := m.steps[0]; next.bare {
			if err := yielding(ctx, func() error { return runBare(ctx, m.conn, next) }); err != nil {
				return fmt.Errorf("apply migration %s: %w", next.name, err)
			}
		}
		err = yielding(ctx, func() error { return m.commitNext(ctx) })
	}
	if err != nil {
		return err
	}
	return m.guardPartitions(ctx)
}

// guardPartitions guards the partitions that did not fit into the batch of the last commit, and grants the rights on them. Each batch
// is a transaction, so that writers wait only briefly.
func (m *migration) guardPartitions(ctx context.Context) error {
	for batch := 0; ; batch++ {
		var added int
		switch err := m.conn.QueryRow(ctx, queries.Get("guard_partitions")).Scan(&added); {
		case err != nil:
			return fmt.Errorf("guard partitions: %w", err)
		case added == 0 && batch == 0:
			return nil
		case added == 0:
			return yielding(ctx, func() error {
				return pgx.BeginFunc(ctx, m.conn, func(tx pgx.Tx) error { return m.finish(ctx, tx) })
			})
		}
	}
}

// yielding runs a part of the migration, and again when it could not have a lock. A statement that waits for a table which a long
// report or a backup reads makes every worker wait behind it. So it waits only briefly, and workers get their turn in between.
func yielding(ctx context.Context, part func() error) error {
	for try := 1; ; try++ {
		err := part()
		if pgerr.Of(err) != pgerr.Transient || try == tries || !pause(ctx, timing.MigrationLock) {
			return err
		}
	}
}

// commitNext applies steps in one transaction, up to the first after which programs can rely on the database. That is usually one
// step. A file that forgot a guard is committed together with the later file that adds it, or not at all.
func (m *migration) commitNext(ctx context.Context) error {
	var applied []string
	rest := m.steps
	err := pgx.BeginFunc(ctx, m.conn, func(tx pgx.Tx) error {
		for {
			next := rest[0]
			rest = rest[1:]
			isNew, err := m.apply(ctx, tx, next)
			if err != nil {
				return err
			}
			if isNew {
				applied = append(applied, next.name)
			}
			if ready, err := m.prepareCommit(ctx, tx, rest); ready || err != nil {
				return err
			}
		}
	})
	if err != nil {
		return err
	}
	m.result.Applied = append(m.result.Applied, applied...)
	m.result.Version = max(m.result.Version, m.steps[len(m.steps)-len(rest)-1].version)
	m.steps, m.together = rest, false
	return nil
}

// apply reports whether the step was a file that the database did not have.
func (m *migration) apply(ctx context.Context, tx pgx.Tx, s step) (bool, error) {
	if s.version == 0 {
		return false, m.applyShared(ctx, tx)
	}
	var isNew bool
	_, err := tx.Exec(ctx, queries.Get("lock_versions"))
	if err == nil {
		err = tx.QueryRow(ctx, queries.Get("note_version"), s.version).Scan(&isNew)
	}
	switch {
	case err != nil || !isNew || s.bare:
	case s.version == firstFile && m.found.schema > 0:
		isNew, err = m.applyUnlessPresent(ctx, tx, s)
	default:
		err = s.execute(ctx, tx)
	}
	if err != nil {
		return false, fmt.Errorf("apply migration %s: %w", s.name, err)
	}
	return isNew, nil
}

func (m *migration) applyShared(ctx context.Context, tx pgx.Tx) error {
	if err := journal.ThisBuild().Install(ctx, tx, m.config.Service.Application); err != nil {
		return err
	}
	if err := refuseAdopted(ctx, tx); err != nil { // an adoption may have committed since the first check
		return err
	}
	if err := m.config.Installation.record(ctx, tx); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, queries.Get("create_versions")); err != nil {
		return fmt.Errorf("prepare the list of applied migrations: %w", err)
	}
	if err := restrictPublic(ctx, tx, append(m.config.Logins.names(), m.found.workers...)); err != nil {
		return fmt.Errorf("restrict the rights of PUBLIC: %w", err)
	}
	return journal.ListWorker(ctx, tx, m.config.Logins.Worker)
}

// prepareCommit grants the rights and checks the fence. It reports false when that has to wait for the next step.
func (m *migration) prepareCommit(ctx context.Context, tx pgx.Tx, rest []step) (ready bool, err error) {
	if len(rest) == 0 {
		return true, m.finishLast(ctx, tx)
	}
	if m.together && !rest[0].bare {
		return false, nil
	}
	err = pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error { return m.finish(ctx, savepoint) })
	switch {
	case !pgerr.RolledBack(err) || pgerr.Heals(err):
		return true, err
	case !rest[0].bare:
		return false, nil
	}
	// The next file cannot join this transaction. What is there can be committed if no worker reaches it without new rights.
	if _, err := tx.Exec(ctx, queries.Get("verify")); err != nil {
		return false, fmt.Errorf("check the fence before %s: %w", rest[0].name, err)
	}
	return true, nil
}

func (m *migration) finishLast(ctx context.Context, tx pgx.Tx) error {
	var misplaced bool
	if err := tx.QueryRow(ctx, queries.Get("schema_missing"), m.config.Service.Schema, journal.Schema).Scan(&misplaced); err != nil {
		return fmt.Errorf("finish migration: %w", err)
	}
	if misplaced {
		return &refusal{
			problem: fmt.Sprintf("the service has tables, but its schema %q does not exist", m.config.Service.Schema),
			hint:    "the service's Schema must be the one that its migrations create", kind: journal.ErrSchemaOld,
		}
	}
	if m.config.RevokeLegacyRights {
		if _, err := tx.Exec(ctx, queries.Get("end_legacy_rights")); err != nil {
			return fmt.Errorf("revoke legacy rights: %w", err)
		}
	} else if m.nothingNew && slices.Contains(m.found.workers, m.config.Logins.Worker) {
		return m.finishAgain(ctx, tx)
	}
	return m.finish(ctx, tx)
}

// finishAgain is finish for a release that has been migrated before. A later release's file without a transaction may have failed
// and left a table without a guard. That must not stop a rollback, so the rights then stay as they are, if the fence holds with them.
func (m *migration) finishAgain(ctx context.Context, tx pgx.Tx) error {
	finishErr := pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error { return m.finish(ctx, savepoint) })
	if pgerr.Of(finishErr) != pgerr.GuardsIncomplete {
		return finishErr
	}
	var halfApplied bool
	if err := tx.QueryRow(ctx, queries.Get("half_applied")).Scan(&halfApplied); err != nil || !halfApplied {
		return errors.Join(finishErr, err)
	}
	if _, err := tx.Exec(ctx, queries.Get("verify")); err != nil {
		return fmt.Errorf("check the fence: %w", err)
	}
	return nil
}

func (m *migration) finish(ctx context.Context, tx pgx.Tx) error {
	logins := m.config.Logins
	_, err := tx.Exec(ctx, queries.Get("bound_waits"))
	if err == nil {
		_, err = tx.Exec(ctx, queries.Get("finish"), m.config.Service.Schema, logins.Worker, logins.API, logins.Reader)
	}
	if err != nil {
		return fmt.Errorf("finish migration: %w", err)
	}
	return nil
}
