package coordination_test

import (
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

func TestValidate_AppliesTheDefaultsAsOpenDoes(t *testing.T) {
	c := coordination.Config{Application: "shop", Version: "shop-v1", DatabaseURL: "postgres://localhost/shop"}
	require.NoError(t, c.Validate(), "a zero Timing stands for the production timing")
	t.Setenv("DBOS__VMID", "another")
	require.ErrorIs(t, c.Validate(), coordination.ErrOverride, "a nil Environ stands for the process's")
}

// pgx masks a password only where it recognises one, and it recognises none of these.
func TestInvalidDatabaseURL_IsNeverQuoted(t *testing.T) {
	t.Parallel()
	r := open(t, config(fixture.Copy(t)))
	for _, url := range []string{"host=localhost password = Pl4nted port=x", "password=two Pl4nted"} {
		c := coordination.Config{Application: "shop", Version: "shop-v1", DatabaseURL: url, Timing: pace()}
		service := migrate.Service{Application: "shop", Schema: "shop"}
		for name, err := range map[string]error{
			"Validate":   c.Validate(),
			"NewContext": errorFrom(coordination.NewContext(t.Context(), dbos.Config{AppName: "shop", DatabaseURL: url})),
			"OpenPool":   errorFrom(r.OpenPool(t.Context(), url, 1)),
			"PoolConfig": errorFrom(lease.Identity{}.PoolConfig(url, 1)),
			"OpenClient": errorFrom(workflow.OpenClient(t.Context(), url, "shop", "shop-v1")),
			"Migrate":    errorFrom(migrate.Run(t.Context(), migrate.Config{OwnerURL: url, Service: service})),
			"Bootstrap":  migrate.Bootstrap{AdminURL: url}.Create(t.Context()),
		} {
			t.Run(name, func(t *testing.T) {
				require.Error(t, err)
				require.NotContains(t, err.Error(), "Pl4nted")
				require.ErrorContains(t, err, "not a valid connection string")
				require.Equal(t, coordination.ExitConfiguration, coordination.Diagnose(err).ExitCode)
			})
		}
	}
}

func errorFrom[T any](_ T, err error) error { return err }

func TestNegativePartitionLimit_IsAWarning(t *testing.T) {
	t.Parallel()
	c := config(fixture.Copy(t))
	c.Queues = []coordination.Queue{{Name: "negative", Concurrency: 1, PerPartition: -1}, {Name: "unlimited", Concurrency: 1}}
	r := launch(t, c, single)
	require.Equal(t, 1, r.log.count(event.Startup, event.VariableSuspect))
}

func TestValidate_AcceptsAShortVersion(t *testing.T) {
	t.Parallel()
	c := coordination.Config{Application: "shop", DatabaseURL: "postgres://localhost/shop"}
	require.ErrorIs(t, c.Validate(), coordination.ErrConfiguration)
	for _, c.Version = range []string{"v1", "2"} {
		require.NoError(t, c.Validate())
	}
}
