//go:build integration

package alerts_test

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
)

// promTest checks every rule, so that a case also fails when it raises an alert that it does not expect.
func (c testCase) promTest(rules map[string]operations.PrometheusRule) operations.PromTest {
	test := operations.PromTest{Name: c.rule + ": " + c.name, Series: operations.Series{}}
	for name, values := range healthy().With(c.series) {
		if c.without == "" || !regexp.MustCompile(c.without).MatchString(name) {
			test.Series[name] = values
		}
	}
	for key, rule := range rules {
		check := operations.AlertCheck{At: c.at, Name: rule.Alert}
		firing := c.also[key]
		if key == c.rule {
			firing = c.fires
		}
		for _, own := range firing {
			all := labels{"namespace": "shop"}
			maps.Copy(all, own)
			maps.Copy(all, rule.Labels)
			maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
			check.Firing = append(check.Firing, operations.ExpectedAlert{Labels: all, Annotations: rule.Annotations})
		}
		test.Alerts = append(test.Alerts, check)
	}
	return test
}

func runCases(t *testing.T, file string, list []testCase) {
	t.Helper()
	rules := operations.PrometheusRules(t, file)
	var tests []operations.PromTest
	for _, c := range list {
		tests = append(tests, c.promTest(rules))
	}
	operations.Promtool(t, []string{file}, tests...)
}

func TestRules_FireExactlyWhenTheirConditionHolds(t *testing.T) {
	t.Parallel()
	operations.RunPromtool(t, "check", "rules", ruleFile)
	runCases(t, ruleFile, cases())
}

func TestRules_EachHasACaseThatFiresAndOneThatDoesNot(t *testing.T) {
	t.Parallel()
	rules, firing, quiet := operations.PrometheusRules(t, ruleFile), map[string]bool{}, map[string]bool{}
	for _, c := range cases() {
		require.Contains(t, rules, c.rule)
		if len(c.fires) > 0 {
			firing[c.rule] = true
		} else {
			quiet[c.rule] = true
		}
	}
	for key := range rules {
		assert.True(t, firing[key], "%s has no case in which it fires", key)
		assert.True(t, quiet[key], "%s has no case in which it stays quiet", key)
	}
}

func TestRules_LinkToARunbookThatExists(t *testing.T) {
	t.Parallel()
	for key, rule := range operations.PrometheusRules(t, ruleFile) {
		page, heading, _ := strings.Cut(strings.TrimPrefix(rule.Annotations["runbook_url"], runbooks), "#")
		text := read(t, filepath.Join(root, "docs/runbooks", page))
		if heading != "" {
			assert.Contains(t, text, "\n## "+heading+"\n", key)
		}
		assert.Contains(t, read(t, root+"/docs/metrics/alerts.md"), "| `"+rule.Alert+"` | "+rule.Labels["severity_level"]+" | "+rule.For+" |")
	}
}

// The list of metrics is generated from what real programs serve. This ties the invented series of
// the cases, and with them the rules, to those programs.
func TestCases_UseOnlyMetricsAndLabelsThatAreServed(t *testing.T) {
	t.Parallel()
	served := map[string][]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(kesita_\\w+)` \\| \\w+ \\| (.*?) \\|").FindAllStringSubmatch(read(t, root+"/docs/metrics/README.md"), -1) {
		served[row[1]] = append(strings.Split(row[2], ", "), "namespace", "job", "instance", "pod")
	}
	for key, rule := range operations.PrometheusRules(t, ruleFile) {
		for _, name := range regexp.MustCompile(`\bkesita_\w+`).FindAllString(rule.Expr, -1) {
			assert.Contains(t, served, name, key)
		}
	}
	for _, c := range cases() {
		for series := range healthy().With(c.series) {
			if name, _, _ := strings.Cut(series, "{"); strings.HasPrefix(name, "kesita_") {
				for _, label := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(series, -1) {
					assert.Contains(t, served[name], label[1], series)
				}
			}
		}
	}
}

func TestRules_LimitEverySelectorToTheScope(t *testing.T) {
	t.Parallel()
	for key, rule := range operations.PrometheusRules(t, ruleFile) {
		code := regexp.MustCompile(`#.*`).ReplaceAllString(rule.Expr, "")
		for _, selector := range regexp.MustCompile(`\b(kesita[_:]\w+|node_\w+|up|ALERTS)\b(\{[^,}]*)?`).FindAllStringSubmatch(code, -1) {
			assert.Equal(t, "{"+scope, selector[2], "%s: %s", key, selector[1])
		}
	}
}

// rendered returns a file with the rules that the Terraform module makes for the namespace shop.
// The resource is left out, so that no provider is needed.
func rendered(t *testing.T, variables ...string) string {
	t.Helper()
	folder := t.TempDir()
	locals, _, found := strings.Cut(read(t, module+"/main.tf"), "\nresource ")
	require.True(t, found)
	for name, text := range map[string]string{
		"main.tf": locals, "variables.tf": read(t, module+"/variables.tf"), "rules.yml": read(t, ruleFile),
		"terraform.tfvars": read(t, module+"/tests/terraform.tfvars"),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
	}
	file := filepath.Join(folder, "rendered.yml")
	require.NoError(t, os.WriteFile(file, operations.Evaluate(t, folder, "local.spec", variables...), 0o600))
	return file
}

func TestModule_RulesSeeOnlyTheirNamespaceAndItsMinimum(t *testing.T) {
	t.Parallel()
	values := filepath.Join(t.TempDir(), "test.tfvars")
	require.NoError(t, os.WriteFile(values, []byte("console_url = null\n"), 0o600))
	runCases(t, rendered(t, "-var-file="+values), append(slices.DeleteFunc(cases(), func(c testCase) bool { return c.severalNamespaces }),
		testCase{
			rule: "workflow_recovery_exhausted", name: "in another namespace", at: "10m",
			series: series{`kesita_quarantined_workflows{namespace="other", application="a", workflow_id="order/7"}`: always(1)},
		},
		testCase{
			rule: "live_replicas", name: "below the module's minimum of three", at: "10m",
			series: series{console("service_workers", `service="search"`): always(2)},
			fires:  []labels{{"service": "search"}},
		},
	))
}

func TestModule_LinksAnAlertToItsWorkflowInTheConsole(t *testing.T) {
	t.Parallel()
	const key = "workflow_parked"
	file := rendered(t)
	rule := operations.PrometheusRules(t, file)[key]
	require.Equal(t, "https://example.org/runbooks/workflow_parked.md", rule.Annotations["runbook_url"])
	rule.Annotations["console_url"] = "https://console.example.org/workflow?id=order%2F7%26x"
	c := testCase{
		rule: key, at: "5m", series: series{console("parked_workflows", `workflow_id="order/7&x"`): always(1)},
		fires: []labels{{"application": application, "workflow_id": "order/7&x"}},
	}
	operations.Promtool(t, []string{file}, c.promTest(map[string]operations.PrometheusRule{key: rule}))
}
