//go:build infrastructure

// Package suite_test is the Terratest suite for Kubernetes. make kubernetes, make pipeline and make autoscaling each prepare a cluster
// and start one of its tests. See test/deployment/README.md.
package suite_test

import (
	"flag"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/verify/request"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const root = "../../../.."

var (
	folder   = flag.String("folder", "", "folder with the digests of the images and the program of examples/invoices")
	label    = flag.String("label", "", "KEY=VALUE for everything that must be removed afterwards; VALUE starts the names of namespaces")
	registry = flag.String("registry", "", "registry in the names of the images")
	only     = flag.String("only", "", "regular expression that chooses scenarios")
	deployed = flag.Bool("deployed", false, "test the staging that is deployed from the checkout, and create none")
	agents   = flag.Bool("agents", false, "send the signals to a team's own staging from privileged pods")
	report   = flag.String("report", "", "file for what kesita release sign signs")
	results  = flag.String("results", "", "folder for the logs of a deployment whose test failed")
)

// asked names a team's own staging.
var asked request.Request

func TestMain(m *testing.M) {
	asked.Declare(flag.CommandLine)
	os.Exit(m.Run())
}

type step = scenario.Step[*staging]

// Each of these lists runs in a deployment of its own, with its own database, beside the others.
var (
	releaseSteps = append(sharedSteps(),
		step{Name: "TheStateHoldsNoSecret", Run: (*staging).stateHoldsNoSecret},
		step{Name: "AnUpgradeUnderLoadAndItsRollbackLoseNothing", Run: (*staging).upgradeAndRollBack},
	)
	podSteps = []step{
		{Name: "APeerCompletesTheWorkOfAKilledPod", Run: (*staging).podIsKilled},
		{Name: "TheLivenessProbeRestartsAFrozenPod", Run: (*staging).podIsFrozen},
		{Name: "WorkSurvivesAnOutageOfTheDatabase", Run: (*staging).databaseIsOut},
	}
	alertSteps   = []step{{Name: "APoisonWorkflowRaisesASeverityOneNotification", Run: (*staging).poisonNotifies}}
	invoiceSteps = []scenario.Step[*site]{
		{Name: "TheInvoicesExampleMailsAReminder", Run: (*site).invoicesWork},
		{Name: "ASecondInstallationIsRefusedTheDatabase", Run: (*site).collisionIsRefused},
		{Name: "APartnersOutageReachesAlertmanager", Run: (*site).outageNotifies},
	}
	adoptedSteps = []scenario.Step[*shop]{
		{Name: "AnAdoptedApplicationRunsWithItsConsoleAndAlerts", Run: (*shop).runsAsAFullUser},
		{Name: "AnAdoptedApplicationIsVerifiedAndItsAlertDelivered", Run: (*shop).teamVerifies},
	}
	deploySteps = []scenario.Step[*shop]{
		{Name: "ADeployRepeatsNoStepAndRefusesNoRequest", Run: (*shop).deployRepeatsNoStep},
		{Name: "ADeployMovesAllWorkToANewVersion", Run: (*shop).newVersionGetsAllWork},
		{Name: "ADeployThatWouldBreakWorkflowsIsRefused", Run: (*shop).breakingDeployIsRefused},
		{Name: "ARollbackMovesAllWorkBack", Run: (*shop).rollbackGetsAllWork},
		{Name: "AKeptVersionFinishesTheWorkThatDoesNotFit", Run: (*shop).keptVersionFinishesItsWork},
	}
)

// These disturb every deployment on a node, so they follow releaseSteps when the other deployments have left it.
var nodeSteps = []step{
	{Name: "ADrainRespectsTheDisruptionBudget", Run: (*staging).nodeIsDrained},
	{Name: "APeerCompletesTheWorkOfANodeThatIsCutOff", Run: (*staging).nodeIsCutOff},
}

func sharedSteps() (steps []step) {
	for _, shared := range scenario.Steps() {
		steps = append(steps, step{Name: shared.Name, Run: func(s *staging, t *testing.T) {
			if shared.Name == scenario.RaisesAnAlert && !*deployed {
				s.Alerts = s.monitor(t)
			}
			shared.Run(s.Staging, t)
		}})
	}
	return steps
}

func names[D any](steps []scenario.Step[D]) (all []string) {
	for _, one := range steps {
		all = append(all, one.Name)
	}
	return all
}

func allNames() []string {
	return slices.Concat(names(slices.Concat(releaseSteps, podSteps, alertSteps, nodeSteps)), names(invoiceSteps), names(adoptedSteps), names(deploySteps))
}

func chosen[D any](steps []scenario.Step[D]) []scenario.Step[D] {
	return slices.DeleteFunc(slices.Clone(steps), func(s scenario.Step[D]) bool { return !regexp.MustCompile(*only).MatchString(s.Name) })
}

func requireAChoice(t *testing.T, scenarios []string) {
	require.True(t, slices.ContainsFunc(scenarios, regexp.MustCompile(*only).MatchString), "ONLY matches none of %v", scenarios)
}

// evidence collects the results of deployments that run at the same time.
type evidence struct {
	mu sync.Mutex
	release.Evidence
}

// expect starts the evidence with scenarios that have not passed yet. folder is in the repository whose revision it names.
func expect(t *testing.T, folder string, scenarios []string) *evidence {
	source, err := image.ReadSource(t.Context(), folder, "", "")
	require.NoError(t, err)
	e := &evidence{Evidence: release.Evidence{Platform: release.PlatformKubernetes, Revision: source.Revision, Passed: map[string]bool{}}}
	for _, name := range scenarios {
		e.Passed[name] = false
	}
	return e
}

func (e *evidence) add(passed map[string]bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.Copy(e.Passed, passed)
}

// about records which deployment and images the evidence is about, and checks that tests leave the same images running.
func (e *evidence) about(t *testing.T, s *site, tests func()) {
	e.Namespace, e.Digests = s.identity(t), s.Running(t)
	e.Repositories = parts.RepositoriesOf(s.platform.Images(t))
	tests()
	if !t.Failed() {
		require.Equal(t, e.Digests, s.Running(t))
	}
}

// begin connects to the cluster that the target of the Makefile has prepared.
func begin(t *testing.T, target string) *kubernetes {
	require.NotEmpty(t, *folder, "run this test with make %s", target)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // closes when the program that started the suite has died
		_ = syscall.Kill(0, syscall.SIGTERM)
		os.Exit(1) // a kesita command that runs in this process catches the signal
	}()
	return connect(t)
}

