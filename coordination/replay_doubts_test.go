//go:build integration

package coordination_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/internal/closures"
)

const checks = "KESITA_REPLAY=check"

// twoSteps makes two anonymous steps. The options are for the first.
//
//go:noinline
func twoSteps[R any](a *plainApp, ctx dbos.Context, result R, options ...dbos.StepOption) error {
	_, first := dbos.RunAsStep(ctx, func(context.Context) (R, error) { a.count("first"); return result, nil }, options...)
	_, second := dbos.RunAsStep(ctx, func(context.Context) (string, error) { a.count("second"); return "", nil }, dbos.WithStepName("second"))
	return errors.Join(first, second)
}

const twoStepsName = "github.com/kesita/platform/coordination_test.twoSteps[...]"

func unnamed[R any](result R, options ...dbos.StepOption) call {
	return func(a *plainApp, ctx dbos.Context) error { return twoSteps(a, ctx, result, options...) }
}

// swapRecord makes the workers' record that of a build in which the two functions of twoSteps had each other's place.
func (d *deployment) swapRecord(t *testing.T) {
	t.Helper()
	d.editRecord(t, func(first, second []uint32) (_, _ []uint32) { return second, first })
}

// editRecord changes what the workers have recorded about the two functions of twoSteps. The tests of package closures and the
// differential test compare real builds.
func (d *deployment) editRecord(t *testing.T, edit func(first, second []uint32) (_, _ []uint32)) {
	t.Helper()
	var record closures.Record
	require.NoError(t, json.Unmarshal([]byte(d.o.Text(t, `select convert_from(record, 'UTF8') from workflow_coordination.closures where record is not null`)), &record))
	require.Contains(t, record, twoStepsName+".func2")
	for _, key := range []string{twoStepsName, "=" + twoStepsName} {
		record[key+".func1"], record[key+".func2"] = edit(record[key+".func1"], record[key+".func2"])
	}
	text, err := json.Marshal(record)
	require.NoError(t, err)
	d.o.Exec(t, `update workflow_coordination.closures set record = $1 where record is not null`, text)
}

func TestReplayCheck_DoubtsAnAnonymousStepWhoseNumberHasShifted(t *testing.T) {
	t.Parallel()
	plain, own := calls(unnamed(1), recvGo), managedCalls[string](unnamed(1), receiveGo)
	d, _ := deploy(t, []change{
		{name: "plain", before: plain, after: plain, steps: 3},
		{name: "own-steps", before: own, after: own, input: "", steps: 2},
		{name: "repaired", before: plain, after: calls(unnamed(1, dbos.WithStepName(twoStepsName+".func1")), recvGo), steps: 3},
	})
	require.Contains(t, d.replay(t, "v-2", after, checks).report, ": fits 3\n")

	d.swapRecord(t)
	shifted := d.replay(t, "v-1", after, checks)
	require.Equal(t, "doubtful", shifted.word("plain"), shifted.report)
	require.Equal(t, "doubtful", shifted.word("own-steps"), shifted.report)
	require.Equal(t, "fits", shifted.word("repaired"), shifted.report)

	d.o.Exec(t, `delete from workflow_coordination.closures`) // as after workers of an earlier release
	same, other := d.replay(t, "v-1", after, checks), d.replay(t, "v-2", after, checks)
	require.Zero(t, same.status, same.report)
	require.Contains(t, same.report, "no worker has recorded the code")
	require.Equal(t, "doubtful", other.word("plain"), other.report)
	require.Equal(t, "fits", other.word("repaired"), other.report)
}

func TestReplayCheck_OnlyTheSameVersionVouchesForAnAnonymousStep(t *testing.T) {
	t.Parallel()
	for reason, edit := range map[string]func(first, second []uint32) (_, _ []uint32){
		"edited or replaced":    func(_, second []uint32) (_, _ []uint32) { return []uint32{1}, second },
		"the same machine code": func(first, _ []uint32) (_, _ []uint32) { return first, first },
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			plain, own := calls(unnamed(1), recvGo), managedCalls[string](unnamed(1), receiveGo)
			d, old := deploy(t, []change{
				{name: "plain", before: plain, after: plain, steps: 3},
				{name: "own-steps", before: own, after: own, input: "", steps: 2},
				{name: "repaired", before: plain, after: calls(unnamed(1, dbos.WithStepName(twoStepsName+".func1")), recvGo), steps: 3},
			})
			require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
			d.editRecord(t, edit)
			require.Contains(t, d.replay(t, "v-1", after, checks).report, ": fits 3\n")

			moved := d.replay(t, "v-2", after, "KESITA_REPLAY=move")
			for _, id := range []string{"plain", "own-steps"} {
				_, line := moved.line(id)
				require.Contains(t, line, reason)
				require.Contains(t, line, `dbos.WithStepName("`+twoStepsName+`.func1")`)
				require.Equal(t, "v-1", d.o.Text(t, versionOf, id))
			}
			require.Equal(t, "v-2", d.o.Text(t, versionOf, "repaired"))
		})
	}
}

