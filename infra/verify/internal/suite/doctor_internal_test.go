package suite

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyWorkflowsFail_ExcusesNoOtherError(t *testing.T) {
	t.Parallel()
	const failing = "\nerror workflows_failing: order\n  do: find the cause\n"
	require.True(t, onlyWorkflowsFail(failing+"\nwarning failed_workflows: order-1\n"))
	require.False(t, onlyWorkflowsFail(failing+"\nerror quarantined: order-2\n"))
	require.False(t, onlyWorkflowsFail("kesita: the database does not answer"))
}
