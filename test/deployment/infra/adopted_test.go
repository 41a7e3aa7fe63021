//go:build infrastructure

package infra_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	built "github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/replica"
	"github.com/kesita/platform/test/deployment/azure/staging"
)

const (
	partnerHost  = "partner.internal.example:8093"
	shopPassword = "made-up-for-the-shop"
	preorder     = "preorder-7431"
	// lastSetting is the line of the example's service after which the test adds settings.
	lastSetting = "replay_check      = true"
)

// shop is a deployment of examples/shop, with a preorder that waits through all deploys.
type shop struct {
	*site
	// first is the digest of the first release.
	first string
	// charges and shipments count the partner's requests.
	charges, shipments atomic.Int32
}

func TestAdopted_IsDeployedAndChangedWithoutStrandingWork(t *testing.T) {
	t.Parallel()
	module := t.TempDir()
	made := staging.At(azure.Start(t, azure.Options{Run: true, Pace: pace}), filepath.Join(module, "terraform"), "acme")
	made.Global = "acme-invoices" // as on the page
	s := &shop{site: surround(t, made, nil)}
	s.home = module
	s.env = append(s.env, "TF_VAR_role_propagation_seconds=0")
	partner := http.NewServeMux()
	partner.HandleFunc("/charges/", func(http.ResponseWriter, *http.Request) { s.charges.Add(1) })
	partner.HandleFunc("/shipments/", func(http.ResponseWriter, *http.Request) { s.shipments.Add(1) })
	s.Cloud.Expose(partnerHost, listen(t, partner))
	s.copyTheExample(t, "shop")
	inOrder(t, []step{
		{"ThePageDeploysIt", s.thePageDeploysIt},
		{"TheConsoleAndTheScaleRuleReadItsDatabase", s.theConsoleReadsItsDatabase},
		{"TheAlertsReadItsLog", s.theAlertsReadItsLog},
		{"AnotherInstallationIsRefused", s.anotherInstallationIsRefused},
		{"ARenamedStepIsRefusedByEveryApply", s.aRenamedStepIsRefused},
		{"ANewVersionIsRefusedWhileNobodyWouldRunTheOld", s.aNewVersionAloneIsRefused},
		{"AnEarlierVersionIsReadyFirstAndStaysUntilItsWorkCanMove", s.anEarlierVersionIsKept},
		{"ThePreorderIsShippedByTheNewVersion", s.thePreorderIsShipped},
		{"TheNextPlanIsEmpty", s.requireNoChange},
		{"AnEarlierVersionDoesNotHoldUpADestroy", s.anEarlierVersionIsDestroyed},
	})
}

// release compiles the shop as it is now, and makes it the next release.
func (s *shop) release(t *testing.T) {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "shop")
	shell(t, s.home, `go build -trimpath -ldflags='-s -w' -o "$BINARY" .`, "CGO_ENABLED=0", "BINARY="+binary)
	require.NoError(t, s.Release(map[string]staging.Image{"shop": {Program: binary}}))
}

// refusal returns, on one line, the error of an apply that must fail and leave the shop's app as it is.
func (s *shop) refusal(t *testing.T) string {
	t.Helper()
	before := s.Cloud.Find(s.App("shop"))
	_, err := terraform.ApplyContextE(t, t.Context(), s.with(t, func(o *terraform.Options) { o.Targets = []string{"module.workers.module.service"} }))
	require.Error(t, err)
	require.Equal(t, before, s.Cloud.Find(s.App("shop")))
	return strings.Join(strings.Fields(err.Error()), " ")
}

// curl sends a request from inside a replica's network, because the simulation has no ingress.
func curl(t *testing.T, one *replica.Replica, arguments ...string) string {
	t.Helper()
	enter := []string{"--target", fmt.Sprint(one.State().Containers[0].PID), "--net", "curl", "--silent", "--fail-with-body", "--noproxy", "*"}
	said, err := exec.CommandContext(t.Context(), "nsenter", slices.Concat(enter, arguments)...).CombinedOutput()
	require.NoError(t, err, "%s", said)
	return strings.TrimSpace(string(said))
}

