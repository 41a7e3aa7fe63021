//go:build integration

package data_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/installation"
	"github.com/kesita/platform/test/harness"
)

// The release's kesita stands for an API that nobody has rebuilt: it submits, answers and reads with the API's login throughout.
func TestRollingUpgrade_BothVersionsShareTheWorkAndARollbackFinishesIt(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Rolling, func(t *testing.T, r compat.Release) {
		old, current := installation.Build(t, r.Tree(t)), installation.Build(t, compat.Checkout(t))
		i := installation.New(t, r.Tree(t), old)
		before := i.MustSubmit(old, "granite")
		oldWorkers := i.StartWorkers(old)
		askedBefore := i.Ask(old)
		require.NoError(t, i.FinishWork(old, before))

		t.Log("the migration runs while old workers have work, and they go on afterwards")
		during := i.MustSubmit(old, "marble")
		i.Must(current, "owner", "migrate")
		require.NoError(t, i.FinishWork(old, during))
		require.NoError(t, i.FinishWork(old, i.MustSubmit(current, "slate")))
		oldWorkers.Stop()

		t.Log("an old worker starts on the new schema, and a new one takes over from it")
		newWorkers := handOver(t, i, old, current, "basalt")
		require.NoError(t, i.Answer(old, askedBefore))
		askedAfter := i.Ask(current)
		newWorkers.Stop()

		t.Log("the rollback runs the old migration again, and an old worker takes over from a new one")
		i.Must(old, "owner", "migrate")
		i.Must(current, "owner", "migrate")
		oldWorkers = handOver(t, i, current, old, "gneiss")
		i.Must(old, "owner", "migrate")
		require.NoError(t, i.Answer(old, askedAfter))
		require.NoError(t, i.FinishWork(old, i.MustSubmit(old, "quartz")))

		t.Log("the upgrade is tried again")
		i.Must(current, "owner", "migrate")
		i.StartWorkers(current)
		oldWorkers.Stop()
		require.NoError(t, i.FinishWork(current, i.MustSubmit(old, "flint")))
		awaitNoErrors(t, i, current)
	})
}

// handOver has workers of from begin some work. Workers of to start beside them, and finish it when they are killed. It returns those.
func handOver(t *testing.T, i *installation.Installation, from, to installation.Programs, word string) installation.Workers {
	work := i.MustSubmit(from, word)
	hold := i.Hold(work)
	first := i.StartWorkers(from)
	harness.Await(t, "the first workers have reached the locks", hold.BlocksBoth)
	second := i.StartWorkers(to)
	for _, api := range []installation.Programs{from, to} {
		task, err := i.SubmitTask(api, "Both versions are running.")
		require.NoError(t, err)
		require.NoError(t, i.FinishTask(api, task, "versions"))
	}
	i.Crash(first)
	hold.Release()
	require.NoError(t, i.FinishWork(from, work))
	require.NoError(t, i.FinishWork(to, work))
	return second
}
