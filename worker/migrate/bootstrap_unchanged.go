package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/pgerr"
)

// withoutAdministrator decides a Bootstrap whose administrator was refused. Managed servers rotate that password, which must not
// stop a release or a rollback that changes no database and no login.
func (b Bootstrap) withoutAdministrator(ctx context.Context, refused error) error {
	err := b.checkUnchanged(ctx)
	if err == nil || pgerr.Heals(err) {
		return err
	}
	return &refusal{
		problem: fmt.Sprintf("connect as administrator: %v; the administrator is needed because of this: %v", refused, err), kind: refused,
		hint: "creating or changing a database or a login needs the administrator's present password",
	}
}

// checkUnchanged returns the first difference between b and the server. It uses only b's own logins.
func (b Bootstrap) checkUnchanged(ctx context.Context) error {
	conn, err := b.signIn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	claims, err := readClaims(ctx, conn, b.allLogins(), b.Database)
	if err != nil {
		return err
	}
	for _, c := range claims {
		if c.Owns && c.Name != b.Owner.Name {
			return fmt.Errorf("%s does not own the database %s", b.Owner.Name, b.Database)
		}
		if b.Installation.Name != "" && c.Installation != "" && c.Installation != b.Installation.Name {
			return b.refuseClaim(c)
		}
	}
	if b.ownerOnly {
		return nil
	}
	for _, login := range []Login{b.Owner, b.Worker, b.API, b.Reader} {
		if err := b.checkLoginUnchanged(ctx, conn, login); err != nil {
			return err
		}
	}
	return nil
}

func (b Bootstrap) checkLoginUnchanged(ctx context.Context, owner *pgx.Conn, login Login) error {
	var limit int
	var granted, usesToken bool
	switch err := owner.QueryRow(ctx, loginQueries.Get("login"), login.Name).Scan(&limit, &granted, &usesToken); {
	case errors.Is(err, pgx.ErrNoRows):
		return fmt.Errorf("the login %s does not exist", login.Name)
	case err != nil:
		return fmt.Errorf("read login %s: %w", login.Name, err)
	case limit != cmp.Or(login.Connections, -1):
		return fmt.Errorf("the login %s has another connection limit", login.Name)
	case !granted:
		return fmt.Errorf("%s may not end the sessions of %s", b.Owner.Name, login.Name)
	case usesToken, login == b.Owner:
		return nil
	}
	conn, err := b.signInAs(ctx, login)
	if err == nil {
		return conn.Close(ctx)
	}
	// The server checks a login's own limit after its password, whereas a full server may refuse earlier.
	const tooManyConnections = "53300"
	if pg, is := errors.AsType[*pgconn.PgError](err); is && pg.Code == tooManyConnections && pg.Routine == "InitializeSessionUserId" {
		return nil
	}
	return err
}
