package app_test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/worker/app"
)

// The input is an environment with one entry per line. Reading it never panics, accepted settings
// are valid, and no output contains a secret. `go test -fuzz FuzzLoad ./worker/app` tries more than
// the seeds.
func FuzzLoad(f *testing.F) {
	f.Add(database)
	f.Add(database + "\nTIMING=demo\nPROVIDER_TIMEOUT=3m")
	f.Add(database + "\nTIMING=0.05\nLOG_LEVEL=debug+4\nHTTP_ADDRESS=[::1]:0\nMAX_DOCUMENT_BYTES=1024")
	f.Add("DATABASE_URL=postgres://u:Pl4nted5ecret@db.example/d?sslmode=require\nBLOB_URL=s3://b?key=Pl4nted5ecret")
	f.Add("DATABASE_URL=host=/tmp user=w dbname=d password='Pl4nted 5ecret'\nPROVIDER_URL=https://u:Pl4nted5ecret@h/")
	f.Add("DATABSE_URL=Pl4nted5ecret\nKESITA_TIMING=1\nQUEUE_CONCURRENCY=1e3\nBUSINESS_CONNECTIONS=0x10\nTIMING=NaN")
	f.Add("DATABASE_URL=postgres://a,b,127.0.0.1:1/d?sslmode=disable&target_session_attrs=any\nHTTP_TIMEOUT=1h\nTIMING=20")
	f.Add("=\n==\nDATABASE_URL\nDATABASE_URL=\x00\n\xff=\xff")
	f.Fuzz(func(t *testing.T, environment string) {
		environ := strings.Split(environment, "\n")
		s, err := app.LoadSettings(environ, "PROVIDER_URL")
		if err == nil {
			requireSound(t, s)
		} else {
			requireTold(t, s, err)
		}
		requireSilent(t, environ, s, err)
	})
}

// requireSound checks that accepted settings are valid, independently of the code that reads them.
func requireSound(t *testing.T, s app.Settings) {
	t.Helper()
	require.NoError(t, s.Timing.Validate())
	require.Less(t, max(s.ProviderTimeout, s.HTTPTimeout), s.Timing.StepExecute)
	value := reflect.ValueOf(s)
	for i := range value.NumField() {
		field := value.Type().Field(i)
		if field.Tag.Get("min") == "" {
			continue
		}
		low, err := strconv.ParseInt(field.Tag.Get("min"), 10, 64)
		high, _ := strconv.ParseInt(field.Tag.Get("max"), 10, 64) // of the same kind
		if err != nil {
			least, err := time.ParseDuration(field.Tag.Get("min"))
			require.NoError(t, err)
			most, err := time.ParseDuration(field.Tag.Get("max"))
			require.NoError(t, err)
			low, high = int64(least), int64(most)
		}
		require.GreaterOrEqual(t, value.Field(i).Int(), low, field.Name)
		require.LessOrEqual(t, value.Field(i).Int(), high, field.Name)
	}
	requireDatabase(t, s.DatabaseURL)
	if s.ControlDatabaseURL.IsSet() {
		requireDatabase(t, s.ControlDatabaseURL)
	}
	provider, err := url.Parse(s.ProviderURL.Reveal())
	require.NoError(t, err)
	require.Contains(t, []string{"http", "https"}, provider.Scheme)
	require.NotEmpty(t, provider.Host)
}

// requireDatabase checks that every host of the connection string is local or has its certificate
// verified.
func requireDatabase(t *testing.T, secret app.Secret) {
	t.Helper()
	config, err := pgx.ParseConfig(secret.Reveal())
	require.NoError(t, err)
	require.NotEmpty(t, config.Database)
	local := func(host string) bool {
		return strings.HasPrefix(host, "/") || strings.HasPrefix(host, "@") || strings.EqualFold(host, "localhost") ||
			host == "::1" || strings.HasPrefix(host, "127.") || strings.HasPrefix(host, "::ffff:127.")
	}
	verified := func(host string, c *tls.Config) bool {
		return c != nil && (c.ServerName == host && !c.InsecureSkipVerify || c.RootCAs != nil && c.VerifyPeerCertificate != nil)
	}
	require.True(t, local(config.Host) || verified(config.Host, config.TLSConfig), config.Host)
	for _, other := range config.Fallbacks {
		require.True(t, local(other.Host) || verified(other.Host, other.TLSConfig), other.Host)
	}
}

// requireTold checks that a refusal says what is wrong, and returns no invalid value.
func requireTold(t *testing.T, s app.Settings, err error) {
	t.Helper()
	require.ErrorIs(t, err, coordination.ErrConfiguration)
	var faults app.SettingFaults
	require.ErrorAs(t, err, &faults)
	require.NotEmpty(t, faults)
	value := reflect.ValueOf(s)
	for _, fault := range faults {
		require.NotEmpty(t, fault.Variable)
		require.NotEmpty(t, fault.Problem, fault.Variable)
		require.NotEmpty(t, fault.Instead, fault.Variable)
		for i := range value.NumField() {
			if value.Type().Field(i).Tag.Get("env") == fault.Variable {
				require.True(t, value.Field(i).IsZero(), fault.Variable)
			}
		}
	}
}

// requireSilent checks that nothing printable contains a secret variable's value, or the password
// in it.
func requireSilent(t *testing.T, environ []string, s app.Settings, err error) {
	t.Helper()
	printed := everyPrint(t, s, err)
	blank := s
	blank.DatabaseURL, blank.ControlDatabaseURL = app.Secret{}, app.Secret{}
	blank.ProviderURL, blank.BlobURL = app.Secret{}, app.Secret{}
	public := app.Settings{}.Table() + everyPrint(t, blank, nil) // our own words, names, and other variables
	var secrets []string
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		public += name + "\n"
		if name != "PROVIDER_URL" && !strings.HasSuffix(name, "DATABASE_URL") && name != "BLOB_URL" {
			public += value + "\n"
			continue
		}
		secrets = append(secrets, value)
		if parsed, err := url.Parse(value); err == nil && parsed.User != nil {
			password, _ := parsed.User.Password()
			secrets = append(secrets, password)
		}
	}
	for _, secret := range secrets {
		if len(secret) >= 12 && !strings.Contains(public, secret) {
			require.NotContains(t, printed, secret)
		}
	}
}

func everyPrint(t *testing.T, s app.Settings, err error) string {
	t.Helper()
	var printed bytes.Buffer
	var faults app.SettingFaults
	errors.As(err, &faults)
	dump, jsonErr := json.Marshal(map[string]any{"settings": s, "faults": faults})
	require.NoError(t, jsonErr)
	fmt.Fprintf(&printed, "%v %+v %#v %s %v %+v", s, s, s, dump, err, faults)
	slog.New(slog.NewJSONHandler(&printed, nil)).Info("x", "settings", s, "error", err)
	return printed.String()
}
