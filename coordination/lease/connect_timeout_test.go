package lease_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
)

func TestPoolConfig_KeepsAShorterConnectTimeout(t *testing.T) {
	t.Parallel()
	id := lease.Identity{ExecutorID: uuid.New(), Timing: timing.Production()}
	for parameter, want := range map[string]time.Duration{"": 5 * time.Second, "connect_timeout=2": 2 * time.Second, "connect_timeout=60": 5 * time.Second} {
		config, err := id.PoolConfig("postgres://shop@127.0.0.1:1,127.0.0.1:2/shop?"+parameter, 1)
		require.NoError(t, err)
		require.Equal(t, want, config.ConnConfig.ConnectTimeout, parameter)
	}
}
