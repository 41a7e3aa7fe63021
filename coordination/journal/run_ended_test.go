package journal_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/runfence"
)

func TestBatching_RefusesOnlyTheCallOfARunThatHasBeenEnded(t *testing.T) {
	t.Parallel()
	w, fence := newWriters(t), runfence.New(nil)
	defer fence.Close()
	run := fence.Begin("one", nil)
	run.End()
	ctx := context.WithValue(t.Context(), runfence.Key{}, run)
	for range 20 {
		refused := make(chan error, 1)
		w.succeed(t, func() {
			refused <- w.pool.QueryRow(ctx, `insert into shop.written default values returning n`).Scan(nil)
		})
		require.ErrorIs(t, <-refused, runfence.ErrEnded)
	}
}
