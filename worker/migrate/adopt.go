package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
)

// Adoption has the options of Adopt and Undo.
type Adoption struct {
	// Application is the application's dbos.Config.AppName. It is required.
	Application string
	// Schemas and Tables are not needed, because the fence covers every table. They are only recorded, for a
	// rollback to a release that fences an adopted database with triggers.
	Schemas, Tables []string
	// DryRun only reports what would be done.
	DryRun bool
	// KeepVersion leaves the version of unfinished workflows unchanged. By default, if the
	// application's latest version is the SDK's hash of the binary, its workflows are given to the
	// next binary that starts, because that binary has a different hash. Set KeepVersion if the
	// next binary also changes the code of those workflows.
	KeepVersion bool
	// AssumeStopped takes over the pending workflows even if some sessions look like those of a
	// running process. If such a process is in fact running, its workflows run twice, and the fence
	// does not stop it. It also says that the lost workers of earlier releases are not merely frozen, so
	// that their triggers can be removed at once.
	AssumeStopped bool
	// Installation is the environment that the database belongs to. Default: that of KESITA_INSTALLATION.
	Installation Installation
	// AdminURL leads to any database of the server, as a role that may create roles and databases. If it is set, Adopt first creates
	// the application's login and database where they are missing. It changes the password only of a login that it has created for
	// this installation. A dry run and Undo do not use it.
	AdminURL string
}

// AdoptionReport is what Adopt did, or would do.
type AdoptionReport struct {
	Application string `json:"application"`
	Database    string `json:"database"`
	Login       string `json:"login"`
	DryRun      bool   `json:"dry_run"`
	// Repeated reports whether the database was adopted before.
	Repeated bool `json:"repeated"`
	// CatalogBefore is the journal's catalog number, 0 if there was no journal, and CatalogAfter its number afterwards.
	CatalogBefore int `json:"catalog_before"`
	CatalogAfter  int `json:"catalog_after"`
	// Guarded and LeftOut are always empty, because the fence needs no trigger and leaves no table out.
	Guarded []string `json:"guarded"`
	LeftOut []string `json:"left_out"`
	// GuardedBefore counts the tables that had the triggers of an earlier release before this run.
	// StillGuarded lists those that keep them, and GuardsKept says why.
	GuardedBefore int      `json:"guarded_before"`
	StillGuarded  []string `json:"still_guarded"`
	GuardsKept    string   `json:"guards_kept"`
	// Granted lists the roles other than the owner that may run workflows. They get the right to be
	// workers.
	Granted []string `json:"granted"`
	// Unstoppable lists the logins that may run workflows, and whose sessions a peer with another
	// login could not end. A frozen worker of such a login can hold up its takeover for ever. The
	// remedy is to grant pg_signal_backend to the journal's owner.
	Unstoppable []string `json:"unstoppable"`
	// Work is the application's unfinished work before the adoption.
	Work []journal.VersionWork `json:"work"`
	// ClearedVersion is the version whose workflows are given to the next binary, or "" for none.
	ClearedVersion string `json:"cleared_version"`
	// OtherApplications share the journal. Their workflows are left alone.
	OtherApplications []string `json:"other_applications"`
	// Sessions are those of programs that use the SDK without Kesita.
	Sessions []journal.PlainSession `json:"sessions"`
}

// Pending counts the workflows that former executors had claimed.
func (r AdoptionReport) Pending() (workflows int64) {
	for _, w := range r.Work {
		workflows += w.Pending
	}
	return workflows
}

// Running returns the sessions that seem to belong to a process that still runs workflows on plain DBOS.
func (r AdoptionReport) Running() []journal.PlainSession {
	return slices.DeleteFunc(slices.Clone(r.Sessions), func(s journal.PlainSession) bool { return !s.Polls })
}

