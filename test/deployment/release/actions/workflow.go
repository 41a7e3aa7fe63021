// Package actions runs the jobs of the GitHub workflows, as they are written, in a git repository of its own. Their commands are the real
// ones. Only gh, and the actions that check out and keep artifacts, are scripts. It is not meant for services.
package actions

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// Workflow is a file in .github/workflows.
type Workflow struct {
	On   any
	Env  map[string]string
	Jobs map[string]struct {
		Environment  string
		If           string
		Minutes      int `yaml:"timeout-minutes"`
		Env, Outputs map[string]string
		Steps        []Step
	}
}

// Step is a step of a job or of a composite action.
type Step struct {
	ID, If, Uses, Run string
	Env, With         map[string]string
}

// ReadWorkflow reads a workflow, such as "staging", from a checkout.
func ReadWorkflow(t *testing.T, checkout, name string) (w Workflow) {
	require.NoError(t, yaml.Unmarshal([]byte(Read(t, checkout, ".github/workflows", name+".yml")), &w))
	return w
}

// Block returns the shell block of a page in docs that starts with a text.
func Block(t *testing.T, checkout, page, start string) string {
	found := regexp.MustCompile("(?s)```sh\n(" + regexp.QuoteMeta(start) + ".*?)```").FindStringSubmatch(Read(t, checkout, "docs", page))
	require.NotNil(t, found, start)
	return found[1]
}

// Read returns the text of a file.
func Read(t *testing.T, path ...string) string {
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

// Write writes an executable file, and makes its folder.
func Write(t *testing.T, text string, path ...string) {
	file := filepath.Join(path...)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o755))
}

var (
	expression = regexp.MustCompile(`\$\{\{ (.*?) }}`)
	// comparison matches A == 'B' and A != 'B', each with an optional && 'C' || 'D'.
	comparison = regexp.MustCompile(`^(\S+) ([=!])= '([^']*)'(?: && '([^']*)' \|\| '([^']*)')?$`)
	name       = regexp.MustCompile(`^[\w-]+(\.[\w-]+)+$`)
)

// evaluate replaces the expressions in a text. A name without a value is empty, as on GitHub.
func evaluate(t *testing.T, text string, values map[string]string) string {
	return expression.ReplaceAllStringFunc(text, func(whole string) string {
		inner := expression.FindStringSubmatch(whole)[1]
		parts := comparison.FindStringSubmatch(inner)
		if parts == nil {
			require.Regexp(t, name, inner, "the tests cannot evaluate this expression")
			return values[inner]
		}
		holds, otherwise := parts[4], parts[5]
		if holds == "" {
			holds, otherwise = "true", "false"
		}
		if (values[parts[1]] == parts[3]) == (parts[2] == "=") {
			return holds
		}
		return otherwise
	})
}
