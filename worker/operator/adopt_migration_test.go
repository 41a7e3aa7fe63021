package operator_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/operator"
)

func TestAdopt_LeavesOutOnlyTheMigrationOfAnImageThatReturns(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	const works, fails, leftOut = "select", "select 1/0", "migration was left out"
	for _, c := range []struct {
		why, image, migration string
		status                int
		says                  string
	}{
		{"the first release", "a", works, 0, "Adopted"},
		{"a new release whose migration fails", "b", fails, operator.ExitFailedWork, "division by zero"},
		{"a rollback after that failure", "a", fails, 0, leftOut},
		{"the failed release again", "b", fails, operator.ExitFailedWork, "division by zero"},
		{"a corrected release", "c", works, 0, "Adopted"},
		{"the failed release after another", "b", fails, operator.ExitFailedWork, "division by zero"},
		{"the failed release, once its obstacle is gone", "b", works, 0, "Adopted"},
		{"a rollback", "c", fails, 0, leftOut},
		{"the rollback again", "c", fails, 0, leftOut},
		{"the last to migrate, whose changes may have been taken back", "b", fails, operator.ExitFailedWork, "division by zero"},
		{"a migration by hand", "", works, 0, "Adopted"},
		{"a rollback after it", "b", fails, 0, leftOut},
		{"a further release", "d", works, 0, "Adopted"},
		{"an unnamed image never returns", "", fails, operator.ExitFailedWork, "division by zero"},
		{"no digest", "x", works, coordination.ExitConfiguration, "KESITA_IMAGE_DIGEST must be"},
	} {
		environ := []string{"DATABASE_URL=" + d.OwnerURL, asApplication + "=" + c.migration}
		if c.image != "" {
			environ = append(environ, "KESITA_IMAGE_DIGEST=sha256:"+strings.Repeat(c.image, 64))
		}
		status, output := runApplication(t, "adopt --application shop --yes", environ...)
		require.Equal(t, c.status, status, "%s: %s", c.why, output)
		require.Contains(t, output, c.says, c.why)
	}
	_, output := runApplication(t, "doctor", "DATABASE_URL="+d.OwnerURL)
	require.NotContains(t, output, "migrated_image")
}

func TestAdopt_ByASuperuserLeavesTheRecordOfImagesToTheOwner(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	for _, url := range []string{d.OwnerURL, d.AdminURL, d.OwnerURL} {
		if url == d.AdminURL {
			d.Exec(t, url, "drop table workflow_coordination.migrated_image")
		}
		status, output := runApplication(t, "adopt --application shop --yes", "DATABASE_URL="+url)
		require.Zero(t, status, output)
	}
}

func TestAdopt_ReportsAFailedMigrationBrieflyAndWithoutPasswords(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	// golang-migrate quotes the whole file between the two parts of its reason.
	migration := "do $$ begin raise 'the reason " + d.OwnerURL + " made-up" + strings.Repeat("\na line of SQL", 500) + " the details'; end $$"
	status, output := runApplication(t, "adopt --application shop --yes", "DATABASE_URL="+d.OwnerURL, "ADMIN_DATABASE_PASSWORD=made-up", asApplication+"="+migration)
	require.Equal(t, operator.ExitFailedWork, status, output)
	require.Regexp(t, "the reason .* the details", output)
	require.NotContains(t, output, d.Owner.Password)
	require.NotContains(t, output, "made-up")
	require.Less(t, len(output), 2048, "Kubernetes keeps this much of a failed container's log")
}
