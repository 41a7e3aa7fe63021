package journal_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
)

// Each trigger is damaged alone, because some share a function, and one must not hide the loss of
// another.
func TestMigrate_RestoresEachTriggerOfTheJournal(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]string{
		"Dropped":  "drop trigger %[2]s on %[1]s",
		"Disabled": "alter table %[1]s disable trigger %[2]s",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			owner := d.Connect(t, d.OwnerURL)
			type trigger struct{ Table, Name string }
			enabled := func() []trigger {
				rows, err := owner.Query(t.Context(), `select t.tgrelid::regclass::text, t.tgname::text from pg_trigger t
					where t.tgfoid in (select oid from pg_proc where pronamespace = 'workflow_coordination'::regnamespace
					                      and proname not in ('guard_write', 'refuse_older', 'note_row'))
					  and t.tgenabled <> 'D' order by 1, 2`)
				require.NoError(t, err)
				list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[trigger])
				require.NoError(t, err)
				return list
			}
			all := enabled()
			require.Contains(t, all, trigger{"dbos.workflow_status", "workflow_end_notice"})
			for _, one := range all {
				d.Exec(t, d.OwnerURL, fmt.Sprintf(damage, one.Table, one.Name))
				d.Migrate(t)
				assert.Contains(t, enabled(), one)
			}
		})
	}
}

func TestMigrate_ReplacesTheEarlierTriggersOnClaims(t *testing.T) {
	t.Parallel()
	c, _ := withQueue(t, configure("", ""))
	const triggers = `select array(select pg_get_triggerdef(oid) from pg_trigger where not tgisinternal order by 1)`
	current := one[[]string](t, c.owner, triggers)
	c.exec(t, `drop function workflow_coordination.decide_claim cascade`)
	for trigger, function := range map[string]string{
		"workflow_paused": "skip_paused", "workflow_priority": "yield_to_priority", "workflow_serial": "await_move",
		"workflow_wanted": "await_handover", "workflow_within_limits": "admit_start",
	} {
		c.exec(t, fmt.Sprintf(`create function workflow_coordination.%[2]s() returns trigger language plpgsql as 'begin return null; end';
			create trigger %[1]s before update on dbos.workflow_status for each row execute function workflow_coordination.%[2]s()`, trigger, function))
	}
	c.db.Migrate(t)
	require.Equal(t, current, one[[]string](t, c.owner, triggers))
}
