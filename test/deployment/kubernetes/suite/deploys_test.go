//go:build infrastructure

package suite_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// The partner takes three seconds for a charge, and each worker runs two orders at a time. With a batch of orders unfinished, every
// worker is therefore in the middle of a step at any moment, and further orders are queued.

// deployUnderLoad runs a deploy while orders run, are queued and wait. deploy gets the IDs of those that wait. Afterwards their goods
// arrive, and every order must succeed, with each step called once. It returns the IDs of the orders that did not wait.
func (s *shop) deployUnderLoad(t *testing.T, deploy func(waiting []string)) (orders []string) {
	waiting := s.preorder(t)
	orders = scenario.UnderLoad(t, s.database, s.order, func() {
		scenario.Await(t, "orders are running and queued", func() bool {
			return scenario.Query[int](t, s.database, `select count(distinct status) from dbos.workflow_status
				where queue_name = 'orders' and status in ('PENDING', 'ENQUEUED')`) == 2
		})
		deploy(waiting)
	})
	for _, id := range waiting {
		require.NoError(t, s.post(t.Context(), "/preorders/"+id+"/in-stock"))
	}
	s.requireEachStepOnce(t, slices.Concat(orders, waiting))
	return orders
}

// requireEachStepOnce waits for orders, and requires that each has succeeded and has called each of its steps once.
func (s *shop) requireEachStepOnce(t *testing.T, orders []string) {
	scenario.RequireSuccess(t, s.database, orders)
	callers := s.callers(t)
	for _, id := range orders {
		require.Len(t, callers["/charges/"+id], 1, "charges for %s", id)
		require.Len(t, callers["/shipments/"+id], 1, "shipments of %s", id)
	}
}

// preorder returns the IDs of new orders that have been charged, and wait for their goods.
func (s *shop) preorder(t *testing.T) (ids []string) {
	for range 3 {
		id := "preorder-" + strings.ToLower(rand.Text()[:10])
		require.NoError(t, s.post(t.Context(), "/preorders/"+id))
		ids = append(ids, id)
	}
	scenario.Await(t, "the preorders have been charged", func() bool {
		return len(ids) == scenario.Query[int](t, s.database, `select count(distinct workflow_uuid) from dbos.operation_outputs where workflow_uuid = any($1)`, ids)
	})
	return ids
}

// callers returns the pods that have called each path of the partner, once for each call.
func (s *shop) callers(t *testing.T) map[string][]string {
	found := map[string][]string{}
	for _, request := range s.recorded(t) {
		found[request.Path] = append(found[request.Path], request.Agent)
	}
	return found
}

// rollOutImage applies the image of a role, and waits until the pods that it replaces are gone.
func (s *shop) rollOutImage(t *testing.T, role string) {
	old := s.workerNames(t, "shop")
	s.release(t, s.releaseOf(role))
	scenario.Await(t, "the old workers are gone", func() bool {
		return !slices.ContainsFunc(s.pods(t, s.namespace, ""), func(p pod) bool { return slices.Contains(old, p.Metadata.Name) })
	})
	require.Equal(t, s.releaseOf(role), s.Running(t))
}

func (s *shop) versionsOf(t *testing.T, ids []string) []string {
	return scenario.Query[[]string](t, s.database, `select array(select distinct application_version from dbos.workflow_status
		where workflow_uuid = any($1) order by 1)`, ids)
}

func (s *shop) deployRepeatsNoStep(t *testing.T) {
	orders := s.deployUnderLoad(t, func(waiting []string) {
		s.requireEveryRequestAnswered(t, "/orders/"+waiting[0], func() { s.rollOutImage(t, images.ShopRebuilt) })
	})
	callers := s.callers(t)
	handedOver := func(id string) bool { return callers["/charges/"+id][0] != callers["/shipments/"+id][0] }
	require.True(t, slices.ContainsFunc(orders, handedOver), "no worker was stopped in the middle of an order")
}

// requireEveryRequestAnswered has a pod call a route of the shop's Service twenty times a second while change runs.
func (s *shop) requireEveryRequestAnswered(t *testing.T, route string, change func()) {
	service := get[struct {
		Spec struct {
			ClusterIP string
			Ports     [1]struct{ Port int }
		}
	}](t, s.kubernetes, s.path("services", s.apps["shop"].Name)).Spec
	target := "http://" + net.JoinHostPort(service.ClusterIP, fmt.Sprint(service.Ports[0].Port)) + route
	s.call(t, http.MethodPut, s.fixture("recorder", "/calls?url="+url.QueryEscape(target)))
	change()
	var calls struct {
		Answered int
		Failures []string
	}
	require.NoError(t, json.Unmarshal(s.call(t, http.MethodDelete, s.fixture("recorder", "/calls")), &calls))
	require.Empty(t, calls.Failures, "requests during the rollout")
	require.Positive(t, calls.Answered)
	t.Logf("the Service answered all %d requests", calls.Answered)
}

func (s *shop) newVersionGetsAllWork(t *testing.T) { s.moveWork(t, images.ShopNext, "shop-v2") }

func (s *shop) rollbackGetsAllWork(t *testing.T) { s.moveWork(t, "shop", "shop-v1") }

// moveWork deploys the image of another version, and requires that all unfinished work moves to it.
func (s *shop) moveWork(t *testing.T, role, version string) {
	s.deployUnderLoad(t, func(waiting []string) {
		require.NotContains(t, s.versionsOf(t, waiting), version)
		s.rollOutImage(t, role)
		scenario.Await(t, "all unfinished work has the version "+version, func() bool {
			return scenario.Query[bool](t, s.database, `select bool_and(application_version = $1) from dbos.workflow_status
				where name = 'checkout' and status <> 'SUCCESS'`, version)
		})
		require.Equal(t, []string{version}, s.versionsOf(t, waiting))
	})
}

func (s *shop) breakingDeployIsRefused(t *testing.T) {
	old := s.workerNames(t, "shop")
	s.deployUnderLoad(t, func(waiting []string) {
		require.NoError(t, s.releaseOf(images.ShopRenamed).Write(s.options.TerraformDir))
		said, err := terraform.ApplyContextE(t, t.Context(), s.options)
		require.Error(t, err, "the apply of code that has renamed a finished step")
		_, refusal, _ := strings.Cut(said, "The replay check refused")
		for _, named := range append([]string{"charge", "pay"}, waiting...) {
			require.Contains(t, refusal, named, "the apply printed:\n%s", said)
		}
		t.Log("The replay check refused" + refusal)
	})
	require.Equal(t, old, s.workerNames(t, "shop"))
	require.Equal(t, []scenario.Replica{{Ready: true}, {Ready: true}}, s.Replicas(t, "shop"))
}

// The image that was refused is accepted once the workers of the waiting orders stay.
func (s *shop) keptVersionFinishesItsWork(t *testing.T) {
	var preorders []string
	s.configure(t, fmt.Sprintf(`earlier_versions = { "shop-v1" = { digest = %q } }`, s.digests["shop"]))
	s.deployUnderLoad(t, func(waiting []string) {
		preorders = waiting
		require.Equal(t, []string{"shop-v1"}, s.versionsOf(t, waiting))
		s.rollOutImage(t, images.ShopRenamed)
	})
	require.Equal(t, []string{"shop-v1"}, s.versionsOf(t, preorders))
	require.Equal(t, []string{"shop-v3"}, s.versionsOf(t, []string{s.requireAnOrderIsShipped(t)}), "the version of new work")
	require.Equal(t, "shop-v3", scenario.Query[string](t, s.database, `select workflow_coordination.current_version()`))
}