// Adopt prepares the database of a DBOS application for coordination.NewContext. url must have the
// application's own login, which must own the journal, or be a superuser. The
// database may be empty, and is created if it is missing. As with coordination.NewContext, the URL needs no sslmode.
//
// Adopt first checks everything, and then has the SDK upgrade an older journal. The rest happens in
// one transaction: it installs the coordination schema, and returns the pending workflows of the
// former executors to their queues. It revokes no right, deletes nothing, and does not touch the
// application's tables. It can be repeated, even while workers run, to upgrade the coordination schema.
//
// Releases before schema version 8 put a trigger on each table. The run that upgrades such a database
// keeps the triggers. A later run removes them, if no worker of those releases can still be alive.
//
// Stop all processes that run on plain DBOS first. Adopt refuses to take workflows from a process
// that it can see, but it cannot see every process.
//
// The error matches coordination.ErrConfiguration if Adopt refuses to proceed. It can also match
// lease.ErrOtherApplication, journal.ErrCatalog or journal.ErrSchemaNew, or be a database error.
func Adopt(ctx context.Context, url string, adoption Adoption) (AdoptionReport, error) {
	config, err := parseOwner(url)
	if err != nil {
		return AdoptionReport{}, err
	}
	if adoption.AdminURL != "" && !adoption.DryRun {
		if err := createAdoptedDatabase(ctx, config.ConnConfig, adoption); err != nil {
			return AdoptionReport{}, err
		}
	}
	return adopt(ctx, config, adoption, false)
}

func parseOwner(url string) (*pgxpool.Config, error) {
	config, err := dburl.ParseForCommand(url)
	if err != nil {
		return nil, fmt.Errorf("parse database url: %w", pgerr.WithoutURL(err))
	}
	return config, nil
}

// adopt is Adopt. With takeOver, it first takes the database from another application; see ForDevelopment.
func adopt(ctx context.Context, config *pgxpool.Config, adoption Adoption, takeOver bool) (AdoptionReport, error) {
	open := connectOrCreate
	if adoption.DryRun {
		open = connectLike
	}
	a, err := openAdopter(ctx, config, adoption, open)
	if adoption.DryRun && isMissingDatabase(err) {
		return AdoptionReport{}, &refusal{problem: err.Error(), hint: "check the URL; with --yes, the command creates a missing database", kind: err}
	}
	if err != nil {
		return AdoptionReport{}, err
	}
	defer a.close(ctx)
	if takeOver {
		if err := a.takeFromOther(ctx); err != nil {
			return AdoptionReport{}, err
		}
	}
	p, err := a.plan(ctx)
	if err != nil || adoption.DryRun {
		return p.report, err
	}
	if before := p.report.CatalogBefore; before < p.report.CatalogAfter {
		if err := yielding(ctx, func() error { return journal.CreateWith(ctx, a.owner, adoption.Application) }); err != nil {
			return AdoptionReport{}, err
		}
		if p, err = a.plan(ctx); err != nil { // an upgrade can take an hour
			return AdoptionReport{}, err
		}
		p.report.CatalogBefore = before
	}
	err = yielding(ctx, func() error {
		return pgx.BeginTxFunc(ctx, a.conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error { return a.install(ctx, tx, p) })
	})
	if err == nil && p.report.GuardsKept == "" {
		err = a.removeGuards(ctx, &p.report)
	}
	if err != nil {
		return AdoptionReport{}, err
	}
	return p.report, nil
}

// sdkConnections is how many connections the SDK may need to upgrade the journal.
const sdkConnections = 4

// adopter is one run of Adopt or Undo. Unless it is a dry run, it excludes other runs from the
// database until it is closed.
type adopter struct {
	Adoption
	conn *pgx.Conn
	// owner connects to the database as the owner of the journal.
	owner           *pgxpool.Config
	database, login string
	mayCreate       bool
}

func openAdopter(ctx context.Context, config *pgxpool.Config, adoption Adoption, open func(context.Context, *pgxpool.Config) (*pgx.Conn, error)) (*adopter, error) {
	if err := journal.CheckText("application", adoption.Application); err != nil || strings.TrimSpace(adoption.Application) == "" {
		return nil, refuse("the application's name is missing or is no valid text", "give the AppName of its dbos.Config")
	}
	var err error
	if adoption.Installation, err = adoption.Installation.resolve(); err != nil {
		return nil, err
	}
	conn, err := open(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect: %w", err)
	}
	a := &adopter{Adoption: adoption, conn: conn, owner: config.Copy()}
	a.owner.MaxConns, a.owner.MinConns, a.owner.MinIdleConns = max(config.MaxConns, sdkConnections), 0, 0
	if err := a.begin(ctx); err != nil {
		a.close(ctx)
		return nil, err
	}
	return a, nil
}

