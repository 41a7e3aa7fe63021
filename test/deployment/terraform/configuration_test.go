//go:build integration

package terraform_test

import (
	"encoding/json"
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

func TestEveryRunPasses_OnKubernetes(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b = b.serve(t, b.installProvider(t, kubernetesWorker, "kubernetes"), "-debug")
	for _, folder := range tested(t) {
		if !usesAzurerm(t, folder) {
			t.Run(folder, func(t *testing.T) { b.requireRunsPass(t, folder) })
		}
	}
}

func TestEveryRunPasses_WithThePrebuiltAzurerm(t *testing.T) {
	t.Parallel()
	b := newBench(t).withPrebuiltAzurerm(t)
	for _, folder := range tested(t) {
		if usesAzurerm(t, folder) && !needsPinnedAzurerm(folder) {
			t.Run(folder, func(t *testing.T) { b.requireRunsPass(t, folder) })
		}
	}
}

// requireRunsPass requires that every run that is written was executed and passed: a run that Terraform skips proves nothing. A module
// is tested away from all others, so that it can read none of their files. The result is the folder in which it was tested.
func (b bench) requireRunsPass(t *testing.T, folder string) (place string) {
	t.Helper()
	place = folder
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
	require.Positive(t, written, "the module has no test")
	require.Equal(t, testSummary{Status: "pass", Passed: written}, summaryOf(t, out), complaints(out))
	return place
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
	parsed, faults := hclparse.NewParser().ParseHCL([]byte(read(t, name)), name)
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