func (s *shop) thePageDeploysIt(t *testing.T) {
	s.follow(t, ownPage, "An adopted application", "SHOP_PASSWORD="+shopPassword, "PARTNER_URL=http://"+partnerHost)
	page, err := os.ReadFile(filepath.Join(source, "docs", ownPage))
	require.NoError(t, err)
	statements := regexp.MustCompile("(?s)```sql\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, statements)
	shell(t, s.home, `printf %s "$STATEMENTS" | psql --no-psqlrc --set=ON_ERROR_STOP=1 "$ADMINISTRATOR"`,
		"ADMINISTRATOR="+s.administrator(), "STATEMENTS="+strings.ReplaceAll(string(statements[1]), "SHOP_PASSWORD", shopPassword))
	s.release(t)
	digests, err := built.Read(s.Folder)
	require.NoError(t, err)
	s.first = digests["shop"]
	s.follow(t, ownPage, "5. Start the workers")
	s.awaitReplicas(t, "shop", "two are ready", ready)

	curl(t, s.replicas("shop")[0], "-X", "POST", "127.0.0.1:3000/preorders/"+preorder)
	database, err := pgx.Connect(t.Context(), s.Cloud.Databases.Find(s.server).URL("shop", shopPassword, "shop"))
	require.NoError(t, err)
	await(t, "the charge is recorded", func() (recorded bool) {
		const charged = `select exists (select from dbos.operation_outputs where function_name = 'charge')`
		require.NoError(t, database.QueryRow(t.Context(), charged).Scan(&recorded))
		return recorded
	})
	require.NoError(t, database.Close(t.Context()))
}

func (s *shop) theConsoleReadsItsDatabase(t *testing.T) {
	console := s.replicas("console")[0]
	doctor := exec.CommandContext(t.Context(), "nsenter", "--target", fmt.Sprint(console.State().Containers[0].PID), "--mount", "--net", "/service", "doctor")
	doctor.Env = strings.Split(environOf(t, console), "\x00")
	said, err := doctor.CombinedOutput()
	require.NoError(t, err, "%s", said)

	rule := s.Cloud.Find(s.App("shop")).Objects("properties", "template", "scale", "rules")[0].Object("custom", "metadata")
	address, err := url.Parse(rule.Text("url"))
	require.NoError(t, err)
	require.Equal(t, s.Cloud.Find(s.App("console")).Text("properties", "configuration", "ingress", "fqdn"), address.Host)
	answer := curl(t, console, "--header", "Authorization: Bearer "+s.Password("console-token"), fmt.Sprintf("127.0.0.1:%d%s", port, address.Path))
	require.Regexp(t, `"`+rule.Text("valueLocation")+`": ?\d+`, answer)
	require.NotNil(t, s.Cloud.Find(s.Path(catalog.Rule, "acme-scaler-failed")), "no alert watches the scale rule")
}

// The rule for a silent service would fire if it could not read the workers' lines, and the rule for replicas if it saw only one.
func (s *shop) theAlertsReadItsLog(t *testing.T) {
	await(t, "both workers have reported", func() bool {
		return !slices.ContainsFunc(s.replicas("shop"), func(one *replica.Replica) bool { return len(s.entries("shop", one.Name(), "lease_active")) == 0 })
	})
	require.NoError(t, s.pager.join(t.Context(), s.Cloud, s.Cloud.Below(s.Cloud.Subscription(), catalog.ActionGroup)[0].Text("id")))
	s.Cloud.Alerts.Evaluate(t.Context(), s.Cloud.Alerts.Now().Add(5*time.Minute))
	require.Empty(t, s.pager.fired(""))
	s.Cloud.Alerts.Evaluate(t.Context(), s.Cloud.Alerts.Now().Add(time.Hour))
	require.NotEmpty(t, s.pager.fired("coordination_absent"), "an hour without a line")
	require.Empty(t, s.Cloud.Alerts.Failures())
}

func (s *shop) anotherInstallationIsRefused(t *testing.T) {
	defer s.rewrite(t, "main.tf", "services = {", "installation = \"other\"\nservices = {")()
	require.Contains(t, s.refusal(t), `belongs to the installation "acme"`)
}

func (s *shop) aRenamedStepIsRefused(t *testing.T) {
	defer substitute(t, filepath.Join(s.home, "workflows.go"), `WithStepName("charge")`, `WithStepName("bill")`)()
	s.release(t)
	for range 2 {
		said := s.refusal(t)
		require.Contains(t, said, "The replay check refused")
		require.Contains(t, said, preorder)
	}
}

func (s *shop) aNewVersionAloneIsRefused(t *testing.T) {
	substitute(t, filepath.Join(s.home, "main.go"), `"shop-v1"`, `"shop-v2"`)
	s.release(t)
	require.Contains(t, s.refusal(t), preorder)
}

// earlier returns the replicas of the apps that keep an earlier version.
func (s *shop) earlier() (replicas []*replica.Replica) {
	for _, app := range s.Cloud.Below(s.Cloud.Subscription(), catalog.App) {
		if app.Text("tags", "kesita-version") != "" {
			replicas = append(replicas, s.Cloud.Apps.Running(app.Text("id"))...)
		}
	}
	return replicas
}

func (s *shop) keepTheFirstVersion(t *testing.T) (remove func()) {
	t.Helper()
	return s.rewrite(t, "main.tf", lastSetting, fmt.Sprintf("%s\nearlier_versions = { shop-v1 = { digest = %q } }", lastSetting, s.first))
}

func (s *shop) anEarlierVersionIsKept(t *testing.T) {
	remove := s.keepTheFirstVersion(t)
	var wasReady atomic.Bool
	s.Cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.App, Name: "acme-shop", Times: 1, Before: func() { wasReady.Store(ready(s.earlier())) }})
	s.apply(t)
	require.True(t, wasReady.Load(), "the old version had no other workers when its revision was replaced")

	remove()
	said := s.refusal(t)
	require.Contains(t, said, "version shop-v1 were not removed")
	require.Contains(t, said, preorder)
	require.True(t, ready(s.earlier()))

	s.rewrite(t, "main.tf", lastSetting, lastSetting+"\nmove_workflows = true\nvolumes = { scratch = { path = \"/scratch\" } }")
	remove = s.keepTheFirstVersion(t)
	s.apply(t)
	remove()
	s.apply(t)
	require.Empty(t, s.earlier())
	require.True(t, slices.ContainsFunc(s.Cloud.Requests(), func(r arm.Request) bool {
		return r.Method == http.MethodDelete && strings.Contains(r.Path, "/jobs/removal-")
	}), "with volumes, the check runs in a temporary job")
}

func (s *shop) thePreorderIsShipped(t *testing.T) {
	worker := s.replicas("shop")[0]
	curl(t, worker, "-X", "POST", "127.0.0.1:3000/preorders/"+preorder+"/in-stock")
	awaitEach(t, time.Second, "the preorder is shipped", func() bool { return curl(t, worker, "127.0.0.1:3000/orders/"+preorder) == "SUCCESS" })
	require.EqualValues(t, 1, s.charges.Load())
	require.EqualValues(t, 1, s.shipments.Load())
}

func (s *shop) anEarlierVersionIsDestroyed(t *testing.T) {
	s.keepTheFirstVersion(t)
	s.apply(t)
	require.True(t, ready(s.earlier()))
	terraform.DestroyContext(t, t.Context(), s.options)
	require.Empty(t, s.Cloud.Below(s.Cloud.Subscription(), catalog.App))
}
