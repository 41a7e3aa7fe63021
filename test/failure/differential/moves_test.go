//go:build integration

package differential_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
)

// Plain DBOS leaves all work with its version, so a move to code in which a recorded name means another step is worse.
func TestWorkDoesNotMoveToReplacedOrSwappedAnonymousSteps(t *testing.T) {
	t.Parallel()
	seeds, err := parseSeeds(quickSeeds)
	require.NoError(t, err)
	w := newWorld(t, program.Generate(seeds[0]), true)
	started := w.program.Rounds[0].Workflows
	for i, workflow := range started {
		w.submit(workflow, w.replicas[i%len(w.replicas)])
	}
	require.True(t, w.await("has not reached its stop", func() []string { return w.unsettled(1, started) }))
	for _, r := range w.replicas {
		w.stop(r)
	}
	o := harness.Watch(t, w.database)
	o.Exec(t, `update workflow_coordination.executor set expires_at = now() where state = 'active'`) // after a stubborn step
	const versions = `select coalesce(string_agg(distinct application_version, ' '), '') from dbos.workflow_status join dbos.operation_outputs using (workflow_uuid)
		where status in ('PENDING', 'ENQUEUED') and function_name like '%.anonymousStep.func_'`
	require.Equal(t, program.Version, o.Text(t, versions), "an unfinished workflow must have recorded an anonymous step")

	for version, edit := range map[string]*strings.Replacer{
		"replaced": strings.NewReplacer("even(", "third(", "odd(", "fourth("),
		"swapped":  strings.NewReplacer("r.even(", "r.odd(", "r.odd(", "r.even("),
	} {
		report := w.replay("move", w.starter(buildEdited(t, "anonymous.go", edit.Replace), version)).Logs()
		require.Equal(t, program.Version, o.Text(t, versions), report)
		require.Contains(t, report, `dbos.WithStepName("main.run.anonymousStep.func`)
	}
	report := w.replay("move", w.starter(w.rebuilt, "rebuilt")).Logs()
	require.Equal(t, "rebuilt", o.Text(t, versions), report)
}
