//go:build integration

package coordination_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
)

func TestPool_AResultMayBeReadSlowly(t *testing.T) {
	t.Parallel()
	pace := patient()
	pace.SilentPeer = time.Second
	a := openPlain(t, sdkConfig(adopted(t)), coordination.WithTiming(pace))
	rows, err := a.pool.Query(t.Context(), `select repeat('x', 1000) from generate_series(1, 30000)`)
	require.NoError(t, err)

	<-time.After(4 * pace.SilentPeer) // the buffers are full
	rows.Close()

	require.NoError(t, rows.Err())
}
