//go:build infrastructure

package suite_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/release/actions"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// A worker runs two orders at a time. One load of eight orders therefore needs four workers, and two loads need more than are allowed.
const fewestWorkers, mostWorkers = 2, 5

// Each of these builds on the ones before it.
var autoscalingSteps = []scenario.Step[*scaled]{
	{Name: "SwitchingTheAutoscalerOnReplacesNoPod", Run: (*scaled).isSwitchedOn},
	{Name: "TheWorkersFollowTheBacklogAndRepeatNoStep", Run: (*scaled).followsTheBacklog},
	{Name: "ADeployKeepsTheAutoscalersChoice", Run: (*scaled).deployKeepsTheChoice},
	{Name: "APlanFromBeforeTheBacklogRepeatsNoStep", Run: (*scaled).oldPlanRepeatsNoStep},
}

func TestAutoscaling(t *testing.T) {
	c := begin(t, "autoscaling")
	c.prepare(t)
	c.installKEDA(t) // first, so that it is removed last
	s := &scaled{shop: c.deployShop(t, "scaled")}
	c.resolve(t, "keda-operator", s.namespace, s.namespace+"-console")
	s.users = teamUsers{c.newUser(t, s.namespace, "review"), c.newUser(t, s.namespace, "plan"), c.newUser(t, s.namespace, "apply")}
	s.grant(t, s.namespace, s.users, "shop")
	scenario.Run(t, s, autoscalingSteps)
}

// scaled is a shop whose workers KEDA scales.
type scaled struct {
	*shop
	users teamUsers
}

// plan saves a plan, as the pipeline does, and returns a function that applies it. Both have the rights of the guide.
func (s *scaled) plan(t *testing.T) (apply func()) {
	terraform.RunTerraformCommandContext(t, t.Context(), s.users.plan.in(s.options.TerraformDir), "plan", "-input=false", "-no-color", "-out=plan")
	return func() {
		terraform.RunTerraformCommandContext(t, t.Context(), s.users.apply.in(s.options.TerraformDir), "apply", "-input=false", "-no-color", "plan")
	}
}

func (s *scaled) planAndApply(t *testing.T) {
	apply := s.plan(t)
	apply()
}

func (s *scaled) requireEmptyPlan(t *testing.T) {
	scenario.RequireEmptyPlan(t, s.users.plan.in(s.options.TerraformDir))
}

// awaitWorkers waits until exactly that many workers exist, and all are ready.
func (s *scaled) awaitWorkers(t *testing.T, count int) {
	scenario.Await(t, fmt.Sprintf("%d workers run", count), func() bool {
		pods := s.pods(t, s.namespace, s.apps["shop"].Selector)
		return len(pods) == count && countServing(pods) == count
	})
}

func (s *scaled) isSwitchedOn(t *testing.T) {
	old := s.workerNames(t, "shop")
	s.configure(t, fmt.Sprintf("replicas = { min = %d, max = %d }\nautoscaling = { scale_down_after_seconds = 45 }", fewestWorkers, mostWorkers))
	s.planAndApply(t)
	name := s.apps["shop"].Name
	s.kubectl(t, "wait", "scaledobject/"+name, "--namespace", s.namespace, "--for=condition=Ready", "--timeout=5m")
	s.kubectl(t, "wait", "hpa/keda-hpa-"+name, "--namespace", s.namespace, "--for=condition=ScalingActive", "--timeout=5m")
	require.Equal(t, old, s.workerNames(t, "shop"))
	s.requireEmptyPlan(t)
}

// underBacklog runs change while a backlog keeps the most workers busy. It then halves the load until a worker has been removed, and ends
// it. Every order must succeed, with each step called once, and the fewest workers must remain.
func (s *scaled) underBacklog(t *testing.T, change func()) {
	var further []string
	s.deployUnderLoad(t, func([]string) {
		further = scenario.UnderLoad(t, s.database, s.order, func() {
			s.awaitWorkers(t, mostWorkers)
			scenario.Await(t, "every worker has run a step", func() bool {
				callers := slices.Concat(slices.Collect(maps.Values(s.callers(t)))...)
				return !slices.ContainsFunc(s.workerNames(t, "shop"), func(worker string) bool { return !slices.Contains(callers, worker) })
			})
			change()
		})
		scenario.Await(t, "a worker is removed while orders run", func() bool { return len(s.pods(t, s.namespace, s.apps["shop"].Selector)) < mostWorkers })
	})
	s.requireEachStepOnce(t, further)
	s.awaitWorkers(t, fewestWorkers)
	s.requireEmptyPlan(t)
}

func (s *scaled) followsTheBacklog(t *testing.T) {
	s.underBacklog(t, func() { s.requireEmptyPlan(t) })
}

// The same apply changes the ScaledObject, to which KEDA has written in the meantime.
func (s *scaled) deployKeepsTheChoice(t *testing.T) {
	folder := s.options.TerraformDir
	actions.Write(t, strings.Replace(actions.Read(t, folder, "main.tf"), "after_seconds = 45", "after_seconds = 50", 1), folder, "main.tf")
	require.NoError(t, s.releaseOf(images.ShopRebuilt).Write(folder))
	s.underBacklog(t, func() {
		require.GreaterOrEqual(t, s.fewestReady(t, "shop", func() { s.planAndApply(t) }), mostWorkers, "ready workers during the deploy")
	})
	require.Equal(t, s.releaseOf(images.ShopRebuilt), s.Running(t))
	require.Equal(t, "50", s.output(t, "get", "hpa/keda-hpa-"+s.apps["shop"].Name, "--namespace", s.namespace,
		"--output=jsonpath={.spec.behavior.scaleDown.stabilizationWindowSeconds}"))
}

// The provider sends the whole Deployment, so this apply writes back the fewest workers, which its plan has read.
func (s *scaled) oldPlanRepeatsNoStep(t *testing.T) {
	require.NoError(t, s.releaseOf("shop").Write(s.options.TerraformDir))
	apply := s.plan(t)
	s.underBacklog(t, func() {
		fewest := s.fewestReady(t, "shop", apply)
		t.Logf("at least %d workers were ready during the deploy", fewest)
		require.GreaterOrEqual(t, fewest, fewestWorkers, "ready workers during the deploy")
		s.awaitWorkers(t, mostWorkers)
	})
	require.Equal(t, s.releaseOf("shop"), s.Running(t))
}
