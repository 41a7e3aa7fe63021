//go:build infrastructure

package release_test

import (
	"encoding/json"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/deployment/release/actions"
)

func TestAReleaseGoesFromAMergeToProductionAndBack(t *testing.T) {
	t.Parallel()
	p := prepare(t)
	first := p.propose(t)
	p.Do(t, "git merge release")
	p.deploy(t, first)

	t.Run("ACommitOfDigestsMakesNoOtherImages", func(t *testing.T) { require.Equal(t, first, p.build(t)) })
	t.Run("ThePageOnDeployingPushesTheSameImages", func(t *testing.T) { p.pushByHand(t, first) })
	t.Run("ThePageReadsTheEvidence", func(t *testing.T) {
		command := regexp.MustCompile("`(jq [^`]+)`").FindStringSubmatch(read(t, source, "docs/release.md"))[1]
		require.Contains(t, p.Do(t, "cd "+production+"; "+command), first["product"])
	})

	p.Do(t, "git switch --create feature; echo more >README.md; git add README.md; git commit --message second; git switch main")
	_, said := p.Run(t, "review/changes", "feature")
	require.Equal(t, "production=unchanged\n", said)
	p.Do(t, "git merge feature")
	second := p.propose(t)
	require.NotEqual(t, first, second)
	_, said = p.Run(t, "review/changes", "release")
	require.Empty(t, said)

	p.Do(t, "git switch --create reviewed release; git rm "+withoutMetrics+"; git commit --message metrics; git switch main")
	asked := len(p.site.Cloud.Requests())
	reviewed, said := p.Run(t, "review/check", "reviewed")
	require.Regexp(t, `against +https://management.azure.com`, said)
	t.Run("APullRequestShowsItsPlanAndReadsNoSecret", func(t *testing.T) {
		require.Regexp(t, `(?s)pr create .*pr comment 7 .*`+first["product"]+`" -> "\S+`+second["product"], read(t, p.Kept, "gh"))
		for _, request := range p.site.Cloud.Requests()[asked:] {
			require.Equal(t, "GET", request.Method, "%v", request)
		}
		for _, login := range []string{"administrator", "product_owner", "product_worker"} {
			require.NotContains(t, read(t, p.Kept, "state"), p.site.Password(login))
		}
	})
	t.Run("TheCheckRefuses", func(t *testing.T) { p.refusals(t, reviewed) })

	p.Do(t, "git merge release")
	applied := p.deploy(t, second)
	t.Run("APlanIsAppliedOnlyOnce", func(t *testing.T) {
		_, said, err := p.Approve(t, applied)
		require.Error(t, err)
		require.Contains(t, said, "Saved plan is stale")
	})
	p.Do(t, "COMMIT=HEAD\n"+actions.Block(t, source, "release-pipeline.md", "git revert"))
	t.Run("AnApprovalOfAnOlderCommitAppliesNothing", func(t *testing.T) {
		_, said, err := p.Approve(t, applied)
		require.Error(t, err)
		require.Contains(t, said, "diff --git a/"+production)
	})
	t.Run("RollbackIsGitRevert", func(t *testing.T) { p.deploy(t, first) })
}

func (p *pipeline) build(t *testing.T) release.Digests {
	p.Run(t, "staging/build", "main")
	built, err := release.Read(filepath.Join(p.Kept, "release"))
	require.NoError(t, err)
	return built
}

// pushByHand follows "Push their images" in docs/deploy.md, with a registry that is empty. The repository's kesita is a small one, so ours stands in.
func (p *pipeline) pushByHand(t *testing.T, wanted release.Digests) {
	folder, address := t.TempDir(), actions.Registry(t, true)
	write(t, `{"foundation": {"registry": {"login_server": "`+address+`"}}}`, folder, "workers/foundation.auto.tfvars.json")
	step := strings.ReplaceAll(actions.Block(t, source, "deploy.md", `registry="$(jq -r .foundation.registry.login_server workers/`), "go run ./cmd/kesita", "kesita")
	said, err := p.Shell(t, folder, "git clone --quiet "+p.Root+" kesita\n"+step)
	require.NoError(t, err, said)
	pushed, err := release.Read(filepath.Join(folder, "workers"))
	require.NoError(t, err)
	require.Equal(t, wanted, pushed)
	for name, digest := range pushed {
		p.Do(t, "curl --silent --fail --head http://"+address+"/v2/"+name+"/manifests/"+digest)
	}
}

// propose builds main and opens its pull request. The report between the two is written here, since only Azure gives one that counts;
// test/deployment/verify makes a real one.
func (p *pipeline) propose(t *testing.T) release.Digests {
	built := p.build(t)
	report, err := json.Marshal(release.Evidence{
		ResourceManager: "https://management.azure.com", Database: stagingDatabase, Digests: built, Passed: map[string]bool{"TheFenceHolds": true},
	})
	require.NoError(t, err)
	write(t, string(report), p.Kept, "report/report.json")
	p.Run(t, "staging/propose", "main")
	return built
}

// deploy plans and approves main, and returns the ID of the run that planned.
func (p *pipeline) deploy(t *testing.T, wanted release.Digests) (id string) {
	id = p.Plan(t)
	_, said, err := p.Approve(t, id)
	require.NoError(t, err, said)
	for _, service := range staging.Services() {
		worker := p.site.Cloud.Find(p.site.App(service)).Objects("properties", "template", "containers")[0]
		require.Equal(t, service+"@"+wanted[service], path.Base(worker.Text("image")))
	}
	return id
}

