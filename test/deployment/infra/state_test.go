//go:build infrastructure

package infra_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/hashicorp/terraform-exec/tfexec"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/documents/operations"
	"github.com/kesita/platform/test/harness/child"
)

// What became of Terraform's state, in a subscription in which nothing runs: an apply of everything takes seconds there. The
// queries of the alerts are judged as they arrived.
func TestTheStateOfStagingSurvivesItsAccidents(t *testing.T) {
	t.Parallel()
	var arrived sync.Map
	var stuck atomic.Bool
	s := open(t, azure.Options{Stuck: stuck.Load, CheckQuery: func(query string) error { arrived.Store(query, true); return nil }}, release())
	before := s.Cloud.Paths()
	s.chooseOtherwise(t)
	inOrder(t, []step{
		{"AServerWhoseCreationFailedIsCreatedByTheNextApply", s.aFailedServerIsCreatedAgain},
		{"ACancelledCreationIsCompleted", s.aCancelledCreationIsCompleted},
		{"TheQueriesOfTheAlertsAreUnderstood", func(t *testing.T) { requireQueries(t, &arrived) }},
		{"ThePageRegistersWhatIsUsed", s.thePageRegistersWhatIsUsed},
		{"ACancelledReleaseIsCompletedByTheNextApply", s.aCancelledReleaseIsCompleted},
		{"ARevisionThatNeverStartsFailsTheApply", func(t *testing.T) { s.aStuckRevisionFailsTheApply(t, &stuck) }},
		{"ALostStateIsImported", s.aLostStateIsImported},
		{"ADiskThatGrewStaysAsItIs", s.aDiskThatGrewStays},
		{"NoPlanDeletesTheServer", s.noPlanDeletesTheServer},
		{"DestroyLeavesNothing", func(t *testing.T) {
			s.follow(t, "azure-tasks.md", "Remove everything")
			require.Equal(t, before, s.Cloud.Paths())
		}},
	})
}

// chooseOtherwise sets what no other deployment has: a region without zones, an Entra ID administrator, the registry's newer mode,
// a sidecar and a volume. The stand-in refuses a standby in another zone there, two changes of a server at a time, and AcrPull.
func (s *site) chooseOtherwise(t *testing.T) {
	t.Helper()
	account := s.Cloud.Account()
	s.rewrite(t, "../foundation/site.auto.tfvars.json", staging.Location, "ukwest")
	s.rewrite(t, "../foundation/main.tf", `"Disabled"`, `"SameZone"
		entra_administrator = { object_id = "`+account.Object+`", principal_name = "administrators", tenant_id = "`+account.Tenant+`" }`)
	s.rewrite(t, "../foundation/main.tf", "services = {", `zone_redundancy_enabled = false
		registry = { role_assignment_mode = "AbacRepositoryPermissions" }
		services = {`)
	s.rewrite(t, "main.tf", "corpus  = {", `corpus = { volumes = { scratch = { path = "/scratch" } },
		sidecars = { collector = { image = "example.com/collector@sha256:`+strings.Repeat("a", 64)+`" } },`)
}

// The provider changes a new server at once. When that fails the server is tainted, which its protection must not make final.
func (s *site) aFailedServerIsCreatedAgain(t *testing.T) {
	s.Cloud.Fault(arm.Fault{Method: http.MethodPatch, Type: catalog.Server, Times: 1, Fail: arm.Conflict("ServerBusy", "The server is busy.")})
	require.ErrorContains(t, s.Lay(t.Context(), s.env), "ServerBusy")
	s.lay(t)
}

func (s *site) foundation(t *testing.T) *terraform.Options {
	t.Helper()
	return s.with(t, func(o *terraform.Options) { o.TerraformDir = s.Foundation })
}

func (s *site) noPlanDeletesTheServer(t *testing.T) {
	for change, refusal := range map[string]string{"-destroy": "Instance cannot be destroyed", `-var=database={ name = "another" }`: "Resource postcondition failed"} {
		_, err := terraform.RunTerraformCommandContextE(t, t.Context(), s.foundation(t), "plan", "-no-color", "-refresh=false", change)
		require.ErrorContains(t, err, refusal, change)
	}
}

// requireQueries asks Microsoft's language service once for all queries: its start takes longer than any answer.
func requireQueries(t *testing.T, arrived *sync.Map) {
	t.Helper()
	queries := map[string]string{}
	arrived.Range(func(query, _ any) bool {
		queries[fmt.Sprint(query)] = fmt.Sprint(query)
		return true
	})
	require.GreaterOrEqual(t, len(queries), len(operations.Alerts(t, source)))
	judged, err := operations.NewJudge(t, source).Of(t.Context(), queries)
	require.NoError(t, err)
	for query, one := range judged {
		require.Empty(t, one.Faults, query)
	}
}

// The provider registers no namespace of Azure by itself: docs/deploy.md names those of everything that an apply makes.
func (s *site) thePageRegistersWhatIsUsed(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(source, "docs", "deploy.md"))
	require.NoError(t, err)
	loop := regexp.MustCompile(`(?s)for namespace in (.*?); do\s+az provider register`).FindSubmatch(page)
	require.NotNil(t, loop)
	registered := strings.Fields(strings.ToLower(string(loop[1])))
	for _, made := range s.Cloud.Paths() {
		if _, kind, found := strings.Cut(strings.ToLower(made), "/providers/"); found {
			namespace, _, _ := strings.Cut(kind, "/")
			require.Contains(t, registered, namespace, made)
		}
	}
}

