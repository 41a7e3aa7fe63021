package workflow_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

func keptIn(home string) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, database string) (bool, error) {
		if database == "silent" {
			<-ctx.Done()
			return false, ctx.Err()
		}
		return database == home, nil
	}
}

func unreachable(context.Context, string) (bool, error) { return false, io.EOF }

func TestASilentDatabaseDelaysNoKeyOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it also fails when a question is never ended
		found, err := workflow.NewDatabases("silent", "b", "c").Of(context.WithoutCancel(t.Context()), "harbour", keptIn("b"))
		require.NoError(t, err)
		require.Equal(t, "b", found)
	})
}

func TestOnlyAKeyThatWasFoundIsRemembered(t *testing.T) {
	list := workflow.NewDatabases("a", "b")
	of := func(has func(context.Context, string) (bool, error)) string {
		found, err := list.Of(t.Context(), "harbour", has)
		require.NoError(t, err)
		return found
	}
	require.Equal(t, "b", of(keptIn("none")))
	require.Equal(t, "a", of(keptIn("a")))
	require.Equal(t, "a", of(unreachable))
	_, err := list.Of(t.Context(), "quay", unreachable)
	require.ErrorIs(t, err, io.EOF)
}

func TestAListOfOneAsksNothingAndAnEmptyOneIsAnError(t *testing.T) {
	_, err := workflow.NewDatabases("a").Of(t.Context(), "harbour", unreachable)
	require.NoError(t, err)
	_, err = workflow.NewDatabases[string]().Of(t.Context(), "harbour", keptIn("a"))
	require.Error(t, err)
}
