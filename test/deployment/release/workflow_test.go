//go:build infrastructure

package release_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/release/actions"
)

// job is one of any workflow; text has its variables and steps.
type job struct {
	name, environment, text string
	on                      any
	minutes                 int
}

func jobs(t *testing.T) (all []job) {
	files, err := filepath.Glob(source + "/.github/workflows/*.yml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		w := actions.ReadWorkflow(t, source, strings.TrimSuffix(filepath.Base(file), ".yml"))
		for name, one := range w.Jobs {
			all = append(all, job{filepath.Base(file) + ": " + name, one.Environment, fmt.Sprint(w.Env, one.Env, one.Steps), w.On, one.Minutes})
		}
	}
	return all
}

func TestNoJobThatRunsTestsOrTerraformHasTheSigningKey(t *testing.T) {
	t.Parallel()
	for _, j := range jobs(t) {
		if j.environment == "signing" {
			require.NotRegexp(t, `make |go test|\.ci/run|terraform `, j.text, j.name)
			require.Equal(t, strings.Count(j.text, "release promote"), strings.Count(j.text, "release promote --only sign"), j.name)
		} else {
			// The credentials of the job's own environment take the place of Azure's federated identity.
			text := strings.NewReplacer("secrets.KUBECONFIG_FILE", "", "secrets.DOCKER_CONFIG_FILE", "").Replace(j.text)
			require.NotRegexp(t, `secrets\.|KESITA_\w+_KEY\b`, text, j.name)
		}
	}
}

func TestNoEnvironmentPlansAnother(t *testing.T) {
	t.Parallel()
	other := map[string]string{"staging": "production", "review": "staging", "production-plan": "staging", "production": "staging"}
	for _, j := range jobs(t) {
		if name, plans := other[j.environment]; plans {
			require.NotContains(t, strings.ToLower(j.text), name, j.name)
		}
	}
}

func TestProductionIsAppliedAfterItsCommitAndFromTheCheckedPlan(t *testing.T) {
	t.Parallel()
	for _, j := range jobs(t) {
		if j.environment == "production" {
			require.Contains(t, fmt.Sprint(j.on), "push:map[branches:[main]", j.name)
			require.Regexp(t, `apply -input=false plan\n`, j.text)
		} else if j.environment != "staging" {
			require.NotContains(t, j.text, " apply", j.name)
		}
	}
	w := actions.ReadWorkflow(t, source, "production")
	require.Contains(t, w.Jobs["plan"].If, "&& inputs.approve == ''", "an approval makes no second plan")
	require.Equal(t, "${{ inputs.approve != '' }}", w.Jobs["apply"].If, "a push only plans")
	require.Contains(t, fmt.Sprint(w.Jobs["plan"]), "kesita release promote --only plan")
}

// A job that GitHub cancels prints no reason, and leaves the state locked.
func TestJobsThatApply_OutlastTheModulesWaits(t *testing.T) {
	t.Parallel()
	// The default waits on Azure, in minutes. Those on Kubernetes are no longer in sum.
	const migration, earlier, replay, output, rollout = 65, 20, 35, 5, 20
	for _, j := range jobs(t) {
		if j.environment == "staging" || j.environment == "production" {
			require.Greater(t, j.minutes, migration+earlier+replay+output+rollout, j.name)
			require.Contains(t, read(t, source, ".github/actions/kubernetes/aws.sh"), fmt.Sprint("--duration-seconds ", 60*j.minutes), j.name)
		}
	}
}

func TestGitIgnoresNoFileThatAWorkflowNeeds(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"backend.hcl", "site.auto.tfvars", "foundation.auto.tfvars.json", ".terraform.lock.hcl", "evidence.json"} {
		ignored, err := exec.Command("git", "-C", source, "check-ignore", production+"/"+name, "environments/staging/workers/"+name,
			kubernetesProduction+"/"+name, kubernetesStaging+"/"+name).Output()
		require.EqualError(t, err, "exit status 1", "%s", ignored)
	}
}

func TestThePageNamesAllThatTheWorkflowsNeed(t *testing.T) {
	t.Parallel()
	page := read(t, source, "docs/release-pipeline.md")
	for _, name := range []string{"workflows/staging", "workflows/review", "workflows/production", "actions/azure/action"} {
		for _, found := range regexp.MustCompile(`(?: vars\.| secrets\.|variables\)\.| environment: )([\w-]+)`).FindAllStringSubmatch(read(t, source, ".github", name+".yml"), -1) {
			require.Contains(t, page, "`"+found[1]+"`")
		}
	}
}
