//go:build infrastructure

package terraform_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

const small = "testdata/environment"

// The client repeats what Azure asks it to repeat, and what is broken for a moment.
func TestAnApplySurvivesWhatIsWorthRepeating(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	terraform := prepare(t, cloud, small)
	cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.Environment, Times: 1, Answer: &arm.Problem{Status: http.StatusTooManyRequests, Code: "TooManyRequests", Message: "later", RetryAfter: "0"}})
	cloud.Fault(arm.Fault{Method: http.MethodGet, Type: catalog.Workspace, Times: 1, Answer: &arm.Problem{Status: http.StatusInternalServerError, Code: "InternalServerError", Message: "broken", RetryAfter: "0"}})
	cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.Environment, Skip: 1, Times: 1, Delay: 2 * time.Second})
	require.NoError(t, terraform.Apply(t.Context()))
	requireNoChange(t, terraform)
	var answers []int
	for _, request := range cloud.Requests() {
		if request.Method == http.MethodPut && strings.Contains(request.Path, "managedEnvironments") {
			answers = append(answers, request.Status)
		}
	}
	require.Equal(t, []int{http.StatusTooManyRequests, http.StatusCreated}, answers)
}

// A refusal ends the apply with Azure's own words; the next apply goes on from there.
func TestTheNextApplyCompletesWhatAFaultInterrupted(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]arm.Fault{
		"AConflict": {Answer: arm.Conflict("AnotherOperationInProgress", "somebody else is at it")},
		"ARefusal":  {Answer: arm.Refuse("SubscriptionNotRegistered", "not yet")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cloud := azure.Start(t, azure.Options{})
			terraform := prepare(t, cloud, small)
			fault.Method, fault.Type, fault.Times = http.MethodPut, catalog.Environment, 1
			cloud.Fault(fault)
			require.ErrorContains(t, terraform.Apply(t.Context()), fault.Answer.Message)
			require.NoError(t, terraform.Apply(t.Context()))
			requireNoChange(t, terraform)
		})
	}
}