func (a *adopter) begin(ctx context.Context) error {
	for mine := a.DryRun; !mine; {
		if err := a.conn.QueryRow(ctx, adoptQueries.Get("try_turn")).Scan(&mine); err != nil {
			return fmt.Errorf("wait for other adoptions: %w", err)
		}
		if !mine && !pause(ctx, timing.MigrationPoll) {
			return fmt.Errorf("wait for other adoptions: %w", context.Cause(ctx))
		}
	}
	role, err := becomeOwner(ctx, a.conn)
	if wrong, is := errors.AsType[*refusal](err); is {
		wrong.hint = "use the login that owns them, or a superuser"
	}
	if err != nil {
		return err
	}
	if role != "" {
		a.owner.ConnConfig.RuntimeParams["role"] = role
	}
	if err := a.conn.QueryRow(ctx, adoptQueries.Get("place")).Scan(&a.database, &a.login, &a.mayCreate); err != nil {
		return fmt.Errorf("read the login's rights: %w", err)
	}
	return nil
}

func (a *adopter) close(ctx context.Context) { _ = a.conn.Close(context.WithoutCancel(ctx)) }

// earlier returns the record of an earlier adoption, or nil. It refuses a database that has
// separate logins or belongs to another application or installation.
func (a *adopter) earlier(ctx context.Context) (*lease.Adoption, error) {
	if err := journal.ThisBuild().Admits(ctx, a.conn, a.Application); err != nil {
		return nil, err
	}
	if _, err := a.Installation.check(ctx, a.conn); err != nil {
		return nil, err
	}
	found, err := readState(ctx, a.conn)
	if err != nil {
		return nil, err
	}
	recorded, err := lease.ReadAdoption(ctx, a.conn)
	if err == nil && recorded == nil && found.schema > 0 {
		return nil, refuse("this database was set up with separate logins, and was never adopted",
			"its workers need no adoption; kesita migrate keeps it up to date")
	}
	return recorded, err
}

// install makes all changes. It moves the workflows last, because a table cannot be altered while
// it has deferred triggers pending.
func (a *adopter) install(ctx context.Context, tx pgx.Tx, p adoptionPlan) error {
	if err := journal.ThisBuild().Install(ctx, tx, a.Application); err != nil {
		return err
	}
	if found, err := readState(ctx, tx); err != nil || len(found.workers) > 0 {
		return cmp.Or(err, refuse("this database has worker logins, so it cannot be adopted", "kesita migrate keeps it up to date"))
	}
	if _, err := tx.Exec(ctx, adoptQueries.Get("note"), p.record); err != nil {
		return fmt.Errorf("record the adoption: %w", err)
	}
	if err := a.Installation.record(ctx, tx); err != nil {
		return err
	}
	if err := perform(ctx, tx, adoptQueries.Get("grant"), p.report.Granted); err != nil {
		return fmt.Errorf("grant rights: %w", err)
	}
	if err := journal.GuardAdopted(ctx, tx); err != nil {
		return err
	}
	enqueued, err := journal.Inherit(ctx, tx, a.Application, p.report.ClearedVersion)
	if err != nil {
		return err
	}
	return a.refuseRunning(p.report, int64(enqueued)) // a running process may have claimed work since the plan
}

// refuseRunning refuses to take pending workflows from a process that still runs them.
func (a *adopter) refuseRunning(report AdoptionReport, pending int64) error {
	running := report.Running()
	if pending == 0 || len(running) == 0 || a.AssumeStopped {
		return nil
	}
	return refuse(
		fmt.Sprintf("a process on plain DBOS still seems to run (session %d, login %s), and its pending workflows would run twice", running[0].PID, running[0].Login),
		"stop all old processes, then run this again; if those sessions belong to clients that run no workflows, add --assume-stopped")
}

// refuseAdopted stops Run from migrating an adopted database, where it would revoke rights.
func refuseAdopted(ctx context.Context, db journal.Connection) error {
	recorded, err := lease.ReadAdoption(ctx, db)
	if err != nil || recorded == nil {
		return err
	}
	return refuse("this database was adopted with one login", "kesita adopt brings it up to date; to move to separate logins, run kesita adopt --undo first")
}

func refuse(problem, hint string) error {
	return &refusal{problem: problem + "; nothing was changed", hint: hint, kind: coordination.ErrConfiguration}
}