// Azure goes on with what Terraform does not wait for any more: the app is there and not in the state. The next apply says
// so, and names what to import (docs/azure-tasks.md).
func (s *site) aCancelledCreationIsCompleted(t *testing.T) {
	s.cancelled(t)
	await(t, "Azure has made the app", func() bool {
		for _, service := range staging.Services() {
			if s.Cloud.Find(s.App(service)).Text("properties", "provisioningState") == "Succeeded" {
				return true
			}
		}
		return false
	})
	const most = 10 // of resources that were under way at a time
	for range most {
		out, err := terraform.ApplyContextE(t, t.Context(), s.options)
		if err == nil {
			s.requireNoChange(t)
			return
		}
		found := regexp.MustCompile(`(?s)Error: [^\n]*resource with the ID\s+"([^"]+)"\s+already\s+exists.*?with (module\.\S+),\n`).FindAllStringSubmatch(err.Error()+out, -1)
		require.NotEmpty(t, found, "%v", err)
		imported := map[string]bool{}
		for _, missing := range found {
			if !imported[missing[2]] {
				require.NoError(t, s.cli(t).Import(t.Context(), missing[2], missing[1]))
			}
			imported[missing[2]] = true
		}
	}
	require.Fail(t, "the apply never completed")
}

// A release that is cancelled while the app is changed needs no import: the next apply completes it.
func (s *site) aCancelledReleaseIsCompleted(t *testing.T) {
	s.another(t, "corpus")
	s.cancelled(t)
	await(t, "Azure is done", func() bool {
		return s.Cloud.Find(s.App("corpus")).Text("properties", "provisioningState") == "Succeeded"
	})
	s.apply(t)
	s.requireNoChange(t)
}

// Azure reports success. The apply fails all the same, also when it is repeated, until the release is taken back.
func (s *site) aStuckRevisionFailsTheApply(t *testing.T, stuck *atomic.Bool) {
	stuck.Store(true)
	s.another(t, "kesita") // and the corpus has its first image again
	for range 2 {
		_, err := terraform.ApplyContextE(t, t.Context(), s.with(t, func(o *terraform.Options) { o.EnvVars["KESITA_READY_SECONDS"] = "0" }))
		require.Error(t, err)
		for _, app := range []string{"corpus", "console"} {
			require.Equal(t, "Succeeded", s.Cloud.Find(s.App(app)).Text("properties", "provisioningState"))
			require.Regexp(t, app+`\s+is\s+not\s+ready`, err.Error())
		}
	}
	stuck.Store(false)
	s.another(t, "corpus")
	s.apply(t)
}

// cancelled starts an apply and interrupts it, as Ctrl-C does, while Azure writes an app. No lock is left.
func (s *site) cancelled(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	command := exec.CommandContext(ctx, program("terraform"), "apply", "-auto-approve", "-input=false", "-no-color", "-target=module.workers.module.service")
	command.Dir = s.Folder
	command.Env = append(os.Environ(), s.env...)
	var interrupted error
	interrupt := sync.OnceFunc(func() { interrupted = command.Process.Signal(os.Interrupt) })
	var said bytes.Buffer
	command.Stdout, command.Stderr = &said, &said
	defer s.Cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.App, Times: 1, Delay: time.Second, Before: interrupt})()
	require.NotZero(t, child.Start(t, command).Wait())
	require.NoError(t, interrupted)
	require.Contains(t, said.String(), "Interrupt received")
	require.NoFileExists(t, filepath.Join(s.Folder, ".terraform.tfstate.lock.info"))
}

// cli is Terraform where Terratest has no function for it.
func (s *site) cli(t *testing.T) *tfexec.Terraform {
	t.Helper()
	cli, err := tfexec.NewTerraform(s.Folder, program("terraform"))
	require.NoError(t, err)
	environment := map[string]string{"PATH": os.Getenv("PATH")}
	maps.Copy(environment, s.options.EnvVars)
	require.NoError(t, cli.SetEnv(environment))
	return cli
}

// An app is imported into a state that lost it, and nothing is to be changed then.
func (s *site) aLostStateIsImported(t *testing.T) {
	const address = `module.workers.module.service["product"].azurerm_container_app.this`
	require.NoError(t, s.cli(t).StateRm(t.Context(), address))
	require.NoError(t, s.cli(t).Import(t.Context(), address, s.App("product")))
	s.requireNoChange(t)
}

// Azure enlarges a disk that is nearly full. The next release must not ask for the smaller one, which only a new server has.
func (s *site) aDiskThatGrewStays(t *testing.T) {
	const grown = 128 // GiB, more than staging begins with
	require.NoError(t, s.Cloud.Patch(t.Context(), s.Server(), arm.Document{"properties": map[string]any{"storage": map[string]any{"storageSizeGB": float64(grown), "tier": "P10"}}}))
	require.Zero(t, terraform.PlanExitCodeContext(t, t.Context(), s.foundation(t)))
}
