package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// createAdoptedDatabase has the administrator create the one login of an adopted application, and its database.
func createAdoptedDatabase(ctx context.Context, application *pgx.ConnConfig, adoption Adoption) error {
	if application.Password == "" || application.Database == "" {
		return refuse("the login and the database cannot be created without a password and the database's name",
			"write both into the application's database URL, or set PGPASSWORD")
	}
	return Bootstrap{
		AdminURL: adoption.AdminURL, Database: application.Database, Installation: adoption.Installation,
		Owner: Login{Name: application.User, Password: application.Password}, ownerOnly: true,
	}.Create(ctx)
}

// createOwnerOnly is Bootstrap.create for an adopted application. It never takes over a login or a database that somebody else has
// made, because the application may still be using them from elsewhere.
func (b Bootstrap) createOwnerOnly(ctx context.Context, conn *pgx.Conn) error {
	var owner string
	if err := conn.QueryRow(ctx, loginQueries.Get("database_owner"), b.Database).Scan(&owner); err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return fmt.Errorf("look for database %s: %w", b.Database, err)
	}
	if err := pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error { return b.setOwner(ctx, tx) }); err != nil {
		return err
	}
	if owner == "" {
		if err := perform(ctx, conn, loginQueries.Get("create_database"), b.Database, b.Owner.Name); err != nil {
			return fmt.Errorf("create database %s: %w", b.Database, err)
		}
	}
	if err := b.prepareEmptyDatabase(ctx); err != nil {
		return fmt.Errorf("prepare database %s: %w", b.Database, err)
	}
	return nil
}

// setOwner creates the login, or sets the password of one that this installation has created.
func (b Bootstrap) setOwner(ctx context.Context, tx pgx.Tx) error {
	const useExisting = "to use an existing database, give its owner's login and password, and do not ask for its creation; otherwise choose other names"
	if err := b.checkClaims(ctx, tx); err != nil {
		return err
	}
	claims, err := readClaims(ctx, tx, b.allLogins(), b.Database)
	if err != nil {
		return err
	}
	for _, c := range claims {
		if c.Name != b.Owner.Name {
			return refuse(fmt.Sprintf("the database %q exists, and belongs to %q", b.Database, c.Name), useExisting)
		}
	}
	if len(claims) > 0 && claims[0].Installation == "" {
		err = b.requirePassword(ctx, refuse(fmt.Sprintf("the login %q exists, and has another password", b.Owner.Name), useExisting))
	} else {
		err = b.writeOwner(ctx, tx, len(claims) > 0)
	}
	if err != nil {
		return err
	}
	return perform(ctx, tx, loginQueries.Get("administer"), b.Owner.Name)
}

func (b Bootstrap) writeOwner(ctx context.Context, tx pgx.Tx, exists bool) error {
	password, err := b.passwordToSend(ctx, tx, b.Owner)
	if err == nil {
		err = perform(ctx, tx, loginQueries.Get("application_role"), b.Owner.Name, password, exists)
	}
	if err != nil {
		return fmt.Errorf("create login %s: %w", b.Owner.Name, err)
	}
	return b.markLogins(ctx, tx)
}

// prepareEmptyDatabase lets the owner create tables, and closes the database to other logins. It leaves a database in use as it is.
func (b Bootstrap) prepareEmptyDatabase(ctx context.Context) error {
	owner, err := b.signIn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = owner.Close(context.WithoutCancel(ctx)) }()
	var unused bool
	if err := owner.QueryRow(ctx, loginQueries.Get("unused")).Scan(&unused); err != nil || !unused {
		return err
	}
	inside := b.admin.Copy()
	inside.Database = b.Database
	admin, err := connect(ctx, inside)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close(context.WithoutCancel(ctx)) }()
	if err := perform(ctx, admin, loginQueries.Get("grant_public_schema"), b.Owner.Name); err != nil {
		return err
	}
	return perform(ctx, owner, loginQueries.Get("admit"), b.Database, b.allLogins(), true)
}
