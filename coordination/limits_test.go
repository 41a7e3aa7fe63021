package coordination_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestOpen_RefusesValuesThatTheDatabaseCannotTake(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	for want, spoil := range map[string]func(*coordination.Config){
		"name contains a NUL character":         func(c *coordination.Config) { c.Queues[0].Name = "a\x00" },
		"name is 3000 bytes, the limit is 500":  func(c *coordination.Config) { c.Queues[0].Name = strings.Repeat("x", 3000) },
		"which is reserved":                     func(c *coordination.Config) { c.Queues[0].Name = "kesita-probe-1" },
		"concurrency must be at least 1":        func(c *coordination.Config) { c.Queues[0].Concurrency = 0 },
		"concurrency is 2147483648 workflows":   func(c *coordination.Config) { c.Queues[0].Concurrency = math.MaxInt32 + 1 },
		"open workflows of a partition must be": func(c *coordination.Config) { c.Queues[0].OpenPerPartition = -1 },
		"rate must have at least 1 start":       func(c *coordination.Config) { c.Queues[0].Rate.Starts = 5 },
		"partition is 2147483648 workflows":     func(c *coordination.Config) { c.Queues[0].PerPartition = math.MaxInt32 + 1 },
		"build version is not valid UTF-8":      func(c *coordination.Config) { c.BuildVersion = "\xff" },
		"build revision contains a NUL":         func(c *coordination.Config) { c.BuildRevision = "\x00" },
		"JournalConnections must be at least 2": func(c *coordination.Config) { c.JournalConnections = -1 },
		"retention must be at least 12s":        func(c *coordination.Config) { c.Retention = -time.Hour },
	} {
		c := config(d)
		spoil(&c)
		_, err := coordination.Open(t.Context(), c)
		require.ErrorContains(t, err, want)
		require.ErrorIs(t, err, coordination.ErrConfiguration, want)
		require.ErrorIs(t, err, workflow.ErrRequest, want)
	}
}

func TestLaunch_NamesEachRegistrationThatWasRefused(t *testing.T) {
	t.Parallel()
	r := open(t, config(fixture.Copy(t)))
	nothing := func(workflow.Context, any) (any, error) { return nil, nil }
	for _, name := range []string{"a\x00", "kesita.probe"} {
		workflow.Register(r, name, nothing)
	}
	workflow.Register[any, any](r, "none", nil)
	err := r.Launch(t.Context())
	require.ErrorContains(t, err, "workflow name contains a NUL character")
	require.ErrorContains(t, err, `workflow name begins with "kesita.probe"`)
	require.ErrorContains(t, err, "register none: function is nil")
	require.Equal(t, coordination.ExitConfiguration, coordination.Diagnose(err).ExitCode)
}
