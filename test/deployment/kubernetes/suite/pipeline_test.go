//go:build infrastructure

package suite_test

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/release/actions"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const productionRoot = "environments/kubernetes/production"

// Each of these builds on the ones before it. The first release already runs.
var pipelineSteps = []scenario.Step[*pipeline]{
	{Name: "NoUserHasMoreThanItsPart", Run: (*pipeline).rightsAreNarrow},
	{Name: "TheNetworkPolicySelectsTheWorkers", Run: (*pipeline).policySelectsTheWorkers},
	{Name: "ASecondReleaseIsReviewedApprovedAndApplied", Run: (*pipeline).secondRelease},
	{Name: "AFailedApplyLeavesTheOldWorkersRunning", Run: (*pipeline).applyFails},
	{Name: "ARollbackIsApprovedAfterTheFailedApply", Run: (*pipeline).rollBack},
}

func TestPipeline(t *testing.T) {
	c := begin(t, "pipeline")
	c.prepare(t)
	p := c.setUpPipeline(t)
	p.propose(t, 1)
	p.deploy(t, "release", 1)
	p.first = strings.TrimSpace(p.Do(t, "git rev-parse main"))
	p.live = p.production.open(t, p.production.document())
	scenario.Run(t, p, pipelineSteps)
}

// pipeline is a repository whose workflows deploy to a staging and a production in the cluster.
type pipeline struct {
	*actions.Repository
	// The tests see staging as its user, and production as the administrator.
	staging, production *site
	// state is the namespace of production's state.
	state       string
	stagingUser user
	users       teamUsers

	// These are set once the first release runs. first is its commit.
	first string
	live  *staging
}

// setUpPipeline follows the section on Kubernetes in docs/release-pipeline.md.
func (c *kubernetes) setUpPipeline(t *testing.T) *pipeline {
	p := &pipeline{Repository: actions.New(t, root, filepath.Join(*folder, "kesita"), release.PlatformKubernetes)}
	p.Copy(t, "modules infra/kubernetes 'environments/kubernetes/*.tf'")

	staging := c.surround(t, "staging", "product", "corpus")
	state := c.createNamespace(t, "staging-state", "restricted")
	p.stagingUser = c.newUser(t, state, "staging")
	staging.grant(t, state, teamUsers{p.stagingUser, p.stagingUser, p.stagingUser}, "product", "corpus")
	staging.writeFoundation(t, filepath.Join(p.Root, stagingRoot), state, staging.bundledServices(nil))
	restricted := *staging
	restricted.kubernetes = c.as(t, p.stagingUser.kubeconfig)
	p.staging = &restricted

	p.production = c.newSite(t, "production")
	p.production.nameless = true
	p.production.furnish(t, "product", "corpus")
	p.state = c.createNamespace(t, "production-state", "restricted")
	p.users = teamUsers{c.newUser(t, p.state, "review"), c.newUser(t, p.state, "plan"), c.newUser(t, p.state, "apply")}
	p.production.grant(t, p.state, p.users, "product", "corpus")
	policy := map[string]any{"from": []map[string]string{{"namespace": "monitoring"}, {"cidr": "192.0.2.0/24"}}}
	p.production.writeFoundation(t, filepath.Join(p.Root, productionRoot), p.state, p.production.bundledServices(policy))

	for environment, u := range map[string]user{"staging": p.stagingUser, "review": p.users.review, "production-plan": p.users.plan, "production": p.users.apply} {
		p.Secrets[environment]["KUBECONFIG_FILE"] = actions.Read(t, u.kubeconfig)
	}
	for _, environment := range []string{stagingRoot, productionRoot} {
		p.Do(t, "terraform -chdir="+environment+" init -backend-config=backend.hcl")
	}
	p.Begin(t)
	return p
}

// propose takes a build through staging to its pull request, the branch release. The images were built beforehand, because the cluster
// cannot pull from the pipeline's registries.
func (p *pipeline) propose(t *testing.T, build int) {
	p.Instead["kesita release build --out release"] = "cp -r '" + images.Build(*folder, build) + "' release"
	p.Run(t, "staging/build", "main")
	clone, _ := p.Run(t, "staging/deploy", "main")

	// The job verify would start this suite once more, so its scenarios run here. After the first build, two of them make the report.
	steps := slices.DeleteFunc(deployedSteps(), func(s step) bool {
		return build > 1 && s.Name != "TheReleaseRunsAsItIsConfigured" && s.Name != "BothServicesDoTheirWork"
	})
	p.staging.options = p.stagingUser.in(filepath.Join(clone, stagingRoot))
	p.staging.inspect(t)
	seen := expect(t, p.Root, names(steps))
	seen.about(t, p.staging, func() { seen.add(scenario.Run(t, p.staging.open(t, p.staging.document()), steps)) })
	require.False(t, t.Failed(), "staging has not passed")
	seen.Finished = time.Now().UTC()
	scenario.WriteReport(t, filepath.Join(p.Kept, "report", "report.json"), seen.Evidence)

	p.Run(t, "staging/propose", "main")
}

