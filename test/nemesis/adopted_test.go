//go:build nightly

package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/nemesis/checker"
)

// routesSQL counts the combinations of login and pooler among the admitted sessions that use TLS.
const routesSQL = `select count(distinct (s.login, s.pooled)) = 4 from workflow_coordination.session s join pg_stat_ssl t on t.pid = s.pid and t.ssl`

// Stragglers with each login, directly and through the pooler, write until their sessions are ended, and then try new ones.
func TestTheSessionFenceHoldsAgainstStragglers(t *testing.T) {
	t.Parallel()
	o := small()
	o.Adopted, o.Stragglers, o.Rate = true, 8, 1
	scenario{o, []string{checker.RuleFence, checker.RuleTogether}, func(ctx context.Context, k *striker) error {
		var guards int
		require.NoError(t, k.s.ask(ctx, &guards, `select count(*) from pg_trigger where tgname like 'workflow\_%guard'`))
		require.Zero(t, guards)
		if err := k.await(ctx, routesSQL); err != nil {
			return err
		}
		return pause(ctx, 10*time.Second)
	}}.run(t)
}
