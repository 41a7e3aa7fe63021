package console_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Filling the member space would take 20 GB, so this test replaces the estimate.
func TestMetrics_ShowMultixactMembersAboveHalfOfTheSpace(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	const gauge = `kesita_multixact_members{application="kesita-shop"} `
	require.Contains(t, askAsScaler(t, s.options(), "/metrics").Body.String(), gauge+"0\n")
	s.exec(`create or replace function workflow_coordination.multixact_members(p_least_ids bigint) returns bigint language sql as 'select 3300000000'`)
	require.Contains(t, askAsScaler(t, s.options(), "/metrics").Body.String(), gauge+"3.3e+09\n")
}