func TestReplayCheck_ComparesAStepWithTheBuildThatRecordedIt(t *testing.T) {
	t.Parallel()
	code := calls(unnamed(1), recvGo)
	d, old := deploy(t, []change{{name: "earlier", before: code, after: code, steps: 3}})
	require.NoError(t, dbos.Shutdown(old.sdk, patient().Shutdown))
	d.swapRecord(t)
	d.o.Exec(t, `update workflow_coordination.closures set digest = 'another build'`)
	d.changes = append(d.changes, change{name: "later", before: code, after: code, steps: 3})
	d.begin(t)
	checked := d.replay(t, "v-1", after, checks)
	require.Equal(t, "doubtful", checked.word("earlier"), checked.report)
	require.Equal(t, "fits", checked.word("later"), checked.report)
}

func TestReplayCheck_ReportsAndAcceptsEachKindOfDoubtSeparately(t *testing.T) {
	t.Parallel()
	reads := func(a *plainApp, ctx dbos.Context) error { _, _ = a.pool.Exec(ctx, "select 1"); return nil }
	d, _ := deploy(t, []change{{
		name: "three", before: calls(unnamed(sampleInvoice()), reads, recvGo), after: calls(unnamed(renamedTotal{}), reads, recvGo), steps: 3,
	}})
	d.swapRecord(t)
	for accepted, status := range map[string]int{"refuse": coordination.ExitRefused, "anonymous,outside": coordination.ExitRefused, "anonymous,field,outside": 0, "accept": 0} {
		checked := d.replay(t, "v-1", after, checks, "KESITA_REPLAY_DOUBTFUL="+accepted)
		require.Equal(t, status, checked.status, checked.report)
		if status != 0 {
			require.Regexp(t, `\[outside\] .*\[anonymous\] .*\[field\] `, checked.report)
			require.Contains(t, checked.report, "KESITA_REPLAY_DOUBTFUL=anonymous,field,outside.")
		}
	}
}

func TestReplayCheck_NamesAQueueThatIsRegisteredAfterTheLaunch(t *testing.T) {
	t.Parallel()
	enqueues := func(a *plainApp, ctx dbos.Context) error {
		var queue dbos.Queue
		if !a.Replaying() { // the check does not get beyond the launch
			queue, _ = dbos.RetrieveQueue(a.sdk, "unserved")
		}
		handle, err := dbos.RunWorkflow(ctx, leaf, "", dbos.WithQueue(queue), dbos.WithDelay(patient().Retention))
		if id, _ := dbos.GetWorkflowID(ctx); err == nil && id == "waits-for-it" {
			_, err = handle.GetResult()
		}
		return err
	}
	with := func(list ...call) code {
		return func(a *plainApp, name string) {
			_, err := dbos.RegisterQueue(a.sdk, "unserved")
			require.NoError(t, err)
			calls(list...)(a, name)
		}
	}
	d, _ := deploy(t, []change{
		{name: "waits-for-it", before: with(enqueues), steps: 1}, {name: "goes-on", before: with(enqueues, recvGo), steps: 2},
	})
	checked := d.replay(t, "v-1", before, checks)
	require.Regexp(t, `fits +waits-for-it .* the queue "unserved" .* before dbos.Launch`, checked.report)
	require.Regexp(t, `doubtful +goes-on .*\[queue\] the queue "unserved"`, checked.report)
	require.Zero(t, d.replay(t, "v-1", before, checks, "KESITA_REPLAY_DOUBTFUL=queue").status)
}

func TestReplayCheck_TheSameExecutableMayEndBeforeItsHistoryDoes(t *testing.T) {
	t.Parallel()
	deadline, pass := context.WithCancel(t.Context())
	polls := calls(func(a *plainApp, ctx dbos.Context) (err error) {
		for err == nil && deadline.Err() == nil {
			if err = a.step(ctx, "poll", nothing); err == nil {
				_, err = dbos.Sleep(ctx, time.Hour)
			}
		}
		return err
	})
	d, old := deploy(t, []change{{name: "polls", before: polls, after: polls, steps: 2}})
	pass()
	word, line := d.replay(t, "v-1", before, checks).line("polls")
	require.Equal(t, "fits", word, line)

	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	d.o.AwaitStatus(t, "SUCCESS", "polls")
}

func TestReplayCheck_TheEarlyEndOfOtherCodeIsAcceptedOnlyByName(t *testing.T) {
	t.Parallel()
	const accepts = "KESITA_REPLAY_DOUBTFUL=end"
	d, old := deploy(t, pick("ends-early", "own-ends-early", "renamed"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, anotherExecutable)
	require.Equal(t, "misfit", d.replay(t, "v-2", after, checks, "KESITA_REPLAY_DOUBTFUL=accept").word("ends-early"))

	moved := d.replay(t, "v-2", after, "KESITA_REPLAY=move", accepts)
	require.Equal(t, "moved", moved.word("ends-early"), moved.report)
	require.Equal(t, "misfit", moved.word("own-ends-early"))
	require.Equal(t, "misfit", moved.word("renamed"))
	d.launch(t, "v-2", after, func(c *coordination.Config) { c.Environ = []string{accepts} })
	d.o.AwaitStatus(t, "SUCCESS", "ends-early")
}
