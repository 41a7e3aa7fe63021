package placement_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/placement"
)

func in(home string) func(context.Context, string) (bool, error) {
	return func(ctx context.Context, database string) (bool, error) {
		if database == "silent" {
			<-ctx.Done()
			return false, ctx.Err()
		}
		return database == home, nil
	}
}

func away(context.Context, string) (bool, error) { return false, io.EOF }

func TestASilentDatabaseDelaysNoKeyOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it also fails when a question is never ended
		found, err := placement.New("silent", "b", "c").Of(context.WithoutCancel(t.Context()), "harbour", in("b"))
		require.NoError(t, err)
		require.Equal(t, "b", found)
	})
}

func TestOnlyAKeyThatWasFoundIsRemembered(t *testing.T) {
	list := placement.New("a", "b")
	of := func(has func(context.Context, string) (bool, error)) string {
		found, err := list.Of(t.Context(), "harbour", has)
		require.NoError(t, err)
		return found
	}
	require.Equal(t, "b", of(in("none")))
	require.Equal(t, "a", of(in("a")))
	require.Equal(t, "a", of(away))
	_, err := list.Of(t.Context(), "quay", away)
	require.ErrorIs(t, err, io.EOF)
}

func TestAListOfOneAsksNothingAndAnEmptyOneIsAnError(t *testing.T) {
	_, err := placement.New("a").Of(t.Context(), "harbour", away)
	require.NoError(t, err)
	_, err = placement.New[string]().Of(t.Context(), "harbour", in("a"))
	require.Error(t, err)
}
