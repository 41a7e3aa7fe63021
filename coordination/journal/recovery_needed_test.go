package journal_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness/fixture"
)

// sharedSQL adds the child "account", which the fork "copy" of "first" has started. They ended long ago.
// "user" is another fork of "first".
const sharedSQL = `insert into dbos.workflow_status (workflow_uuid, name, status, created_at, completed_at, forked_from, parent_workflow_id) values
	('first', 'order', 'ERROR', 1, 2, null, null), ('copy', 'order', 'SUCCESS', 3, 6, 'first', null), ('account', 'open', 'SUCCESS', 4, 5, null, 'copy'),
	('user', 'order', 'DELAYED', 7, null, 'first', null)`

func TestDeletion_KeepsAChildThatAnUnfinishedWorkflowShares(t *testing.T) {
	t.Parallel()
	const bySDK = `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, child_workflow_id) values ('user', 0, 'open', 'account')`
	for name, share := range map[string]func(*testing.T, *fixture.Database){
		"SDK": func(t *testing.T, d *fixture.Database) { d.Exec(t, d.OwnerURL, bySDK) },
		"BeforeTheMigration": func(t *testing.T, d *fixture.Database) {
			d.Exec(t, d.OwnerURL, `drop trigger workflow_shared_child on dbos.operation_outputs;`+bySDK)
			d.Migrate(t)
		},
		"Start": func(t *testing.T, d *fixture.Database) {
			require.True(t, one[bool](t, d.Connect(t, d.OwnerURL),
				`select workflow_coordination.start_workflow($1, 'v', 'q', 'open', 'account', '0', '{}', 'user')`, fixture.Application))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			owner, executor := d.Connect(t, d.OwnerURL), d.Executor(t, time.Hour.Milliseconds())
			retire := func() {
				one[int](t, d.As(t, executor), `select deleted from workflow_coordination.retire_workflows($1, 1000, 10, 0, '')`, executor)
			}
			d.Exec(t, d.OwnerURL, sharedSQL)
			share(t, d)

			err := journal.NewOperator(owner).Erase(t.Context(), []string{"account", "copy"})
			require.ErrorIs(t, err, journal.ErrRequest)
			require.ErrorContains(t, err, `"account" is a child of "user"`)
			require.Equal(t, "account copy first user", remaining(t, owner))

			d.Exec(t, d.OwnerURL, `update dbos.workflow_status set forked_from = null where workflow_uuid = 'user'`)
			require.NoError(t, journal.NewOperator(owner).Erase(t.Context(), []string{"first"}))
			require.Equal(t, "account user", remaining(t, owner))
			retire()
			require.Equal(t, "account user", remaining(t, owner))

			d.Exec(t, d.OwnerURL, `update dbos.workflow_status set status = 'SUCCESS' where workflow_uuid = 'user'`)
			retire()
			require.Equal(t, "user", remaining(t, owner))
			require.Zero(t, one[int](t, owner, `select count(*) from workflow_coordination.shared_child`))
		})
	}
}

func TestErase_KeepsTheChildrenOfAnUnfinishedChildThatItKeeps(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	owner := d.Connect(t, d.OwnerURL)
	d.Exec(t, d.OwnerURL, `insert into dbos.workflow_status (workflow_uuid, status, created_at, forked_from, parent_workflow_id) values
		('first', 'ERROR', 1, null, null), ('copy', 'PENDING', 2, 'first', null), ('own', 'SUCCESS', 3, null, 'copy'), ('account', 'PENDING', 3, null, 'copy'),
		('check', 'SUCCESS', 4, null, 'account'), ('user', 'PENDING', 5, null, null);
		insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, child_workflow_id) values ('user', 0, 'open', 'account')`)
	require.NoError(t, journal.NewOperator(owner).Erase(t.Context(), []string{"first"}))
	require.Equal(t, "account check user", remaining(t, owner))
}

func remaining(t *testing.T, owner *pgx.Conn) string {
	t.Helper()
	return one[string](t, owner, `select string_agg(workflow_uuid, ' ' order by workflow_uuid) from dbos.workflow_status`)
}
