//go:build infrastructure

package terraform_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// requireEveryRuleBroken repeats the runs that expect failures without that expectation, which names only a variable. Terraform then
// says which of the rules refused. The runs that expect none have passed all of them.
func (b bench) requireEveryRuleBroken(t *testing.T, folder, place string) {
	t.Helper()
	expectation := regexp.MustCompile(`expect_failures = .*`)
	b.write(t, place+"/bad/terraform.tfvars", read(t, folder+valuesFile))
	for _, name := range files(t, folder, ".tftest.hcl") {
		runs := strings.Split(read(t, name), "\nrun ")
		require.NotRegexp(t, expectation, runs[1], "the first run accepts")
		for i, run := range runs {
			if expectation.MatchString(run) { // an error ends its file, so each has its own
				b.write(t, fmt.Sprintf("%s/bad/%d-%s", place, i, filepath.Base(name)), runs[0]+"\nrun "+expectation.ReplaceAllString(run, ""))
			}
		}
	}
	out, _ := b.terraform(t.Context(), place, "test", "-json", "-test-directory=bad")
	told := refusals(out)
	for _, name := range files(t, folder, ".tf") {
		for _, kind := range []string{"variable", "resource", "output"} {
			for _, rule := range rulesIn(blocks(t, name, kind)) {
				line := rule.Range().Start.Line
				if rule.Type == "precondition" {
					line = rule.Body.Attributes["condition"].Range().Start.Line
				}
				assert.Contains(t, told, fmt.Sprintf(" %s:%d,", filepath.Base(name), line), "no run breaks this rule")
			}
		}
	}
}

// refusals are the messages of a JSON log, with their places.
func refusals(log string) string {
	var told strings.Builder
	for line := range strings.Lines(log) {
		var event struct {
			Diagnostic *struct {
				Detail string
				Range  struct {
					Filename string
					Start    struct{ Line int }
				}
			}
		}
		if json.Unmarshal([]byte(line), &event) == nil && event.Diagnostic != nil {
			fmt.Fprintf(&told, " %s:%d, %s\n", event.Diagnostic.Range.Filename, event.Diagnostic.Range.Start.Line, event.Diagnostic.Detail)
		}
	}
	return told.String()
}

func rulesIn(blocks []*hclsyntax.Block) (rules []*hclsyntax.Block) {
	for _, block := range blocks {
		if block.Type == "validation" || block.Type == "precondition" {
			rules = append(rules, block)
		}
		rules = append(rules, rulesIn(block.Body.Blocks)...)
	}
	return rules
}