// merge checks and merges a pull request, and returns the ID of the run that has planned it.
func (p *pipeline) merge(t *testing.T, branch string) (id string) {
	p.Run(t, "review/check", branch)
	p.Do(t, "git merge --ff-only "+branch)
	return p.Plan(t)
}

// deploy takes a pull request to production, and requires that the images of a build run there and that nothing is left to apply.
func (p *pipeline) deploy(t *testing.T, branch string, build int) {
	clone, said, err := p.Approve(t, p.merge(t, branch))
	require.NoError(t, err, said)
	p.production.options = p.users.plan.in(filepath.Join(clone, productionRoot))
	if p.live == nil {
		p.production.inspect(t)
	}
	wanted, err := release.Read(images.Build(*folder, build))
	require.NoError(t, err)
	require.Equal(t, wanted, p.production.Running(t))
	scenario.RequireEmptyPlan(t, p.production.options)
}

// keepsWorking requires that production has two ready workers while change runs, and completes the tasks from before and after it once.
func (p *pipeline) keepsWorking(t *testing.T, change func()) {
	tasks := p.live.Submit(t)
	require.GreaterOrEqual(t, p.production.fewestReady(t, "product", change), 2, "ready workers")
	p.live.RequireOnce(t, append(tasks, p.live.Submit(t)...))
}

func (p *pipeline) rightsAreNarrow(t *testing.T) {
	workers := p.production.namespace
	for _, c := range []struct {
		user
		namespace, action string
	}{
		{p.users.review, workers, "get secrets"},
		{p.users.review, workers, "get pods --subresource=log"},
		{p.users.review, workers, "get configmaps/authority"},
		{p.users.review, p.state, "update secrets"},
		{p.users.plan, workers, "get secrets"},
		{p.users.plan, workers, "patch deployments"},
		{p.users.apply, workers, "create rolebindings"},
		{p.stagingUser, workers, "list pods"},
		{p.stagingUser, p.state, "list secrets"},
	} {
		said, _ := p.production.tryKubectl("", append([]string{"--kubeconfig", c.kubeconfig, "--namespace", c.namespace, "auth", "can-i"}, strings.Fields(c.action)...)...)
		require.Regexp(t, `(?m)^no\b`, said, "may %s %s in %s?", c.name, c.action, c.namespace)
	}
}

func (p *pipeline) policySelectsTheWorkers(t *testing.T) {
	s := p.production
	policy := get[struct {
		Spec struct {
			PodSelector struct{ MatchLabels map[string]string }
			Ingress     []struct{ Ports [1]struct{ Port int } }
		}
	}](t, s.kubernetes, "/apis/networking.k8s.io/v1/namespaces/"+s.namespace+"/networkpolicies/"+s.apps["product"].Name).Spec
	var selector, selected []string
	for name, value := range policy.PodSelector.MatchLabels {
		selector = append(selector, name+"="+value)
	}
	for _, one := range s.pods(t, s.namespace, strings.Join(selector, ",")) {
		selected = append(selected, one.Metadata.Name)
	}
	require.Equal(t, s.workerNames(t, "product"), selected)
	require.Len(t, policy.Ingress, 2)
	for _, rule := range policy.Ingress {
		require.Equal(t, 8080, rule.Ports[0].Port)
	}
}

// Corpus does not change, so the review reads the pod of its replay check.
func (p *pipeline) secondRelease(t *testing.T) {
	p.propose(t, 2)
	p.keepsWorking(t, func() { p.deploy(t, "release", 2) })
}

// The release has passed in staging. In production, a quota lets its Jobs run and refuses its rollout.
func (p *pipeline) applyFails(t *testing.T) {
	s := p.production
	p.propose(t, 3)
	p.Do(t, "git switch release")
	configure(t, filepath.Join(p.Root, productionRoot), `timeouts = { update = "30s" }`) // instead of twenty minutes
	p.Do(t, "git commit --all --amend --no-edit; git switch main")
	s.kubectl(t, "create", "quota", "no-rollout", "--hard=count/replicasets.apps=0", "--namespace", s.namespace)

	old, id := s.workerNames(t, "product"), p.merge(t, "release")
	p.keepsWorking(t, func() {
		_, said, err := p.Approve(t, id)
		require.Error(t, err, "the apply of a release that cannot roll out")
		require.Contains(t, said, `service["product"].kubernetes_deployment_v1.this,`, "the apply failed, but not at the rollout")
	})
	require.Equal(t, old, s.workerNames(t, "product"))
	_, err := s.try(t, http.MethodGet, s.path("configmaps", s.apps["product"].Name+"-rollout"))
	require.ErrorContains(t, err, "404", "without this ConfigMap, no two plans are alike")

	_, said, err := p.Approve(t, id)
	require.Error(t, err, "a second approval of the plan that has failed")
	require.Contains(t, said, "Saved plan is stale")
}

// It reverts two releases, so that the workers change. The quota does not hinder that, because their ReplicaSet still exists.
func (p *pipeline) rollBack(t *testing.T) {
	p.Do(t, "git switch --create rollback\nfor COMMIT in $(git rev-list "+p.first+"..main); do\n"+
		actions.Block(t, root, "release-pipeline.md", "git revert")+"done\ngit switch main")
	p.keepsWorking(t, func() { p.deploy(t, "rollback", 1) })
}
