// Package entra signs in to Azure Database for PostgreSQL with a managed identity (Microsoft Entra ID) instead of a password.
package entra

import (
	"context"
	_ "embed" // the queries
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/internal/dburl"
)

//go:embed queries.sql
var queries sqlfile.Queries

// The variables that describe a Binding.
const (
	principalVariable = "ENTRA_WORKER_PRINCIPAL_ID"
	loginVariable     = "ENTRA_ADMIN_LOGIN"
	clientVariable    = "ENTRA_ADMIN_CLIENT_ID"
)

// Binding lets a managed identity sign in as the workers' login. Only an Entra administrator of the server can arrange that, so the
// migration signs in as one, with an identity of its own.
type Binding struct {
	// workerPrincipal is the object ID of the workers' identity.
	workerPrincipal uuid.UUID
	// adminLogin is the name under which the migration's identity is an Entra administrator, and adminClient is its client ID.
	adminLogin  string
	adminClient uuid.UUID
}

// BindingOf returns the binding that the environment asks for, or nil if it has none of the variables. The error names each variable
// that is missing or not valid, and matches coordination.ErrConfiguration.
func BindingOf(environ map[string]string) (*Binding, error) {
	if environ[principalVariable]+environ[loginVariable]+environ[clientVariable] == "" {
		return nil, nil
	}
	var faults []error
	id := func(variable, meaning string) uuid.UUID {
		parsed, err := uuid.Parse(environ[variable])
		if err != nil {
			faults = append(faults, fmt.Errorf("%w: %s must be a UUID, %s", coordination.ErrConfiguration, variable, meaning))
		}
		return parsed
	}
	b := &Binding{
		workerPrincipal: id(principalVariable, "the principal ID of the workers' identity"),
		adminClient:     id(clientVariable, "the client ID of the migration's identity"),
		adminLogin:      environ[loginVariable],
	}
	if b.adminLogin == "" {
		faults = append(faults, fmt.Errorf("%w: %s must be the login of an Entra administrator of the server", coordination.ErrConfiguration, loginVariable))
	}
	return b, errors.Join(faults...)
}

// Holds reports whether the login is known to be bound to this identity. url may have any login of the server.
func (b *Binding) Holds(ctx context.Context, url, login string) bool {
	config, err := dburl.Parse(url)
	if err != nil {
		return false
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return errors.Is(conn.QueryRow(ctx, queries.Get("bind"), login, b.workerPrincipal.String(), b.adminLogin).Scan(nil, nil), pgx.ErrNoRows)
}

// Apply binds the login, which must exist. adminURL leads to the server's database "postgres" as the administrator that created the
// login. If the login is bound to this identity already, Apply changes nothing and asks for no token.
func (b *Binding) Apply(ctx context.Context, adminURL, login string) error {
	if err := b.apply(ctx, adminURL, login); err != nil {
		return bindError{fmt.Errorf("bind login %s to its managed identity: %w", login, err)}
	}
	return nil
}

func (b *Binding) apply(ctx context.Context, adminURL, login string) error {
	config, err := dburl.Parse(adminURL)
	if err != nil {
		return pgerr.WithoutURL(err)
	}
	if err := lease.CheckTransport(config); err != nil { // the token would be sent as it is
		return err
	}
	admin, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close(context.WithoutCancel(ctx)) }()
	var grant, label string
	switch err := admin.QueryRow(ctx, queries.Get("bind"), login, b.workerPrincipal.String(), b.adminLogin).Scan(&grant, &label); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	}
	if _, err := admin.Exec(ctx, grant); err != nil {
		return err
	}
	conn, err := b.signIn(ctx, config.Copy())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	_, err = conn.Exec(ctx, label)
	return err
}

func (b *Binding) signIn(ctx context.Context, config *pgx.ConnConfig) (*pgx.Conn, error) {
	tokens, err := NewTokens(b.adminClient.String())
	if err != nil {
		return nil, err
	}
	config.User = b.adminLogin
	if config.Password, err = tokens.Password(ctx); err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, config)
}

// bindError replaces the usual hints, which speak of passwords.
type bindError struct{ error }

func (e bindError) Unwrap() error { return e.error }

// Hint says what to do; app.Explain prints it.
func (bindError) Hint() string {
	return "the server needs Entra authentication, and the identity " + clientVariable + " must be assigned to this job and be the server's Entra administrator " + loginVariable
}
