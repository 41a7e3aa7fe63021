package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
)

// Login is a role that may connect.
type Login struct {
	Name, Password string
	// Connections is how many it may have at a time; 0 for no limit.
	Connections int
}

// Bootstrap is what an administrator creates once for a service: its database and its four logins.
//
// A database that Bootstrap creates is closed to other services, and so is an empty one that it finds, such as Terraform makes. A
// database that is in use stays open to whoever could connect before. If its objects belong to another role, Owner gets them, and
// that role becomes a member of Owner so that programs which still use it keep working.
type Bootstrap struct {
	// AdminURL leads to any database of the server as a role that may create roles and databases.
	AdminURL                   string
	Database                   string
	Owner, Worker, API, Reader Login
	// Application is the service's; a database of another one is refused. Default: that is not checked.
	Application string
	// Installation is recorded on the four logins. The logins and the database of another installation are refused. Without a name,
	// they are refused unless Owner already has its password. Default: that of KESITA_INSTALLATION.
	Installation Installation

	// admin is AdminURL, parsed.
	admin *pgx.ConnConfig
	// unhashed says that the server has refused hashed passwords.
	unhashed bool
	// ownerOnly says that the database is an adopted application's, which has no other login.
	ownerOnly bool
}

// Create creates what is missing and sets the passwords and limits. It may be repeated. When the database exists, all changes
// are one transaction. The error for logins that cannot be used matches coordination.ErrConfiguration.
//
// If the server refuses the administrator, Create still succeeds when the database and the logins are already as described.
//
// Passwords are sent as hashes, so that they cannot appear in the server's log. Only if the server answers that it needs the
// passwords themselves, as Neon does, are those sent. The connection must then pass lease.CheckTransport.
func (b Bootstrap) Create(ctx context.Context) error {
	connection, err := dburl.Parse(b.AdminURL)
	if err != nil {
		return fmt.Errorf("connect as administrator: %w", pgerr.WithoutURL(err))
	}
	if err := b.checkNames(connection.User); err != nil {
		return err
	}
	if b.Installation, err = b.Installation.resolve(); err != nil {
		return err
	}
	b.admin = connection
	if err := b.createInTurn(ctx); !refusesHashes(err) {
		return err
	}
	if err := lease.CheckTransport(connection); err != nil {
		return fmt.Errorf("the server accepts only unhashed passwords, so the administrator's %w", err)
	}
	b.unhashed = true
	return b.createInTurn(ctx)
}

// createInTurn starts again when another administrator changed the same objects at the same time, and then sees what that one did.
func (b Bootstrap) createInTurn(ctx context.Context) error {
	for try := 1; ; try++ {
		err := b.create(ctx, b.admin.Copy())
		if !collided(err) || try == tries || !pause(ctx, timing.MigrationPoll) {
			return err
		}
	}
}

func (b Bootstrap) create(ctx context.Context, connection *pgx.ConnConfig) error {
	conn, err := connect(ctx, connection)
	if class := pgerr.Of(err); class == pgerr.Authentication || class == pgerr.Permission {
		return b.withoutAdministrator(ctx, err)
	}
	if err != nil {
		return fmt.Errorf("connect as administrator: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if b.ownerOnly {
		return b.createOwnerOnly(ctx, conn)
	}
	var owner string
	switch err := conn.QueryRow(ctx, loginQueries.Get("database_owner"), b.Database).Scan(&owner); {
	case errors.Is(err, pgx.ErrNoRows):
		return b.createDatabase(ctx, conn)
	case err != nil:
		return fmt.Errorf("look for database %s: %w", b.Database, err)
	}
	connection.Database = b.Database
	inside, err := connect(ctx, connection)
	if class := pgerr.Of(err); owner == b.Owner.Name && (class == pgerr.Permission || class == pgerr.Authentication) {
		// The administrator is kept out of a database that needs no new owner.
		if err := b.checkAsOwner(ctx, conn); err != nil {
			return err
		}
		return b.setLogins(ctx, conn)
	}
	if err != nil {
		return fmt.Errorf("connect to database %s as administrator: %w", b.Database, err)
	}
	defer func() { _ = inside.Close(context.WithoutCancel(ctx)) }()
	return yielding(ctx, func() error {
		return pgx.BeginTxFunc(ctx, inside, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			return b.transferToOwner(ctx, tx, owner == b.Owner.Name)
		})
	})
}

func (b Bootstrap) logins() Logins {
	return Logins{Worker: b.Worker.Name, API: b.API.Name, Reader: b.Reader.Name}
}

// checkNames refuses to give the password and the limit of one login to a more powerful one.
func (b Bootstrap) checkNames(admin string) error {
	for _, name := range b.logins().names() {
		if name == b.Owner.Name || name == admin {
			return loginsRefused(name + " is the owner's or the administrator's login")
		}
	}
	return nil
}

func (b Bootstrap) createDatabase(ctx context.Context, conn *pgx.Conn) error {
	if err := b.setLogins(ctx, conn); err != nil {
		return err
	}
	err := perform(ctx, conn, loginQueries.Get("create_database"), b.Database, b.Owner.Name)
	if err == nil {
		err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, loginQueries.Get("act_as"), b.Owner.Name); err != nil {
				return err
			}
			return perform(ctx, tx, loginQueries.Get("admit"), b.Database, b.logins().names(), true)
		})
	}
	if err != nil {
		return fmt.Errorf("create database %s: %w", b.Database, err)
	}
	return nil
}

