package operations

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/kesita/platform/test/deployment/kubernetes/tools"
)

// RuleFile is the file of Prometheus rules, from the root of the tree.
const RuleFile = "modules/kubernetes_alerts/rules.yml"

// RuleGroups is the content of a rule file, and the spec of a PrometheusRule.
type RuleGroups struct {
	Groups []RuleGroup `yaml:"groups"`
}

// RuleGroup is a list of rules that Prometheus evaluates in order.
type RuleGroup struct {
	Name  string           `yaml:"name"`
	Rules []PrometheusRule `yaml:"rules"`
}

// PrometheusRule is one rule. Its label runbook is its key in the catalogue.
type PrometheusRule struct {
	Alert       string            `yaml:"alert"`
	Expr        string            `yaml:"expr"`
	For         string            `yaml:"for"`
	Labels      map[string]string `yaml:"labels"`
	Annotations map[string]string `yaml:"annotations"`
}

// PrometheusRules reads the alerting rules of a file, by their key in the catalogue.
func PrometheusRules(t testing.TB, file string) map[string]PrometheusRule {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	var all RuleGroups
	require.NoError(t, yaml.Unmarshal(content, &all))
	rules := map[string]PrometheusRule{}
	for _, group := range all.Groups {
		for _, rule := range group.Rules {
			if rule.Alert != "" {
				require.NotContains(t, rules, rule.Labels["runbook"], rule.Alert)
				rules[rule.Labels["runbook"]] = rule
			}
		}
	}
	require.NotEmpty(t, rules)
	return rules
}

// Series is the input of a test: the values of each series, one a minute, in promtool's notation.
type Series map[string]string

// With returns a copy with these changes. An empty value removes the series.
func (s Series) With(changes Series) Series {
	changed := maps.Clone(s)
	maps.Copy(changed, changes)
	maps.DeleteFunc(changed, func(_, values string) bool { return values == "" })
	return changed
}

// PromTest is one test of "promtool test rules".
type PromTest struct {
	Name    string
	Series  Series
	Alerts  []AlertCheck
	Queries []QueryCheck
}

// AlertCheck says which alerts of one rule fire at a time, such as "5m".
type AlertCheck struct {
	At     string          `yaml:"eval_time"`
	Name   string          `yaml:"alertname"`
	Firing []ExpectedAlert `yaml:"exp_alerts"`
}

// ExpectedAlert is an alert with all of its labels and annotations.
type ExpectedAlert struct {
	Labels      map[string]string `yaml:"exp_labels"`
	Annotations map[string]string `yaml:"exp_annotations"`
}

// QueryCheck says what an expression returns at a time.
type QueryCheck struct {
	At      string   `yaml:"eval_time"`
	Expr    string   `yaml:"expr"`
	Samples []Sample `yaml:"exp_samples"`
}

// Sample is one value, with labels such as `{step="ship"}`.
type Sample struct {
	Labels string  `yaml:"labels"`
	Value  float64 `yaml:"value"`
}

// Promtool runs tests with "promtool test rules", and fails with its output if one does not pass.
// The rules are evaluated once a minute.
func Promtool(t testing.TB, ruleFiles []string, tests ...PromTest) {
	t.Helper()
	PromtoolEvery(t, time.Minute, ruleFiles, tests...)
}

// PromtoolEvery is Promtool with another interval between the values of a series, and between evaluations.
func PromtoolEvery(t testing.TB, interval time.Duration, ruleFiles []string, tests ...PromTest) {
	t.Helper()
	var files []string
	for _, file := range ruleFiles {
		absolute, err := filepath.Abs(file)
		require.NoError(t, err)
		files = append(files, absolute)
	}
	var groups []map[string]any
	for _, test := range tests {
		var input []map[string]string
		for _, name := range slices.Sorted(maps.Keys(test.Series)) {
			input = append(input, map[string]string{"series": name, "values": test.Series[name]})
		}
		groups = append(groups, map[string]any{
			"name": test.Name, "interval": interval.String(), "input_series": input, "alert_rule_test": test.Alerts, "promql_expr_test": test.Queries,
		})
	}
	content, err := yaml.Marshal(map[string]any{"rule_files": files, "evaluation_interval": interval.String(), "tests": groups})
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "test.yml")
	require.NoError(t, os.WriteFile(file, content, 0o600))
	RunPromtool(t, "test", "rules", file)
}

// RunPromtool runs promtool, and fails with its output unless it succeeds.
func RunPromtool(t testing.TB, args ...string) {
	t.Helper()
	program, err := tools.Find("promtool")
	require.NoError(t, err)
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
