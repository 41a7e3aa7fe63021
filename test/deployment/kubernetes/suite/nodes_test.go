//go:build infrastructure

package suite_test

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/cluster"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// The drain selects only the product's workers, because a named cluster may run other things on the node.
func (s *staging) nodeIsDrained(t *testing.T) {
	victim := s.victim(t)
	name, app := victim.Spec.NodeName, s.apps["product"]
	drain := []string{"drain", name, "--pod-selector", app.Selector, "--delete-emptydir-data"}
	s.kubectl(t, "label", "node", name, *label, "--overwrite") // tells make kubernetes what to uncordon after an interrupt
	t.Cleanup(func() { s.kubectl(t, "uncordon", name) })

	// With its peer gone and no room for a replacement, the victim is the last worker, and the budget must protect it.
	s.kubectl(t, "create", "quota", "no-room", "--hard=pods=0", "--namespace", s.namespace)
	scenario.Await(t, "the quota is in force", func() bool {
		return len(get[struct {
			Status struct{ Used map[string]string }
		}](t, s.kubernetes, s.path("resourcequotas", "no-room")).Status.Used) > 0
	})
	for _, worker := range s.workers(t, "product") {
		if worker.Metadata.UID != victim.Metadata.UID {
			s.call(t, http.MethodDelete, worker.path())
		}
	}
	scenario.Await(t, "the budget is used up", func() bool {
		return get[struct {
			Status struct{ DisruptionsAllowed int }
		}](t, s.kubernetes,
			"/apis/policy/v1/namespaces/"+s.namespace+"/poddisruptionbudgets/"+app.Name).Status.DisruptionsAllowed == 0
	})
	scenario.Await(t, "a drain is refused", func() bool {
		said, err := s.tryKubectl("", append(drain, "--timeout=3s")...)
		require.Error(t, err, "the last worker was drained: %s", said)
		return strings.Contains(said, "would violate the pod's disruption budget") // on a busy machine, it may time out before it asks
	})
	require.False(t, get[pod](t, s.kubernetes, victim.path()).terminating(), "the last worker was evicted")

	s.kubectl(t, "delete", "quota", "no-room", "--namespace", s.namespace)
	s.AwaitReady(t)
	s.interrupt(t, victim, func() {
		fewest := s.fewestReady(t, "product", func() { s.kubectl(t, append(drain, "--timeout=10m")...) })
		require.Positive(t, fewest, "ready workers during the drain")
	})
	s.AwaitReady(t)
	for _, worker := range s.workers(t, "product") {
		require.NotEqual(t, name, worker.Spec.NodeName)
	}
}

func (s *staging) nodeIsCutOff(t *testing.T) {
	victim := s.victim(t)
	own := cluster.Find(os.Getenv("KUBECONFIG"))
	if own == nil {
		// The nodes of a named cluster are not the suite's to disconnect. The worker loses its network, and the node keeps its own.
		s.interrupt(t, victim, func() { s.strike(t, victim, "disconnect") })
		s.call(t, http.MethodDelete, victim.path())
		s.AwaitReady(t)
		return
	}
	t.Cleanup(func() { require.NoError(t, own.Connect(context.WithoutCancel(t.Context()))) })
	nodeIsReady := func() bool {
		return isReady(get[node](t, s.kubernetes, "/api/v1/nodes/"+victim.Spec.NodeName).Status.Conditions)
	}
	s.interrupt(t, victim, func() { require.NoError(t, own.Disconnect(t.Context(), victim.Spec.NodeName)) })
	scenario.Await(t, "Kubernetes notices the lost node", func() bool { return !nodeIsReady() })
	scenario.Await(t, "the lost worker is replaced", func() bool {
		return !slices.ContainsFunc(s.workers(t, "product"), func(p pod) bool { return p.Spec.NodeName == victim.Spec.NodeName })
	})
	s.AwaitReady(t)
	require.NoError(t, own.Connect(t.Context()))
	scenario.Await(t, "the node is back", nodeIsReady)
	s.RequireOnce(t, s.Submit(t))
}
