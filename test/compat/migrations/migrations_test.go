//go:build integration

package migrations_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/migrations"
)

func TestMigrations_NoneIsEditedAfterItLanded(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Migrations, func(t *testing.T, r compat.Release) {
		repository := compat.Checkout(t).Dir
		require.NoError(t, compat.RequireCommit(t.Context(), repository, r.Commit))
		breaks, err := migrations.Breaks(t.Context(), repository, r.Commit)
		require.NoError(t, err)
		r.Refuse(t, compat.Migrations, breaks)
	})
}

const (
	released = "shop/migrations/00002_orders.sql"
	landed   = "shop/migrations/00004_prices.sql"
	proposed = "shop/migrations/00005_taxes.sql"
)

// repository has one migration in a release and a later one on main.
type repository struct {
	t            *testing.T
	dir, release string
}

func newRepository(t *testing.T) repository {
	r := repository{t: t, dir: t.TempDir()}
	r.git("init", "--initial-branch=main")
	r.commit(released, "first")
	r.release = strings.TrimSpace(r.git("rev-parse", "HEAD"))
	r.commit(landed, "first")
	return r
}

func (r repository) git(args ...string) string {
	settings := []string{"-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"}
	out, err := compat.Run(r.t.Context(), r.dir, "git", append(settings, args...)...)
	require.NoError(r.t, err)
	return out
}

func (r repository) write(name, text string) { compat.Files{name: text}.Write(r.t, r.dir) }

func (r repository) commit(name, text string) {
	r.write(name, text)
	r.git("add", ".")
	r.git("commit", "--message", name)
}

func TestMigrations_PlantedChangesAreJudged(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		plant func(r repository)
		want  string
	}{
		"a new migration":          {func(r repository) { r.write(proposed, "first") }, `^$`},
		"a released one edited":    {func(r repository) { r.write(released, "second") }, released + " differs"},
		"a landed one edited":      {func(r repository) { r.write(landed, "second") }, landed + " differs"},
		"an edit that has landed":  {func(r repository) { r.commit(landed, "second") }, landed + " differs"},
		"an edit that was undone":  {func(r repository) { r.commit(landed, "second"); r.commit(landed, "first") }, `^$`},
		"a landed one deleted":     {func(r repository) { require.NoError(r.t, os.Remove(filepath.Join(r.dir, landed))) }, landed + " has landed and is gone"},
		"a number that was passed": {func(r repository) { r.write("shop/migrations/00003_late.sql", "first") }, "00003_late.sql needs a number above"},
		"reworked on a branch": {func(r repository) {
			r.git("switch", "--create", "taxes")
			r.commit(proposed, "first")
			r.commit(proposed, "second")
		}, `^$`},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			c.plant(r)
			breaks, err := migrations.Breaks(t.Context(), r.dir, r.release)
			require.NoError(t, err)
			require.Regexp(t, c.want, strings.Join(breaks, "\n"))
		})
	}
}
