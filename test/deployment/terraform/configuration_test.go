package terraform_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclparse"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEverythingIsFormatted(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	out, err := b.terraform(t.Context(), ".", "fmt", "-check", "-recursive", "-diff")
	require.NoError(t, err, "not formatted: run terraform fmt -recursive\n%s", out)
}

// Each module has a main file of runs, and one of the values that they share.
const (
	runsFile   = "/tests/module.tftest.hcl"
	valuesFile = "/tests/terraform.tfvars"
)

// Every run that is written was executed and passed: a run that Terraform skips proves nothing. A module is tested away from all
// others, so that it can read none of their files.
func TestEveryRunPasses(t *testing.T) {
	t.Parallel()
	mocked := newBench(t).withOneProvider(t)
	for _, folder := range tested(t) {
		t.Run(folder, func(t *testing.T) {
			b, place := mocked, folder
			if !strings.HasPrefix(read(t, folder+runsFile), "mock_provider") {
				b = b.withCloud(t)
			}
			if strings.HasPrefix(folder, "modules/") {
				place = "alone/" + folder + "/module"
				for _, name := range files(t, folder, "") {
					b.write(t, place+strings.TrimPrefix(name, folder), read(t, name))
				}
				for _, name := range files(t, shared, "") {
					b.write(t, "alone/"+folder+"/shared/"+filepath.Base(name), read(t, name))
				}
			}
			b.initialise(t, place)
			out, err := b.terraform(t.Context(), place, "test", "-json")
			require.NoError(t, err, complaints(out))
			written := 0
			for _, name := range files(t, folder, ".tftest.hcl") {
				written += len(blocks(t, name, "run"))
			}
			require.Equal(t, testSummary{Status: "pass", Passed: written}, summaryOf(t, out), complaints(out))
			t.Run("EveryRuleIsBrokenOnce", func(t *testing.T) { b.requireEveryRuleBroken(t, folder, place) })
		})
	}
}

// The example of the page, from a repository that has nothing but this module and the files that it shares.
func TestTheWorkerServiceWorksAloneFromGit(t *testing.T) {
	t.Parallel()
	b := newBench(t).withCloud(t)
	b.write(t, "outside/main.tf", "provider \"azurerm\" {\n  features {}\n}\n"+example(t, workerService, b.publish(t, workerService+" "+shared), "v1"))
	require.Len(t, after[containerApp](t, b.plan(t, "outside"), "azurerm_container_app"), 1)
}

// A slow apply outlasts the stand-in's late roles even without a wait. Here sleep is a script that notes its argument.
func TestAnApplyWaitsTenMinutesForItsRoles(t *testing.T) {
	t.Parallel()
	const folder = "modules/identities"
	b, tools := newBench(t).withOneProvider(t), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(tools, "sleep"), []byte("#!/bin/sh\necho \"$1\" >\"$0.seconds\"\n"), 0o700))
	b.terraformWith = append(b.terraformWith, "PATH="+tools+":"+os.Getenv("PATH"))
	b.write(t, folder+runsFile, `mock_provider "azurerm" {
  mock_resource "azurerm_user_assigned_identity" { defaults = { principal_id = "00000000-0000-0000-0000-000000000001" } }
}
run "apply" {}`)
	b.initialise(t, folder)
	out, err := b.terraform(t.Context(), folder, "test", "-no-color")
	require.NoError(t, err, out)
	seconds, err := os.ReadFile(filepath.Join(tools, "sleep.seconds"))
	require.NoError(t, err, "nothing waited")
	require.Equal(t, "600\n", string(seconds))
}

// Without these, an apply fails only if Azure is slow at the wrong moment.
func TestWhatAzureRefusesTooEarlyComesLater(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, block, after string }{
		{"modules/postgres/main.tf", `_active_directory_administrator" "this"`, "azurerm_postgresql_flexible_server_configuration.this"},
		{"modules/identities/outputs.tf", `output "identities"`, "terraform_data.propagation"},
	} {
		_, block, _ := strings.Cut(read(t, c.file), c.block)
		block, _, _ = strings.Cut(block, "\n}")
		assert.Regexp(t, `\n  depends_on += \[.*`+c.after, block, c.file)
	}
}

type testSummary struct {
	Status  string `json:"status"`
	Passed  int    `json:"passed"`
	Failed  int    `json:"failed"`
	Errored int    `json:"errored"`
	Skipped int    `json:"skipped"`
}

func summaryOf(t *testing.T, out string) testSummary {
	t.Helper()
	for line := range strings.SplitSeq(out, "\n") {
		var event struct {
			Type    string       `json:"type"`
			Summary *testSummary `json:"test_summary"`
		}
		if json.Unmarshal([]byte(line), &event) == nil && event.Type == "test_summary" && event.Summary != nil {
			return *event.Summary
		}
	}
	t.Fatalf("terraform test said nothing of its result:\n%s", out)
	return testSummary{}
}

// complaints are the lines of a JSON log that say what is wrong.
func complaints(out string) string {
	var text strings.Builder
	for line := range strings.SplitSeq(out, "\n") {
		var event struct {
			Level      string `json:"@level"`
			Message    string `json:"@message"`
			Run        string `json:"@testrun"`
			Diagnostic struct {
				Detail string `json:"detail"`
			} `json:"diagnostic"`
		}
		if json.Unmarshal([]byte(line), &event) != nil || event.Level == "error" {
			text.WriteString(strings.Trim(event.Run+" "+event.Message+": "+event.Diagnostic.Detail, ": \n"))
			if event.Message == "" {
				text.WriteString(line)
			}
			text.WriteString("\n")
		}
	}
	return text.String()
}

// blocks are those of one kind in a file.
func blocks(t *testing.T, name, kind string) []*hclsyntax.Block {
	t.Helper()
	parsed, faults := hclparse.NewParser().ParseHCLFile(filepath.Join(source, name))
	require.False(t, faults.HasErrors(), "%s", faults)
	body, ok := parsed.Body.(*hclsyntax.Body)
	require.True(t, ok)
	var found []*hclsyntax.Block
	for _, block := range body.Blocks {
		if block.Type == kind {
			found = append(found, block)
		}
	}
	return found
}
