// Package corpustest gives the corpus service's tests a migrated database of their own, and applications do not need it. It fails the
// test when anything goes wrong.
package corpustest

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/corpus/index"
)

// Open returns the owner's pool to a new database. The package's TestMain must call postgres.Main.
func Open(t testing.TB) *pgxpool.Pool {
	t.Helper()
	return Deploy(t).Pool
}

// Service is a corpus database as in production: migrated by its owner, with the logins of each kind.
type Service struct {
	// Pool is open for the owner, who is no worker.
	*pgxpool.Pool
	// AdminURL, WorkerURL and APIURL lead to the database with those logins.
	AdminURL, WorkerURL, APIURL string
}

// Deploy returns a copy of a database that was really migrated. It lives as long as the test.
func Deploy(t testing.TB) Service {
	t.Helper()
	d := fixture.CopyOf(t, corpus.Service())
	pool, err := pgxpool.New(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return Service{Pool: pool, AdminURL: d.AdminURL, WorkerURL: d.WorkerURL, APIURL: d.APIURL}
}

// Job reads a job.
func (s Service) Job(t testing.TB, id string) index.Job {
	t.Helper()
	job, err := index.Status(t.Context(), s, id)
	require.NoError(t, err)
	return job
}
