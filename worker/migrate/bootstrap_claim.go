package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/installation"
)

// This file keeps a Bootstrap away from the logins and the database of another installation. An administrator can replace any
// password, so the server itself refuses nothing.

// loginClaim is what the server knows about a login.
type loginClaim struct {
	Name string
	// Installation is "" for a login that no named Bootstrap has set.
	Installation string
	// Owns and Serves are about the Bootstrap's database. Elsewhere is another database that the login serves, or "".
	Owns, Serves bool
	Elsewhere    string
}

func readClaims(ctx context.Context, db journal.Connection, names []string, database string) ([]loginClaim, error) {
	rows, _ := db.Query(ctx, installationQueries.Get("logins"), names, database) // CollectRows returns its error
	claims, err := pgx.CollectRows(rows, pgx.RowToStructByPos[loginClaim])
	if err != nil {
		return nil, fmt.Errorf("read the installations of the logins: %w", err)
	}
	return claims, nil
}

func (b Bootstrap) allLogins() []string {
	if b.ownerOnly {
		return []string{b.Owner.Name}
	}
	return append(b.logins().names(), b.Owner.Name)
}

// checkClaims refuses logins of another installation, and a database that such a login owns.
func (b Bootstrap) checkClaims(ctx context.Context, db journal.Connection) error {
	claims, err := readClaims(ctx, db, b.allLogins(), b.Database)
	if err != nil {
		return err
	}
	if b.Installation.Name == "" {
		return b.checkUnnamed(ctx, claims)
	}
	for _, c := range claims {
		isSet := slices.Contains(b.allLogins(), c.Name)
		switch {
		case c.Installation == b.Installation.Name:
		case c.Installation != "" && c.Installation != b.Installation.Previous:
			return b.refuseClaim(c)
		case isSet && c.Elsewhere != "" && c.Installation != "":
			return refuse(fmt.Sprintf("the login %q cannot be handed over, because it also serves the database %q of the installation %q", c.Name, c.Elsewhere, c.Installation),
				"give this installation logins with other names (docs/migrations.md)")
		case isSet && c.Elsewhere != "" && !c.Serves:
			return refuse(fmt.Sprintf("the login %q serves the database %q, which may be that of another installation", c.Name, c.Elsewhere),
				"give this installation logins with other names; if both databases are its own, migrate that one first")
		}
	}
	return nil
}

// checkUnnamed admits a Bootstrap without a name to the logins of one installation, if it has the present password of that
// installation's owner. A command that is run by hand has it, and a copy of the configuration with other secrets does not.
func (b Bootstrap) checkUnnamed(ctx context.Context, claims []loginClaim) error {
	claims = slices.DeleteFunc(claims, func(c loginClaim) bool { return c.Installation == "" })
	if len(claims) == 0 {
		return nil
	}
	owner := slices.IndexFunc(claims, func(c loginClaim) bool { return c.Name == b.Owner.Name })
	if other := slices.IndexFunc(claims, func(c loginClaim) bool { return owner < 0 || c.Installation != claims[owner].Installation }); other >= 0 {
		return b.refuseClaim(claims[other])
	}
	return b.requirePassword(ctx, b.refuseClaim(claims[owner]))
}

func (b Bootstrap) refuseClaim(c loginClaim) error {
	object := fmt.Sprintf("the login %q", c.Name)
	if c.Owns {
		object = fmt.Sprintf("the database %q", b.Database)
	}
	return &installation.OtherError{Object: object, Owner: c.Installation, Own: b.Installation.Name}
}

// checkInside refuses the database because of what it records. db acts as its owner. wasOwner says that b.Owner owned it before.
func (b Bootstrap) checkInside(ctx context.Context, db journal.Connection, wasOwner bool) error {
	recorded, err := installation.Read(ctx, db)
	switch {
	case err != nil, !recorded.Installed, b.Installation.Name == "" && recorded.Name == "":
		return err
	case b.Installation.Name == "" && !wasOwner:
		return recorded.Refuse("")
	case b.Installation.Name == "":
		return b.requirePassword(ctx, recorded.Refuse(""))
	case recorded.Name != "":
		_, err := b.Installation.check(ctx, db)
		return err
	}
	// The database predates the names. If it is in use, only the owner's password can show that it is this installation's.
	if w, err := readWorkers(ctx, db); err != nil || w.leaseLeft == 0 {
		return err
	}
	if !wasOwner {
		return b.refuseUnproven()
	}
	return b.requirePassword(ctx, b.refuseUnproven())
}

