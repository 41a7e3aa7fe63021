package app

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
)

// fenceHint returns the remedy for a fault of the fence, or "" if err knows none. The database names a remedy for each fault.
func fenceHint(err error) string {
	if errors.Is(err, journal.ErrFenceChanged) {
		return "run the migration of this release, which installs the functions again"
	}
	if pg, found := errors.AsType[*pgconn.PgError](err); found && pgerr.Of(pg) == pgerr.GuardsIncomplete {
		return pg.Hint
	}
	return ""
}

// tlsHint returns the remedy for a database connection that failed because of TLS, or "" for any other error.
func tlsHint(err error) string {
	connect, found := errors.AsType[*pgconn.ConnectError](err)
	if !found {
		return ""
	}
	const clientCertificate = "the server wants a client certificate that it trusts: name yours in PGSSLCERT, and its key in PGSSLKEY"
	if pg, answered := errors.AsType[*pgconn.PgError](connect); answered {
		switch {
		case strings.HasSuffix(pg.Message, "no encryption") && connect.Config.TLSConfig == nil:
			return "the server does not admit this login without TLS: set sslmode=verify-full in the database URL, or check its pg_hba.conf"
		case strings.Contains(pg.Message, "client certificate"):
			return clientCertificate
		}
		return ""
	}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](connect)
	switch text := connect.Error(); {
	case has[x509.UnknownAuthorityError](connect), has[x509.SystemRootsError](connect):
		return "the server's certificate is not signed by an authority that this program trusts: put the authority's certificate in a " +
			"PEM file, and name the file in PGSSLROOTCERT (sslrootcert in the database URL takes precedence)"
	case has[x509.HostnameError](connect):
		return "the server's certificate is for another name: use a host name in the database URL that the certificate lists; if it " +
			"lists none, as on Cloud SQL, set sslmode=verify-ca and name the server's own authority in PGSSLROOTCERT"
	case isInvalid && invalid.Reason == x509.Expired:
		return "a certificate has expired or is not valid yet: check this machine's clock, the server's certificate, and the file of PGSSLROOTCERT"
	case isInvalid, has[*tls.CertificateVerificationError](connect):
		return "the server's certificate cannot be verified: check it, its chain, and the authority in the file of PGSSLROOTCERT"
	case allowsPlaintext(connect.Config): // the driver went on without TLS, and that failed too
		return ""
	case strings.Contains(text, "server refused TLS connection"):
		return "the server does not offer TLS: turn it on there (ssl = on), or check host and port of the database URL"
	case strings.Contains(text, "remote error: tls:") && strings.Contains(text, "certificate"):
		return clientCertificate
	case strings.Contains(text, " tls: "):
		return "the server answered, but the TLS handshake failed: check host and port of the database URL, and the server's TLS settings"
	}
	return ""
}

func has[E error](err error) bool {
	_, found := errors.AsType[E](err)
	return found
}

func allowsPlaintext(config *pgconn.Config) bool {
	return config.TLSConfig == nil || slices.ContainsFunc(config.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.TLSConfig == nil })
}