func TestStaging(t *testing.T) {
	c := begin(t, "kubernetes")
	var seen *evidence
	switch {
	case asked.Root != "":
		testOwn(t, c)
		return
	case *deployed:
		seen = testDeployed(t, c)
	default:
		seen = testFresh(t, c)
	}
	// A failure outside the scenarios, such as a failed destroy, must also keep the report from being signed.
	if t.Failed() {
		seen.Passed[t.Name()] = false
	}
	seen.Finished = time.Now().UTC()
	scenario.WriteReport(t, *report, seen.Evidence)
}

// deployedSteps are the shared scenarios, but for the restart of a database server that the suite does not control.
func deployedSteps() []step {
	return slices.DeleteFunc(sharedSteps(), func(s step) bool { return s.Name == scenario.RestartsTheDatabase })
}

func testDeployed(t *testing.T, c *kubernetes) *evidence {
	steps := deployedSteps()
	if asked.Alerts == "" {
		steps = scenario.WithoutAlert(t, steps)
	}
	requireAChoice(t, names(steps))
	seen := expect(t, root, names(steps))
	s := c.deployedSite(t, filepath.Join(root, stagingRoot)).open(t, os.Getenv("SOURCE"))
	s.Alerts = scenario.ShellAlerts(asked.Alerts, root)
	seen.about(t, s.site, func() { seen.add(scenario.Run(t, s, chosen(steps))) })
	return seen
}

func testFresh(t *testing.T, c *kubernetes) *evidence {
	requireAChoice(t, allNames())
	seen := expect(t, root, allNames())
	c.prepare(t)
	c.startAgents(t)
	// The deployments that take longest stay on the fixtures' node, so the node scenarios need not wait for them.
	var others, atHome sync.WaitGroup
	defer atHome.Wait()
	defer others.Wait()
	beside := func(group *sync.WaitGroup, name string, scenarios int, test func(*testing.T) map[string]bool) {
		if scenarios > 0 {
			group.Go(func() { t.Run(name, func(t *testing.T) { seen.add(test(t)) }) })
		}
	}
	beside(&others, "Pods", len(chosen(podSteps)), func(t *testing.T) map[string]bool {
		return scenario.Run(t, c.surround(t, "pods", "product", "corpus").deployStaging(t, "product"), chosen(podSteps))
	})
	beside(&atHome, "Alerts", len(chosen(alertSteps)), func(t *testing.T) map[string]bool {
		s := c.surround(t, "alerts", "product", "corpus")
		s.nodeSelector = c.homeSelector
		return scenario.Run(t, s.deployStaging(t, images.Poisoned), chosen(alertSteps))
	})
	beside(&atHome, "Adopted", len(chosen(adoptedSteps)), func(t *testing.T) map[string]bool {
		return scenario.Run(t, c.deployShop(t, "adopted"), chosen(adoptedSteps))
	})
	beside(&atHome, "Deploys", len(chosen(deploySteps)), func(t *testing.T) map[string]bool {
		return scenario.Run(t, c.deployShop(t, "deploys"), chosen(deploySteps))
	})
	beside(&others, "Invoices", len(chosen(invoiceSteps)), func(t *testing.T) map[string]bool {
		return scenario.Run(t, c.deployInvoices(t), chosen(invoiceSteps))
	})
	if len(chosen(releaseSteps))+len(chosen(nodeSteps)) > 0 {
		t.Run("Release", func(t *testing.T) {
			s := c.surround(t, "release", "product", "corpus").deployStaging(t, "product")
			seen.about(t, s.site, func() {
				seen.add(scenario.Run(t, s, chosen(releaseSteps)))
				others.Wait()
				seen.add(scenario.Run(t, s, chosen(nodeSteps)))
			})
		})
	}
	return seen
}

func TestPage_DescribesEveryScenario(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "test", "deployment", "README.md"))
	require.NoError(t, err)
	guide, err := os.ReadFile(filepath.Join(root, "docs", "verify.md")) // it has the scenarios that any service can run
	require.NoError(t, err)
	for _, name := range slices.Concat(allNames(), names(pipelineSteps), names(autoscalingSteps)) {
		require.Contains(t, string(page)+string(guide), "| `"+name+"` |")
	}
}