// checkAsOwner is checkInside for an administrator who is kept out of the database.
func (b Bootstrap) checkAsOwner(ctx context.Context, admin journal.Connection) error {
	if b.Installation.Name == "" {
		return nil
	}
	conn, err := b.signIn(ctx)
	if err == nil {
		defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
		return b.checkInside(ctx, conn, true)
	}
	if pgerr.Of(err) != pgerr.Authentication {
		return err
	}
	// The password is being changed. checkClaims decides, if the owner has an installation.
	if marked, err := ownerIsMarked(ctx, admin, b.Database); err != nil || marked {
		return err
	}
	return b.refuseUnproven()
}

func ownerIsMarked(ctx context.Context, db journal.Connection, database string) (bool, error) {
	claims, err := readClaims(ctx, db, nil, database)
	return len(claims) > 0 && claims[0].Installation != "", err
}

func (b Bootstrap) refuseUnproven() error {
	return refuse(
		fmt.Sprintf("the database %q may be in use by another installation: it records none yet, and %s with this password is not its owner", b.Database, b.Owner.Name),
		"give each installation a database and logins of its own. If the database is this installation's, "+
			"migrate it once with its present owner and password, and change them afterwards")
}

// signIn connects to the database as b.Owner. The server checks the password against what is committed.
func (b Bootstrap) signIn(ctx context.Context) (*pgx.Conn, error) { return b.signInAs(ctx, b.Owner) }

func (b Bootstrap) signInAs(ctx context.Context, login Login) (*pgx.Conn, error) {
	connection := b.admin.Copy()
	connection.User, connection.Password, connection.Database = login.Name, login.Password, b.Database
	conn, err := connect(ctx, connection)
	if err != nil {
		return nil, fmt.Errorf("sign in as %s: %w", login.Name, err)
	}
	return conn, nil
}

// requirePassword returns refusal unless b.Owner already has the password that b would set.
func (b Bootstrap) requirePassword(ctx context.Context, refusal error) error {
	conn, err := b.signIn(ctx)
	switch pgerr.Of(err) {
	case pgerr.None:
		return conn.Close(ctx)
	case pgerr.DatabaseMissing, pgerr.Permission: // the server checks these after the password
		return nil
	case pgerr.Authentication:
		return refusal
	default:
		return err
	}
}

// awaitFirstClaim makes the first named Bootstraps of one database take turns. They may have no login in common.
func (b Bootstrap) awaitFirstClaim(ctx context.Context, tx pgx.Tx) error {
	if b.Installation.Name == "" {
		return nil
	}
	if marked, err := ownerIsMarked(ctx, tx, b.Database); err != nil || marked {
		return err
	}
	if _, err := tx.Exec(ctx, installationQueries.Get("first_claim")); err != nil {
		return fmt.Errorf("wait for other migrations: %w", err)
	}
	return nil
}

// markLogins records the installation on the four logins, which the transaction has just written. Any other transaction that wrote
// one of them has therefore committed or will fail, so the check that comes first cannot miss a claim.
func (b Bootstrap) markLogins(ctx context.Context, tx pgx.Tx) error {
	if err := b.checkClaims(ctx, tx); err != nil || b.Installation.Name == "" {
		return err
	}
	for _, name := range b.allLogins() {
		if err := perform(ctx, tx, installationQueries.Get("mark_login"), name, b.Installation.Name); err != nil {
			return fmt.Errorf("record the installation of the login %s: %w", name, err)
		}
	}
	return nil
}

// collided reports whether another transaction created or changed the same login or database at the same time.
func collided(err error) bool {
	const uniqueViolation, duplicateObject, duplicateDatabase, deadlock = "23505", "42710", "42P04", "40P01"
	pg, found := errors.AsType[*pgconn.PgError](err)
	return found && (slices.Contains([]string{uniqueViolation, duplicateObject, duplicateDatabase, deadlock}, pg.Code) || pg.Message == "tuple concurrently updated")
}
