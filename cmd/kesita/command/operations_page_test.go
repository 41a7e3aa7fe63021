package command_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
)

const docs = "../../../docs/"

// `go generate ./cmd/kesita/command` copies the golden texts in.
//
//go:generate env UPDATE_PAGES=1 go test -run TestThePagesShowTheGoldenOutputs .
func TestThePagesShowTheGoldenOutputs(t *testing.T) {
	t.Parallel()
	requireGoldenOutputs(t, docs+"operations.md")
	requireGoldenOutputs(t, docs+"deploy-a-change.md")
}

func requireGoldenOutputs(t *testing.T, page string) {
	t.Helper()
	content, err := os.ReadFile(page)
	require.NoError(t, err)
	shown := 0
	block := regexp.MustCompile("(?s)```text (\\S+)\n.*?```\n")
	current := block.ReplaceAllStringFunc(string(content), func(old string) string {
		shown++
		name := block.FindStringSubmatch(old)[1]
		golden, err := os.ReadFile(filepath.Join("testdata", name))
		require.NoError(t, err)
		return "```text " + name + "\n" + string(golden) + "```\n"
	})
	require.Positive(t, shown)
	if os.Getenv("UPDATE_PAGES") != "" {
		require.NoError(t, os.WriteFile(page, []byte(current), 0o644))
		return
	}
	require.Equal(t, current, string(content), "stale: run go generate ./cmd/kesita/command")
}

// Both lists are closed, and whoever meets a word of them finds it on the page: in the order of the program.
func TestThePageNamesEveryCheckAndEveryCause(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(docs + "command-line.md")
	require.NoError(t, err)
	tables := regexp.MustCompile(`(?s)\n## doctor\n.*?\n## explain\n.*?\n## `).FindString(string(content))
	var rows []string
	for _, match := range regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\|").FindAllStringSubmatch(tables, -1) {
		rows = append(rows, match[1])
	}
	var want []string
	for _, c := range inspect.Checks() {
		want = append(want, string(c))
	}
	for _, c := range inspect.Causes() {
		want = append(want, string(c))
	}
	require.Equal(t, want, rows)
}
