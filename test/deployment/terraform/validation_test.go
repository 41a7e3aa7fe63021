//go:build integration

package terraform_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// variablesOf returns the variables of a folder and the locals that their validations use. That is a module without a provider.
func variablesOf(t *testing.T, folder string) string {
	t.Helper()
	var module strings.Builder
	locals := map[string]string{}
	for _, name := range files(t, folder, ".tf") {
		text := []byte(read(t, name))
		for _, variable := range blocks(t, name, "variable") {
			fmt.Fprintf(&module, "%s\n", variable.Range().SliceBytes(text))
		}
		for _, block := range blocks(t, name, "locals") {
			for key, local := range block.Body.Attributes {
				locals["local."+key] = fmt.Sprintf("locals {\n%s\n}\n", local.Range().SliceBytes(text))
			}
		}
	}
	reference := regexp.MustCompile(`\blocal\.\w+`)
	for scanned := 0; scanned < module.Len(); { // a local may use further ones
		added := module.String()[scanned:]
		scanned = module.Len()
		for _, name := range reference.FindAllString(added, -1) {
			module.WriteString(locals[name])
			delete(locals, name)
		}
	}
	return module.String()
}

// Of the folders that CI cannot plan, it runs the tests that expect a variable to be refused.
func TestValidations_RefuseBadInputsWithoutAProvider(t *testing.T) {
	t.Parallel()
	b, ofVariables := newBench(t), regexp.MustCompile(`expect_failures += \[(\s*var\.\w+,?)+\s*\]`)
	for _, folder := range tested(t) {
		if !needsPinnedAzurerm(folder) || !strings.Contains(variablesOf(t, folder), "validation {") {
			continue
		}
		t.Run(folder, func(t *testing.T) {
			runs := []string{`run "accepts" { command = plan }`}
			for _, name := range files(t, folder, ".tftest.hcl") {
				for _, run := range blocks(t, name, "run") {
					if text := run.Range().SliceBytes([]byte(read(t, name))); ofVariables.Match(text) {
						runs = append(runs, string(text))
					}
				}
			}
			require.Greater(t, len(runs), 1, "no run expects a refusal")
			place := "variables/" + folder
			b.write(t, place+"/main.tf", variablesOf(t, folder))
			b.write(t, place+valuesFile, read(t, folder+valuesFile))
			b.write(t, place+runsFile, strings.Join(runs, "\n"))
			out, err := b.terraform(t.Context(), place, "test", "-json")
			require.NoError(t, err, complaints(out))
			require.Equal(t, testSummary{Status: "pass", Passed: len(runs)}, summaryOf(t, out))
		})
	}
}
