package journal

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/internal/reviewed"
)

const adoptionQueries queryFile = "sql/install_adoption_queries.sql"

var buildHash = regexp.MustCompile(`^[0-9a-f]{64}$`)

// IsBuildHash reports whether an application version looks like the SDK's default: a hash of the
// binary, which changes with every build.
func IsBuildHash(version string) bool { return buildHash.MatchString(version) }

// Existing describes the journal of an application that already uses DBOS.
type Existing struct {
	// Catalog is the journal's catalog number, or 0 if the database has no journal.
	Catalog int
	// OtherSchemas are the schemas, other than Schema, that contain a journal.
	OtherSchemas []string
	// Applications are the application names that occur in the journal.
	Applications []string
	// Latest is the application's latest version, or "" if it has none.
	Latest string
	// Work is the application's unfinished work, including workflows that have no application name.
	Work []VersionWork
	// Writers are the roles, other than the owner, that may run workflows.
	Writers []string
}

// VersionWork counts the unfinished workflows of one application version.
type VersionWork struct {
	Version   string `json:"version"`
	Workflows int64  `json:"workflows"`
	// Pending counts the workflows claimed by a process that is not a registered executor. Unnamed
	// counts those that have no application name.
	Pending int64 `json:"pending"`
	Unnamed int64 `json:"unnamed"`
}

// ReadExisting reads a journal that any release of the SDK created, and changes nothing. executors
// are the IDs in the registry. It returns ErrCatalog if the catalog of the linked SDK was not reviewed.
func ReadExisting(ctx context.Context, db Connection, application string, executors []string) (e Existing, err error) {
	var hasWorkflows, hasVersions bool
	if e.Catalog, err = installed(ctx, db); err == nil {
		err = db.QueryRow(ctx, adoptionQueries.Get("layout")).Scan(&hasWorkflows, &hasVersions, &e.OtherSchemas)
	}
	if err == nil && hasVersions {
		err = db.QueryRow(ctx, adoptionQueries.Get("registered_versions"), application).Scan(&e.Applications, &e.Latest)
	}
	if err == nil && hasWorkflows {
		err = e.readWorkflows(ctx, db, application, executors)
	}
	if err != nil {
		return Existing{}, fmt.Errorf("read the existing journal: %w", err)
	}
	if reviewed.OnlyReads(ctx) {
		return e, nil
	}
	return e, supported(Catalog())
}

func (e *Existing) readWorkflows(ctx context.Context, db Connection, application string, executors []string) (err error) {
	var names []string
	if err := db.QueryRow(ctx, adoptionQueries.Get("applications")).Scan(&names); err != nil {
		return err
	}
	e.Applications = slices.Compact(slices.Sorted(slices.Values(append(names, e.Applications...))))
	if e.Latest == "" {
		if err := db.QueryRow(ctx, adoptionQueries.Get("last_used_version"), application).Scan(&e.Latest); err != nil {
			return err
		}
	}
	if err := db.QueryRow(ctx, adoptionQueries.Get("writers")).Scan(&e.Writers); err != nil {
		return err
	}
	e.Work, err = rows[VersionWork](ctx, db, adoptionQueries.Get("unfinished"), application, append([]string{}, executors...))
	return err
}

// PlainSession is a session of a program that uses the SDK without Kesita.
type PlainSession struct {
	PID     int32  `json:"pid"`
	Login   string `json:"login"`
	Program string `json:"program"`
	Host    string `json:"host"`
	// Polls reports whether the session seems to belong to a process that runs workflows, rather
	// than to a client.
	Polls bool `json:"polls"`
}

// PlainSessions returns the sessions that can be recognised as the SDK's. A session that was used
// within the duration recent counts as polling. A process may be missed if it configured its own
// pool, or has no connection at this moment.
func PlainSessions(ctx context.Context, db Connection, application string, recent time.Duration) ([]PlainSession, error) {
	list, err := rows[PlainSession](ctx, db, adoptionQueries.Get("plain_sessions"), application, recent.Milliseconds())
	if err != nil {
		return nil, fmt.Errorf("look for processes on plain DBOS: %w", err)
	}
	return list, nil
}

