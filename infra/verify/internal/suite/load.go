package suite

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// batch is how many workflows are submitted together.
const batch = 8

// UnderLoad runs change while it keeps a batch of workflows unfinished, and returns the IDs of all that it submitted. submit submits one.
func UnderLoad(t *testing.T, database *pgxpool.Pool, submit func(context.Context) (id string, err error), change func()) (ids []string) {
	var open []string
	refill := func() (err error) {
		open, err = unfinished(t.Context(), database, open)
		for err == nil && len(open) < batch {
			var id string
			id, err = submit(t.Context())
			ids, open = append(ids, id), append(open, id)
		}
		return err
	}
	require.NoError(t, refill())
	done, result := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		defer func() { result <- err }()
		for next := time.Tick(time.Second); err == nil; {
			select {
			case <-next:
				err = refill()
			case <-done:
				return
			}
		}
	}()
	var failure error
	func() {
		defer func() { close(done); failure = <-result }() // also if change fails the test
		change()
	}()
	require.NoError(t, failure, "keep up the load")
	return ids
}
