package coordination_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/migrate"
)

// adopted returns an adopted database whose workers use the owner's login.
func adopted(t *testing.T) *fixture.Database {
	t.Helper()
	d := fixture.Unmigrated(t)
	adopt(t, d)
	return d
}

func adopt(t *testing.T, d *fixture.Database) {
	t.Helper()
	d.WorkerURL = d.OwnerURL
	_, err := migrate.Adopt(t.Context(), d.OwnerURL, migrate.Adoption{Application: fixture.Application})
	require.NoError(t, err)
}

// Open has a default retention, which must not reach the history from before the adoption.
func TestAdopted_KeepsItsHistoryUnlessARetentionIsSet(t *testing.T) {
	t.Parallel()
	for set, want := range map[time.Duration]time.Duration{0: coordination.KeepForever, time.Hour: time.Hour} {
		d := adopted(t)
		c := config(d)
		c.Retention = set
		r, err := coordination.Open(t.Context(), c)
		require.NoError(t, err)
		require.NoError(t, r.Launch(t.Context()))
		require.Equal(t, "true", harness.Watch(t, d).Text(t, `select (retention_ms = $1)::text from workflow_coordination.retention`, want.Milliseconds()))
		require.NoError(t, r.Shutdown(t.Context()))
	}
}

func TestAdopted_LogsTheBuildThatTheVersionCommandPrints(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(adopted(t)), coordination.WithTiming(pace()))
	require.NoError(t, a.Launch(t.Context()))
	build := app.ReadBuild()
	require.Contains(t, a.log.text(), `"version":"`+build.Version+`","revision":"`+build.Revision+`"`)
}
