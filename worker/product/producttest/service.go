package producttest

import (
	"io/fs"
	"math"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
	"github.com/kesita/platform/worker/product"
	"github.com/kesita/platform/worker/product/client"
)

// Service is a product database as in production: migrated by its owner, with
// the logins of each kind.
type Service struct {
	// Database is open for the owner, who is no worker.
	Database
	// WorkerURL, APIURL and ReaderURL lead to the database with those logins.
	WorkerURL, APIURL, ReaderURL string
	// API is open for the API's login.
	API *pgxpool.Pool
}

// Deploy returns a copy of a database that was really migrated. It lives as long as the test.
func Deploy(t testing.TB) Service {
	t.Helper()
	return open(t, fixture.CopyOf(t, product.Service()))
}

// DeployUpTo migrates a database with logins of its own as an earlier release does, which ends with the migration of that number.
// rest runs the later ones.
func DeployUpTo(t testing.TB, last int) (_ Service, rest func()) {
	t.Helper()
	d := fixture.Unmigrated(t)
	upTo := func(last int) {
		config := d.MigrateConfig(t)
		config.Service = migrate.Service{Application: product.Application, Schema: "product", Migrations: migrations(t, last)}
		_, err := migrate.Run(t.Context(), config)
		require.NoError(t, err)
	}
	upTo(last)
	return open(t, d), func() { upTo(math.MaxInt) }
}

func open(t testing.TB, d *fixture.Database) Service {
	t.Helper()
	pool := func(url string) *pgxpool.Pool {
		pool, err := pgxpool.New(t.Context(), url)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	return Service{
		Database:  Database{Pool: pool(d.OwnerURL), Name: d.Name, URL: d.OwnerURL},
		WorkerURL: d.WorkerURL, APIURL: d.APIURL, ReaderURL: d.ReaderURL, API: pool(d.APIURL),
	}
}

func migrations(t testing.TB, last int) fs.FS {
	t.Helper()
	all, err := product.Migrations.ReadDir("migrations")
	require.NoError(t, err)
	files := fstest.MapFS{}
	for _, file := range all[:min(len(all), last-1)] { // the first has number 2
		content, err := product.Migrations.ReadFile("migrations/" + file.Name())
		require.NoError(t, err)
		files[file.Name()] = &fstest.MapFile{Data: content}
	}
	return files
}

// Submit submits a text as an application does, for a summary of one sentence.
func (s Service) Submit(t testing.TB, user client.Client, text string) client.Submitted {
	t.Helper()
	made, err := user.Submit(t.Context(), s.API, client.Request{Body: text, Sentences: 1})
	require.NoError(t, err)
	return made
}
