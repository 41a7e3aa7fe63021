//go:build infrastructure

package infra_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	built "github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const (
	ownPage  = "deploy.md"
	mailHost = "mail.internal.example:8092"
)

// A copy of examples/invoices outside of the checkout, deployed to an empty subscription by the commands of the page.
func TestOwnService_IsDeployedAloneFromItsRepository(t *testing.T) {
	t.Parallel()
	module := t.TempDir()
	made := staging.At(azure.Start(t, azure.Options{Run: true, Pace: pace}), filepath.Join(module, "terraform"), "acme")
	made.Global = "acme-invoices"
	s := surround(t, made, nil)
	s.home = module
	s.env = append(s.env, "TF_VAR_role_propagation_seconds=0")
	mails := make(chan string, 1)
	s.Cloud.Expose(mailHost, listen(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case mails <- r.URL.Path:
		default: // a step may run twice
		}
		select {
		case <-time.After(3 * time.Second): // lets the verification find a workflow that is running
		case <-r.Context().Done():
		}
	})))
	s.copyTheExample(t, "invoices")
	program := s.buildTheExample(t)
	s.follow(t, ownPage, "2. Create the foundation", "MAIL_URL=http://"+mailHost)
	s.follow(t, ownPage, "5. Start the workers")
	s.awaitReplicas(t, "invoices", "two are ready", ready)

	t.Run("NothingRunsButItsImage", func(t *testing.T) {
		running := map[string]string{}
		for _, kind := range []string{catalog.App, catalog.Job} {
			for _, one := range s.Cloud.Below(s.Cloud.Subscription(), kind) {
				running[one.Text("name")], _, _ = strings.Cut(path.Base(one.Objects("properties", "template", "containers")[0].Text("image")), "@")
			}
		}
		require.Equal(t, map[string]string{
			"acme-invoices": "invoices", "acme-invoices-job": "invoices", "acme-invoices-chk": "invoices", "acme-console": "invoices",
		}, running)
	})
	t.Run("AWorkerHasTheServicesOwnVariable", func(t *testing.T) {
		require.Contains(t, environOf(t, s.replicas("invoices")[0]), "PAYMENT_TERM=720h\x00")
	})
	t.Run("AWorkflowUsesItsTableAndItsSecret", func(t *testing.T) {
		submit := exec.CommandContext(t.Context(), program, "workflows", "submit", "remind", `"2027-0001"`, "--wait", "--timeout", patience.String())
		submit.Env = []string{"INVOICES_DATABASE_URL=" + s.url("invoices", "reader"), "INVOICES_API_DATABASE_URL=" + s.url("invoices", "api")}
		said, err := submit.CombinedOutput()
		require.NoError(t, err, "%s", said)
		require.Contains(t, string(said), "reminder 1 mailed")
		require.Equal(t, "/reminders/2027-0001", <-mails)
	})
	t.Run("ItsConsoleHasTheLoginsOfAnOperator", s.theConsoleHasItsLogins)
	t.Run("TheNextPlanIsEmpty", s.requireNoChange)
	t.Run("VerificationGivesAReportThatCanBeSigned", s.verifyTheExample)
}

// verifyTheExample does what a team's staging test does.
func (s *site) verifyTheExample(t *testing.T) {
	reach := func(login *url.URL) { // this machine cannot resolve the server's name
		password, _ := login.User.Password()
		local, err := url.Parse(s.Cloud.Databases.Find(s.server).URL(login.User.Username(), password, path.Base(login.Path)))
		require.NoError(t, err)
		*login = *local
	}
	onCall := s.Cloud.Below(s.Cloud.Subscription(), catalog.ActionGroup)[0].Text("id")
	require.NoError(t, s.pager.join(t.Context(), s.Cloud, onCall))
	// The rule is evaluated every five minutes, so a request for the list evaluates it ahead of time. The first request comes
	// before any worker is lost.
	var asked atomic.Bool
	fired := listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Swap(true) {
			s.Cloud.Alerts.Evaluate(r.Context(), s.Cloud.Alerts.Now().Add(5*time.Minute))
		}
		for _, call := range s.pager.fired("executor_watchdog") {
			fmt.Fprintln(w, call.Data.Essentials.AlertRule)
		}
	}))
	report := filepath.Join(t.TempDir(), "report.json")
	verify.Staging(t, s.options, verify.Config{
		Workflow: "remind", Input: `"{id}"`, Alerts: verify.Command("curl", "--silent", "--noproxy", "*", fired), EditDatabaseURL: reach, Report: report,
	})
	scenario.RequireSignable(t, report, filepath.Join(s.home, "release"))
}

// copyTheExample gives the copy Kesita's Go code from the checkout, and its Terraform modules from a git repository.
func (s *site) copyTheExample(t *testing.T, name string) {
	t.Helper()
	checkout, err := filepath.Abs(source)
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(s.home, os.DirFS(filepath.Join(checkout, "examples", name))))
	shell(t, s.home, `go mod edit -replace "github.com/kesita/platform=$CHECKOUT"`, "CHECKOUT="+checkout)
	repository := t.TempDir()
	publish(t, repository)
	s.follow(t, ownPage, "1. Point the Terraform configurations at the modules", "KESITA=file://"+repository, "VERSION=v1")
	for _, state := range []string{s.Foundation, s.Folder} {
		require.FileExists(t, filepath.Join(state, "backend.hcl"))
		keepStateLocally(t, state)
	}
}

// buildTheExample builds the image, and returns the path of its program. The simulation has no registry, so it is handed that program.
func (s *site) buildTheExample(t *testing.T) string {
	t.Helper()
	tools := t.TempDir()
	require.NoError(t, os.Symlink(program("kesita"), filepath.Join(tools, "kesita")))
	s.follow(t, ownPage, "3. Build the image", fmt.Sprintf("PATH=%s:%s", tools, os.Getenv("PATH")), "HOME="+os.Getenv("HOME")) // with Go's caches
	digests, err := built.Read(s.Folder)
	require.NoError(t, err)
	require.Len(t, digests, 1)
	content, err := image.Program(filepath.Join(s.home, "release"), "invoices", digests["invoices"])
	require.NoError(t, err)
	files := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(files, "service"), content, 0o755))
	s.Cloud.ProvideImage(digests["invoices"], files, nil)
	return filepath.Join(files, "service")
}
