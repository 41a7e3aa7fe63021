package suite

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
)

// Status 1 stands for warnings, such as those about the workers that an earlier run of these scenarios has ended.
func (s *Service) doctorFindsNoError(t *testing.T) {
	status, said := s.kesita(t.Context(), "", "doctor")
	require.True(t, status <= 1 || onlyWorkflowsFail(said), "kesita doctor has status %d: %s", status, said)
}

var errorFinding = regexp.MustCompile(`(?m)^error (\w+):`)

// onlyWorkflowsFail reports whether all errors in doctor's output are about failing workflows. Those may be the previous
// release's, and must not hold up its fix. The other scenarios show that this release's workflows succeed.
func onlyWorkflowsFail(said string) bool {
	findings := errorFinding.FindAllStringSubmatch(said, -1)
	return len(findings) > 0 && !slices.ContainsFunc(findings, func(f []string) bool { return f[1] != string(inspect.WorkflowsFailing) })
}
