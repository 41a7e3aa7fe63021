package lease

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// ErrEndpoint means that a connection string points to a different database or server than the
// lease's. Match it with errors.Is.
var ErrEndpoint = errors.New("endpoint differs from the lease's")

// ErrPlaintext means that a connection would cross a network without verifying the server's
// certificate.
var ErrPlaintext = errors.New("connection needs sslmode=verify-full")

// sameEndpoint returns nil if both configurations name the same database, and the same hosts and
// ports in the same order. The credentials may differ. Two different names for one host are
// refused, because there is no way to prove that they are the same server.
func sameEndpoint(control, other *pgx.ConnConfig) error {
	if control.Database != other.Database {
		return fmt.Errorf("%w: database %q, lease in %q", ErrEndpoint, other.Database, control.Database)
	}
	want, got := addresses(control), addresses(other)
	if !slices.Equal(want, got) {
		return fmt.Errorf("%w: %s, lease at %s", ErrEndpoint, strings.Join(got, ","), strings.Join(want, ","))
	}
	return nil
}

// CheckTransport returns ErrPlaintext when a host that is neither loopback nor a unix socket would
// be reached without verifying its certificate. The certificate's name must be verified too, unless
// the configuration has authorities of its own, as with sslmode=verify-ca and sslrootcert.
func CheckTransport(config *pgx.ConnConfig) error {
	first := &pgconn.FallbackConfig{Host: config.Host, TLSConfig: config.TLSConfig}
	for _, f := range append([]*pgconn.FallbackConfig{first}, config.Fallbacks...) {
		if !isLocal(f.Host) && !verifies(f.TLSConfig) {
			return fmt.Errorf("%w: host %s", ErrPlaintext, f.Host)
		}
	}
	return nil
}

// verifies reports whether c authenticates the server. For verify-ca, pgx replaces Go's check with
// one that ignores the name. With the system's authorities, anybody's certificate would pass that.
func verifies(c *tls.Config) bool {
	return c != nil && (!c.InsecureSkipVerify || c.VerifyPeerCertificate != nil && c.RootCAs != nil)
}

func isLocal(host string) bool {
	if strings.HasPrefix(host, "/") || strings.HasPrefix(host, "@") || host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

func addresses(config *pgx.ConnConfig) []string {
	list := []string{address(config.Host, config.Port)}
	for _, f := range config.Fallbacks {
		if a := address(f.Host, f.Port); !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}

func address(host string, port uint16) string {
	network, a := pgconn.NetworkAddress(host, port)
	return network + ":" + a
}