// spoiling are functions for the cases below. Each changes one thing of a pull request that passed.
const spoiling = `
edit() { jq "$2" "$1" >edited; mv edited "$1"; }
plan() { edit plan.json "first(.resource_changes[] | select(.address | test(\"$1\"))) |= ($2)"; }
app() { plan 'product.*container_app[.]' ".change.after.template[0] |= ($1)"; }
report() { jq "$1" "$KEPT/report/report.json" >report; kesita release sign --report report --from "$WORKERS"; }
stranger() { export KESITA_SIGNING_KEY=$(openssl genpkey -algorithm ed25519); }
`

func (p *pipeline) refusals(t *testing.T, folder string) {
	plan, seen := read(t, folder, "plan.json"), map[string]bool{}
	for _, c := range []struct{ name, rule, change string }{
		{"NoEvidence", "evidence-signed", `rm "$WORKERS/evidence.json"`},
		{"EditedEvidence", "evidence-signed", `edit "$WORKERS/evidence.json" '.payload |= (@base64d | sub("Fence"; "Hedge") | @base64)'`},
		{"EvidenceOfAStranger", "evidence-signed", `stranger; report .`},
		{"EvidenceOfTheStandIn", "evidence-staging", `report '.resource_manager = "https://" + env.ARM_METADATA_HOSTNAME'`},
		{"EvidenceOfAnotherDeployment", "evidence-staging", `report '.database |= sub("/providers"; "2/providers")'`},
		{"EvidenceOfAnotherSubscription", "evidence-staging", `report '.database |= sub("/1/"; "/2/")'`},
		{"EvidenceOfKubernetes", "evidence-staging", `report '.platform = "kubernetes"'`},
		{"ButNotEvidenceFromBeforeARestore", "", `edit environments/staging/workers/foundation.auto.tfvars.json '.foundation.database.resource_id += "-restored"'`},
		{"EvidenceOfTheReleaseBefore", "evidence-digests", `git checkout main -- "$WORKERS/evidence.json"`},
		{"AReportOfFewerImages", "evidence-digests", `report 'del(.digests.kesita)'`},
		{"AFailedTest", "evidence-passed", `report '.passed.Other = false'`},
		{"NoTest", "evidence-passed", `report '.passed = {}'`},
		{"ImagesThatAreNotInTheRegistry", "image-signed", `REGISTRY+=/other`},
		{"ImagesOfAStranger", "image-signed", `stranger; report .; KESITA_TRUSTED_KEYS=$(openssl pkey -pubout <<<"$KESITA_SIGNING_KEY")`},
		{"APlanWithATarget", "plan-complete", `edit plan.json '.complete = false'`},
		{"ADeletedServer", "plan-database", `jq '.resource_changes = [{type: "azurerm_postgresql_flexible_server", change: {actions: ["delete"]}}]' plan.json >more; set -- --plan more`},
		{"AReplacedDatabase", "plan-database", `plan terraform_data.migration '.type = "azurerm_postgresql_flexible_server_database"'`},
		{"OneReplica", "plan-replicas", `app '.min_replicas = 1'`},
		{"AnUnknownMaximum", "plan-replicas", `app 'del(.max_replicas)'`},
		{"AReplacedWorker", "plan-replicas", `plan 'corpus.*container_app[.]' '.change.actions = ["delete", "create"]'`},
		{"ADeletedWorker", "plan-replicas", `plan 'corpus.*container_app[.]' '.change = {actions: ["delete"], before: .change.before, after: null}'`},
		{"NoLivenessProbe", "plan-probes", `app '.container[0].liveness_probe = []'`},
		{"OneProbeForTwo", "plan-probes", `app '.container[0] |= (.liveness_probe = .readiness_probe)'`},
		{"AWorkerOfAnotherRelease", "plan-digests", `plan 'corpus.*container_app[.]' '.change.after = .change.before'`},
		{"AMigrationOfAnotherRelease", "plan-digests", `plan container_app_job '.change.after = .change.before'`},
		{"ASidecarByTag", "plan-digests", `app '.container += [{image: "example.com/agent:latest"}]'`},
		{"ButNotASidecarByDigest", "", `app '.container += [{image: ("example.com/agent@sha256:" + "a" * 64)}]'`},
		{"ADisabledAlert", "plan-alerts", `plan scheduled_query '.change.after.enabled = false'`},
		{"AnAlertThatReachesNobody", "plan-alerts", `plan scheduled_query '.change.after.action[0].action_groups = [null]'`},
		{"AMetricAlertThatReachesNobody", "plan-alerts", `plan metric_alert '.change.after.action = []'`},
		{"ADeletedMetricAlert", "plan-alerts", `plan metric_alert '.change = {actions: ["delete"], after: null}'`},
		{"ADeletedAlertOfOneService", "plan-alerts", `plan live_replicas/corpus '.change = {actions: ["delete"], after: null}'`},
	} {
		seen[c.rule] = true
		t.Run(c.name, func(t *testing.T) {
			write(t, plan, folder, "plan.json")
			p.requireRefusal(t, folder, production, c.change, c.rule)
		})
	}
	told := map[string]bool{"": true}
	for _, row := range regexp.MustCompile("(?m)^\\| `((?:evidence|image|plan)-\\w+)`").FindAllStringSubmatch(read(t, source, "docs/release.md"), -1) {
		told[row[1]] = true
	}
	require.Equal(t, seen, told, "the rules of the page")
}