// GuardAdopted creates the table in which the SDK records the application's transactions, and puts
// the triggers that the database needs on the journal.
func GuardAdopted(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, adoptionQueries.Get("guard")); err != nil {
		return fmt.Errorf("guard the journal: %w", err)
	}
	return nil
}

// Unguarded returns the tables of an adopted journal that a worker can write to after it has lost its lease.
//
// Deprecated: It returns none, because the fence of an adopted database covers every table.
func Unguarded(context.Context, Connection) (tables []string, err error) { return nil, nil }

// Inherit puts the pending workflows of plain DBOS processes back into their queues, and returns
// how many there were. They keep their checkpoints, and their attempts are reset. Those processes
// are not fenced, so they must have exited before the call.
//
// Unfinished work that has no application name is given this one. If clearVersion is not empty,
// work of that version goes to whichever version launches next.
func Inherit(ctx context.Context, tx pgx.Tx, application, clearVersion string) (enqueued int, err error) {
	var pending []string
	if _, err = tx.Exec(ctx, adoptionQueries.Get("name_work"), application); err == nil {
		err = tx.QueryRow(ctx, adoptionQueries.Get("lock_foreign"), application).Scan(&pending)
	}
	if err == nil {
		_, err = tx.Exec(ctx, adoptionQueries.Get("reset_attempts"), application, pending)
	}
	if err == nil {
		err = enqueue(ctx, tx, pending, application, clearVersion)
	}
	if err != nil {
		return 0, fmt.Errorf("take over the pending workflows: %w", err)
	}
	return len(pending), nil
}

func enqueue(ctx context.Context, tx pgx.Tx, workflowIDs []string, application, clearVersion string) error {
	_, err := tx.Exec(ctx, adoptionQueries.Get("enqueue"), workflowIDs)
	if err == nil && clearVersion != "" {
		_, err = tx.Exec(ctx, adoptionQueries.Get("clear_version"), application, clearVersion)
	}
	return err
}

// Remains is the work that plain DBOS would not continue by itself after an adoption is undone. All
// lists except PausedQueues hold workflow IDs.
type Remains struct {
	// Claimed are pending under an executor. SetAside are held or parked. HandBack enqueues both.
	Claimed  []string `json:"claimed"`
	SetAside []string `json:"set_aside"`
	// Quarantined have the status that the SDK gives a workflow with too many attempts. They keep
	// it.
	Quarantined []string `json:"quarantined"`
	// NeedKesita are unfinished workflows of package workflow, which plain DBOS cannot run.
	NeedKesita []string `json:"need_kesita"`
	// PausedQueues will resume when the triggers are removed.
	PausedQueues []string `json:"paused_queues"`
}

// ReadRemains reads the work that HandBack has to deal with. If lock is true, no other session can
// change a workflow until tx ends.
func ReadRemains(ctx context.Context, tx pgx.Tx, lock bool) (r Remains, err error) {
	if lock {
		_, err = tx.Exec(ctx, adoptionQueries.Get("lock_journal"))
	}
	if err == nil {
		err = tx.QueryRow(ctx, adoptionQueries.Get("remains")).Scan(&r.Claimed, &r.SetAside, &r.Quarantined, &r.NeedKesita, &r.PausedQueues)
	}
	if err != nil {
		return Remains{}, fmt.Errorf("read the unfinished work: %w", err)
	}
	return r, nil
}

// HandBack prepares the journal so that plain DBOS continues the work, and removes the probes. No
// executor may hold a lease, and r must come from ReadRemains with lock set.
//
// If clearVersion is not empty, work of that version goes to whichever version launches next. That
// may be formerVersion, which was the latest version before the adoption.
func (r Remains) HandBack(ctx context.Context, tx pgx.Tx, application, clearVersion, formerVersion string) error {
	_, err := tx.Exec(ctx, adoptionQueries.Get("hand_back"))
	if err == nil {
		err = enqueue(ctx, tx, slices.Concat(r.Claimed, r.SetAside), application, clearVersion)
	}
	if err == nil && clearVersion != "" {
		_, err = tx.Exec(ctx, adoptionQueries.Get("forget_builds"), formerVersion)
	}
	if err != nil {
		return fmt.Errorf("hand the work back: %w", err)
	}
	return nil
}
