package dburl_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestAuthorities_AreReadAgainForEachConnection(t *testing.T) {
	server, err := postgres.Start(t.Context(), postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	file := filepath.Join(t.TempDir(), "sslrootcert of the server.pem")
	write := func(content []byte) { require.NoError(t, os.WriteFile(file, content, 0o600)) }
	first, err := server.Certificate()
	require.NoError(t, err)
	write(first)

	parse := func(url string) *pgx.ConnConfig {
		config, err := dburl.Parse(url)
		require.NoError(t, err)
		return config
	}
	plain := parse(server.AdminURL("postgres"))
	base := strings.TrimSuffix(server.AdminURL("postgres"), "sslmode=disable")
	named := base + "sslrootcert=" + strings.ReplaceAll(file, " ", "%20") + "&sslmode="
	ofApplication := func(change func(*tls.Config)) *pgx.ConnConfig {
		config, err := pgx.ParseConfig(named + "verify-full")
		require.NoError(t, err)
		change(config.TLSConfig)
		dburl.FollowAuthorities(config)
		return config
	}
	followed := map[string]*pgx.ConnConfig{
		"verify-full": parse(named + "verify-full"), "verify-ca": parse(named + "verify-ca"), "require": parse(named + "require"),
		"sslcertmode":       parse(named + "verify-full&sslcertmode=disable"),
		"second host":       parse(strings.Replace(named, "@", "@127.0.0.1:1,", 1) + "verify-full"),
		"second host, ca":   parse(strings.Replace(named, "@", "@127.0.0.1:1,", 1) + "verify-ca"),
		"keywords":          parse(fmt.Sprintf("host=127.0.0.1 port=%d user=%s password=%s sslmode=verify-full sslrootcert = '%s'", plain.Port, plain.User, plain.Password, file)),
		"parsed by the app": ofApplication(func(*tls.Config) {}),
	}
	own := map[string]*pgx.ConnConfig{
		"changed": ofApplication(func(c *tls.Config) { c.MinVersion = tls.VersionTLS13 }),
		"built": ofApplication(func(c *tls.Config) {
			*c = tls.Config{ServerName: "127.0.0.1", RootCAs: x509.NewCertPool()}
			c.RootCAs.AppendCertsFromPEM(first)
		}),
	}
	t.Setenv("PGSSLROOTCERT", file)
	followed["variable"] = parse(base + "sslmode=verify-full")
	require.False(t, followed["verify-full"].TLSConfig.InsecureSkipVerify)

	expect := func(when string, accepted bool, configs map[string]*pgx.ConnConfig) {
		t.Helper()
		for name, config := range configs {
			conn, err := pgx.ConnectConfig(t.Context(), config)
			if !accepted {
				require.ErrorAs(t, err, &x509.UnknownAuthorityError{}, "%s: %s", when, name)
				continue
			}
			require.NoError(t, err, "%s: %s", when, name)
			require.NoError(t, conn.Close(t.Context()))
		}
	}
	expect("at first", true, followed)
	expect("at first", true, own)

	require.NoError(t, server.ReplaceCertificate(t.Context()))
	expect("before the file is replaced", false, followed)
	second, err := server.Certificate()
	require.NoError(t, err)
	write(second)
	expect("after the file is replaced", true, followed)
	expect("after the file is replaced", false, own)

	for when, content := range map[string][]byte{"empty": nil, "garbage": []byte("garbage"), "cut short": slices.Concat(first, second[:len(second)/2])} {
		write(content)
		expect(when, true, followed)
	}
	require.NoError(t, os.Remove(file))
	expect("missing", true, followed)
	write(first)
	expect("after the authority is withdrawn", false, followed)
}