// setLogins creates and checks the logins from outside the database.
func (b Bootstrap) setLogins(ctx context.Context, conn *pgx.Conn) error {
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		if err := b.createLogins(ctx, tx); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, loginQueries.Get("act_as"), b.Owner.Name); err != nil {
			return fmt.Errorf("become %s: %w", b.Owner.Name, err)
		}
		return checkRoles(ctx, tx, b.logins(), nil)
	})
}

func (b Bootstrap) createLogins(ctx context.Context, tx pgx.Tx) error {
	if err := b.checkClaims(ctx, tx); err != nil {
		return err
	}
	for _, login := range []Login{b.Owner, b.Worker, b.API, b.Reader} {
		password, err := b.passwordToSend(ctx, tx, login)
		if err == nil {
			err = perform(ctx, tx, loginQueries.Get("role"), login.Name, password, cmp.Or(login.Connections, -1))
		}
		if err != nil {
			return fmt.Errorf("create login %s: %w", login.Name, err)
		}
	}
	if err := b.markLogins(ctx, tx); err != nil {
		return err
	}
	for _, name := range b.logins().names() {
		if err := perform(ctx, tx, loginQueries.Get("membership"), b.Owner.Name, name); err != nil {
			return fmt.Errorf("let owner end sessions of %s: %w", name, err)
		}
	}
	if err := perform(ctx, tx, loginQueries.Get("administer"), b.Owner.Name); err != nil {
		return fmt.Errorf("administer login %s: %w", b.Owner.Name, err)
	}
	return nil
}

// passwordToSend returns the hash of a login's password, or the password itself if the server has refused hashes.
func (b Bootstrap) passwordToSend(ctx context.Context, tx pgx.Tx, login Login) (string, error) {
	if b.unhashed {
		return login.Password, nil
	}
	var method string
	if err := tx.QueryRow(ctx, loginQueries.Get("encryption")).Scan(&method); err != nil {
		return "", fmt.Errorf("read password encryption: %w", err)
	}
	return login.verifier(method)
}

// transferToOwner sets the logins and gives an existing database to its owner. The checks come last, because only the owner can make
// them; a refusal rolls everything back.
func (b Bootstrap) transferToOwner(ctx context.Context, tx pgx.Tx, wasOwner bool) error {
	if err := b.awaitFirstClaim(ctx, tx); err != nil {
		return err
	}
	if err := b.createLogins(ctx, tx); err != nil {
		return err
	}
	if err := b.handOver(ctx, tx); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, loginQueries.Get("act_as"), b.Owner.Name); err != nil {
		return fmt.Errorf("become %s: %w", b.Owner.Name, err)
	}
	if b.Application != "" {
		if err := journal.ThisBuild().Admits(ctx, tx, b.Application); err != nil {
			return err
		}
	}
	if err := b.checkInside(ctx, tx, wasOwner); err != nil {
		return err
	}
	if err := checkLogins(ctx, tx, b.logins()); err != nil {
		return err
	}
	var unused bool
	var others []string
	err := tx.QueryRow(ctx, loginQueries.Get("unused")).Scan(&unused)
	if err == nil && unused {
		others, err = bystanders(ctx, tx, b.logins().names())
	}
	if err == nil {
		err = perform(ctx, tx, loginQueries.Get("admit"), b.Database, append(others, b.logins().names()...), unused)
	}
	if err != nil {
		return fmt.Errorf("admit logins to database %s: %w", b.Database, err)
	}
	return nil
}

// handOver gives the database to the owner, and with it what an earlier owner's migrations have made.
func (b Bootstrap) handOver(ctx context.Context, tx pgx.Tx) error {
	owners, err := objectOwners(ctx, tx)
	if err != nil {
		return err
	}
	for _, previous := range owners {
		if previous.Name == b.Owner.Name {
			continue
		}
		if slices.Contains(b.logins().names(), previous.Name) {
			return loginsRefused(previous.Name + " owns the tables of this database")
		}
		err := perform(ctx, tx, loginQueries.Get("administer"), previous.Name)
		if err == nil {
			err = perform(ctx, tx, loginQueries.Get("hand_over"), previous.Name, b.Owner.Name)
		}
		if err == nil {
			err = perform(ctx, tx, loginQueries.Get("hand_over_schemas"), previous.Name, b.Owner.Name, journal.Schema)
		}
		if err == nil && previous.CanLogin && b.Installation.Previous == "" { // another installation's owner must lose its access
			err = perform(ctx, tx, loginQueries.Get("membership"), previous.Name, b.Owner.Name)
		}
		if err != nil {
			return fmt.Errorf("hand database %s over from %s to %s (nothing was changed): %w", b.Database, previous.Name, b.Owner.Name, err)
		}
	}
	if err := perform(ctx, tx, loginQueries.Get("give_database"), b.Database, b.Owner.Name); err != nil {
		return fmt.Errorf("hand database %s over to %s: %w", b.Database, b.Owner.Name, err)
	}
	return nil
}
