package workflowtest

import "github.com/kesita/platform/coordination/journal"

// Script replaces the function of every step with this name, in all workflows. Each try of such a
// step gets the next of the results, and the last result is repeated indefinitely. Without results,
// Script restores the real function.
//
// Each result is either an error or a value of the step's result type; any other value fails the
// test. A scripted error is retried under the same rules as a real one, so wrap it with
// workflow.Transient to test retries.
//
// The built-in steps are named "send TOPIC", "receive TOPIC", "set KEY", "get KEY", "start
// WORKFLOW", "await WORKFLOW", "enqueue WORKFLOW", "cancel", "now" and workflow.SleepStep. For
// workflow.AwaitAll and workflow.AwaitFirst, script the steps of the children.
func (k *Kit) Script(step string, results ...any) { k.scripts[step] = results }

// ScriptInMemory is like [Kit.Script], but does nothing with the option [OnDatabase]. Use it for
// the steps of workflow.RunTransaction, so that one test can run both in memory and on a database.
// In memory, a transaction without a script fails the test.
func (k *Kit) ScriptInMemory(step string, results ...any) {
	if _, in := k.store.(*memory); in {
		k.Script(step, results...)
	}
}

// Tries returns how often steps with this name were tried, in all workflows together. Scripted
// tries count, but replayed checkpoints do not.
func (k *Kit) Tries(step string) int { return k.tries[step] }

type crash int

const (
	none crash = iota
	before
	inside
	cancelled
)

// CrashBefore simulates a crash of the worker just before a step with this name is next tried. The
// workflow is then replayed, as it would be by another worker. Each call plans one crash, and the
// test fails at its end if no workflow has reached it.
func (k *Kit) CrashBefore(step string) { k.plan(step, before) }

// CrashIn is like [Kit.CrashBefore], but the crash comes after the step has run and before its
// checkpoint is written. The step therefore runs twice, and a transaction is rolled back and
// repeated. Use it to test that a step is idempotent.
func (k *Kit) CrashIn(step string) { k.plan(step, inside) }

// CancelIn cancels the workflow that next tries a step with this name, as that try begins. With
// workflow.StopOnCancel, the step's function gets a context that has ended. Without it, the function
// runs as usual. Either way its result is discarded. The test fails at its end if no workflow has
// reached the step.
func (k *Kit) CancelIn(step string) { k.plan(step, cancelled) }

func (k *Kit) plan(step string, c crash) {
	k.crashes[step] = append(k.crashes[step], c)
	k.t.Cleanup(func() {
		if len(k.crashes[step]) > 0 {
			k.t.Errorf("workflowtest: no workflow came to the crash or cancellation at the step %q", step)
		}
	})
}

// try implements workflow.Rehearsal.Try.
func (k *Kit) try(step string, body func() (any, error)) (any, error) {
	c := none
	if planned := k.crashes[step]; len(planned) > 0 {
		c, k.crashes[step] = planned[0], planned[1:]
	}
	if c == before {
		return nil, journal.ErrTaken
	}
	if c == cancelled {
		if err := k.store.Transact(k.t.Context(), func(tx journal.Tx) error { return tx.Cancel(k.t.Context(), k.running) }); err != nil {
			k.abort(err)
		}
	}
	k.tries[step]++
	out, err := k.play(step, body)
	if c == inside {
		return nil, journal.ErrTaken
	}
	return out, err
}

func (k *Kit) play(step string, body func() (any, error)) (any, error) {
	script := k.scripts[step]
	if len(script) == 0 {
		return body()
	}
	if len(script) > 1 {
		k.scripts[step] = script[1:]
	}
	if err, is := script[0].(error); is {
		return nil, err
	}
	return script[0], nil
}
