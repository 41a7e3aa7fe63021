package app_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/app"
)

func hintOf(t *testing.T, err error) string {
	t.Helper()
	require.Error(t, err)
	text, _ := app.Explain("kesita", "list", fmt.Errorf("open: %w", err))
	_, hint, _ := strings.Cut(text, "hint: ")
	return hint
}

// selfSigned returns a certificate and its key as PEM.
func selfSigned(t *testing.T, address string, expires time.Time) (certificate, key []byte) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(address)}, NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: expires}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	require.NoError(t, err)
	key, err = x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

// serveTLS restarts the server with a new certificate, and returns the path of a copy. Without TLS it admits no login "secure", and
// it admits the login "certified" only with a client certificate.
func serveTLS(t *testing.T, server *postgres.Server, address string, expires time.Time) string {
	t.Helper()
	certificate, key := selfSigned(t, address, expires)
	admin, err := pgx.Connect(t.Context(), server.AdminURL(postgres.Superuser))
	require.NoError(t, err)
	defer func() { _ = admin.Close(context.Background()) }()
	const logins = "hostssl all certified all cert\nhostssl all secure all md5\nhost all postgres all md5\nlocal all all md5\n"
	for name, content := range map[string][]byte{"server.crt": certificate, "server.key": key, "pg_hba.conf": []byte(logins)} {
		// The server writes its files itself, because it may run under another account.
		_, err = admin.Exec(t.Context(), fmt.Sprintf(`copy (select string_to_table('%s', E'\n')) to program 'umask 077; cat >%s'`, content, name))
		require.NoError(t, err)
	}
	for _, setting := range []string{`ssl = on`, `ssl_ca_file = 'server.crt'`} {
		_, err = admin.Exec(t.Context(), `alter system set `+setting)
		require.NoError(t, err)
	}
	require.NoError(t, server.Restart(t.Context()))
	path := filepath.Join(t.TempDir(), "authority.pem")
	require.NoError(t, os.WriteFile(path, certificate, 0o600))
	return url.QueryEscape(path)
}

func TestHint_ATLSFailureNamesItsOwnRemedy(t *testing.T) {
	t.Parallel()
	server, err := postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{"ssl": "off"}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	hint := func(login, parameters string) string {
		t.Helper()
		_, err := pgx.Connect(t.Context(), "postgres://"+login+":wrong@127.0.0.1:"+strconv.Itoa(server.Port())+"/postgres?"+parameters)
		return hintOf(t, err)
	}
	require.Contains(t, hint("postgres", "sslmode=verify-full"), "does not offer TLS")
	require.Contains(t, hint("postgres", "sslmode=prefer"), "check login and password")

	tomorrow := time.Now().Add(24 * time.Hour)
	former := serveTLS(t, server, "127.0.0.1", time.Now().Add(-time.Hour))
	require.Contains(t, hint("postgres", "sslmode=verify-full&sslrootcert="+former), "has expired")

	authority := serveTLS(t, server, "127.0.0.2", tomorrow)
	require.Regexp(t, "is for another name.*sslmode=verify-ca", hint("postgres", "sslmode=verify-full&sslrootcert="+authority))
	require.Contains(t, hint("secure", "sslmode=verify-ca&sslrootcert="+authority), "check login and password")

	authority = serveTLS(t, server, "127.0.0.1", tomorrow)
	for _, parameters := range []string{"sslmode=verify-full", "sslmode=verify-full&sslrootcert=" + former, "sslmode=verify-ca&sslrootcert=" + former} {
		require.Contains(t, hint("postgres", parameters), "name the file in PGSSLROOTCERT", parameters)
	}
	require.Contains(t, hint("secure", "sslmode=disable"), "set sslmode=verify-full")
	require.Contains(t, hint("certified", "sslmode=verify-full&sslrootcert="+authority), "PGSSLCERT")
	require.Contains(t, hint("secure", "sslmode=verify-full&sslrootcert="+authority), "check login and password")
}

// The certificate of an ordinary Cloud SQL instance has no host name.
func TestCheckDatabase_AcceptsVerifyCAOnlyWithAnAuthorityOfItsOwn(t *testing.T) {
	certificate, _ := selfSigned(t, "192.0.2.1", time.Now().Add(time.Hour))
	authority := filepath.Join(t.TempDir(), "authority.pem")
	require.NoError(t, os.WriteFile(authority, certificate, 0o600))
	const remote = "postgres://worker@db1.example,db2.example/shop?sslmode="
	named := "&sslrootcert=" + url.QueryEscape(authority)

	require.NoError(t, app.CheckDatabase(remote+"verify-ca"+named))
	require.NoError(t, app.CheckDatabase(remote+"require"+named), "pgx treats this as verify-ca, as libpq does")
	for _, mode := range []string{"verify-ca", "require", "prefer" + named, "allow" + named, "disable" + named} {
		require.ErrorIs(t, app.CheckDatabase(remote+mode), lease.ErrPlaintext, mode)
	}
	t.Setenv("PGSSLROOTCERT", authority)
	require.NoError(t, app.CheckDatabase(remote+"verify-ca"))
}

func TestHint_EachFaultOfTheFenceNamesItsOwnRemedy(t *testing.T) {
	t.Parallel()
	require.Contains(t, hintOf(t, journal.ErrFenceChanged), "run the migration")
	d := fixture.New(t)
	admin := d.Connect(t, d.AdminURL)
	named := strings.NewReplacer("$W", d.Worker.Name, "$D", d.Name).Replace
	for damage, want := range map[string]string{
		`create table shop.open (); grant insert on shop.open to $W`:     "call workflow_coordination.guard_table",
		`create table shop.theirs (); grant insert on shop.theirs to $W`: "exempt_table('shop.theirs')",
		`grant create on schema shop to $W`:                              "REVOKE CREATE ON SCHEMA shop FROM",
		`grant create on database $D to $W`:                              "REVOKE CREATE ON DATABASE $D FROM",
		`grant trigger on shop.orders to $W`:                             "REVOKE TRIGGER ON shop.orders FROM",
		`alter table shop.orders owner to $W`:                            "ALTER TABLE shop.orders OWNER TO",
		`grant update on workflow_coordination.executor to $W`:           "revoke the worker's write privileges",
		`alter role $W createrole`:                                       "CREATEROLE from $W",
	} {
		tx, err := admin.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Exec(t.Context(), named(damage))
		require.NoError(t, err)
		require.Contains(t, hintOf(t, lease.VerifyGuards(t.Context(), tx)), named(want))
		require.NoError(t, tx.Rollback(t.Context()))
	}
}
