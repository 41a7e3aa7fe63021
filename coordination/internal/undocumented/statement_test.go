package undocumented_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/undocumented"
)

func TestClaimAtMost_KeepsTheHeadOfTheQueue(t *testing.T) {
	t.Parallel()
	for most, want := range [][]string{{}, {"a"}, {"a", "b"}, {"a", "b"}} {
		args := []any{"PENDING", []string{"a", "b"}}
		undocumented.ClaimAtMost(args, most)
		require.Equal(t, []any{"PENDING", want}, args)
	}
}
