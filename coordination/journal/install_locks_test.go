package journal_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestTheUpgradeFromVersion10DeadlocksWithNoTransactionOfAClientOrWorker(t *testing.T) {
	t.Parallel()
	for name, tables := range map[string][2]string{
		"Send":    {"dbos.workflow_status", "workflow_coordination.wait"},
		"Suspend": {"workflow_coordination.wait", "dbos.workflow_status"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			d.Exec(t, d.OwnerURL, `drop index workflow_coordination.wait_retrying;
				alter table workflow_coordination.recent_start drop column number;
				drop index workflow_coordination.recent_start_partition;
				create function workflow_coordination.admit_start() returns integer return 0`)
			migrator, observer := d.Connect(t, d.OwnerURL), d.Connect(t, d.OwnerURL)
			pid := migrator.PgConn().PID()
			busy, err := d.Connect(t, d.OwnerURL).Begin(t.Context())
			require.NoError(t, err)
			_, err = busy.Exec(t.Context(), "select from "+tables[0])
			require.NoError(t, err)

			installed := make(chan error, 1)
			go func() {
				installed <- pgx.BeginFunc(t.Context(), migrator, func(tx pgx.Tx) error {
					return journal.ThisBuild().Install(t.Context(), tx, fixture.Application)
				})
			}()
			harness.Await(t, "the migration waits", func() bool {
				return one[bool](t, observer, `select exists (
					select from pg_stat_activity where pid = $1 and wait_event in ('relation', 'PgSleep'))`, pid)
			})
			_, err = busy.Exec(t.Context(), "select from "+tables[1])
			require.NoError(t, busy.Rollback(t.Context()))
			require.NoError(t, <-installed)
			require.NoError(t, err)
		})
	}
}
