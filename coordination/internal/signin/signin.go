// Package signin recognises the errors with which a login is refused, as after a change of its password.
package signin

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/pgerr"
)

// IsRefusal reports whether a server, a pooler or the source of the password has refused a login.
func IsRefusal(err error) bool {
	const noPrivilege, ofPooler = "42501", "08P01"
	pg, found := errors.AsType[*pgconn.PgError](err)
	switch {
	case !found:
		return errors.Is(err, pgerr.ErrSignIn)
	case pg.SeverityUnlocalized != "FATAL" && pg.Severity != "FATAL":
		return false
	case pg.Code == ofPooler:
		return strings.Contains(pg.Message, "authentication failed")
	}
	return pg.Code == noPrivilege || pgerr.Of(pg) == pgerr.Authentication
}

// Refused is IsRefusal for the worker's own pools. A step's connection to another database does not count.
func Refused(err error) bool {
	connect, found := errors.AsType[*pgconn.ConnectError](err)
	own := found && connect.Config != nil && strings.HasPrefix(connect.Config.RuntimeParams["application_name"], "kesita:")
	return own && IsRefusal(err) || errors.Is(err, pgerr.ErrSignIn)
}
