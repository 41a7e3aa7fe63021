//go:build integration

package runbooks_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
)

const (
	root   = "../../.."
	folder = root + "/docs/runbooks"
)

// block is a command or a query of a page with the answer that the page shows, or a moment at which the scene goes on.
type block struct {
	// kind is sh, kusto or stage.
	kind, text string
	// status is the exit status that the page shows.
	status string
	answer string
}

// blocks of a page: a fenced sh or kusto block and the text block behind it, and comments that name a stage.
var blocks = regexp.MustCompile("(?s)<!-- stage: ([a-z ]+) -->|```(sh|kusto)\n(.*?)```\n\n```text(?: status (\\d+))?\n(.*?)```")

func read(t *testing.T, alert string) (content string, list []block) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder, alert+".md"))
	require.NoError(t, err)
	content = string(text)
	for _, m := range blocks.FindAllStringSubmatch(content, -1) {
		if m[1] != "" {
			list = append(list, block{kind: "stage", text: m[1]})
			continue
		}
		list = append(list, block{kind: m[2], text: m[3], status: m[4], answer: m[5]})
	}
	return content, list
}

// rewrite puts answers in the place of those that the page shows.
func rewrite(t *testing.T, alert, content string, list []block) {
	t.Helper()
	i := 0
	content = blocks.ReplaceAllStringFunc(content, func(old string) string {
		b := list[i]
		i++
		if b.kind == "stage" {
			return old
		}
		status := ""
		if b.status != "" {
			status = " status " + b.status
		}
		return "```" + b.kind + "\n" + b.text + "```\n\n```text" + status + "\n" + b.answer + "```"
	})
	require.NoError(t, os.WriteFile(filepath.Join(folder, alert+".md"), []byte(content), 0o644))
}

// names makes an answer comparable: what differs between two runs is called the same.
type names struct {
	// of are texts of this scene and what they are called.
	of  [][2]string
	ids map[string]string
}

func (n *names) told(out string) string {
	for _, r := range n.of {
		out = strings.ReplaceAll(out, r[0], r[1])
	}
	out = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`).ReplaceAllStringFunc(out, func(id string) string {
		if n.ids[id] == "" {
			n.ids[id] = fmt.Sprintf("00000000-0000-0000-0000-%012d", len(n.ids)+1)
		}
		return n.ids[id]
	})
	for _, r := range [][2]string{
		{`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d(:?\d\d)?)`, "2026-01-02T03:04:05Z"},
		// Ages become those that a person sees who opens the runbook five minutes after the fault.
		{`\bin \d[\d.]*(ms|s|m|h)(\d+(m|s))*\b`, "in 1m"},
		{`\bfor \d[\d.]*(ms|s|m|h)(\d+(m|s))*\b`, "for 5m"},
		{`\b\d[\d.]*(ms|s|m|h)(\d+(m|s))* ago\b`, "5m ago"},
		// A live worker renews its lease every 10 s, and the lease ends 75 s after the last renewal.
		{`(active +)5m ago`, "${1}4s ago"},
		{`(active, expired +|revoked +)5m ago`, "${1}6m ago"},
		// The alert for a backlog needs a wait of 15 minutes.
		{`(?m)^(submitted +)5m ago`, "${1}20m ago"},
		{`ERROR: injected fault +\(SQLSTATE 23514\)`, `ERROR: new row for relation "orders" violates check constraint "orders_id_check" (SQLSTATE 23514)`},
		{`\d+ tables, \d+ writes`, "12 tables, 576 writes"},
		// A connection that is cut is noticed in one of several places.
		{`(read|write) tcp \S+: (read|write): (connection reset by peer|broken pipe)|unexpected EOF|\bEOF\b`, "connection reset by peer"},
		{`(dial error: dial tcp \S+ connect|failed to write startup message: write failed|failed to (send|write) [a-z ]+): connection (reset by peer|refused)`, "failed to receive message: connection reset by peer"},
		{`failed: (server closed the connection unexpectedly\n[^\n]*\n[^\n]*|could not (send|receive) [^\n]*|Connection reset by peer\n\s+Is the server running [^\n]*)`, "failed: Connection reset by peer"},
		{`failed \d+ times`, "failed 2 times"},
		{`out of stock: \S+`, "out of stock: lamp oil"},
		// Each executor is the first process of a container of its own.
		{`(?m)^(\S+(\d) +kesita-\S+ +kesita-.*  )\S+ +\d+$`, "${1}replica-$2  1"},
		{`\bport \d+`, "port 5432"},
		{`127\.0\.0\.1:\d+`, "127.0.0.1:5432"},
	} {
		out = regexp.MustCompile(r[0]).ReplaceAllString(out, r[1])
	}
	return aligned(out)
}

// aligned puts columns under each other again: the names that took others' places have other lengths.
func aligned(out string) string {
	gap := regexp.MustCompile(`(\S)  +(\S)`)
	var text strings.Builder
	writer := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for line := range strings.Lines(out) {
		for gap.MatchString(line) {
			line = gap.ReplaceAllString(line, "$1\t$2")
		}
		_, _ = writer.Write([]byte(line)) // into memory
	}
	_ = writer.Flush()
	return regexp.MustCompile(`(?m) +$`).ReplaceAllString(text.String(), "")
}

// Every alert has a runbook, every runbook an alert, and each has commands that a test can run.
func TestEveryAlertHasARunbookWithCommands(t *testing.T) {
	t.Parallel()
	alerts := operations.Alerts(t, root)
	pages, err := filepath.Glob(filepath.Join(folder, "*.md"))
	require.NoError(t, err)
	require.Len(t, pages, len(alerts)+2, "one for each alert, README.md and infrastructure.md")
	for alert, a := range alerts {
		content, list := read(t, alert)
		require.True(t, strings.HasPrefix(content, "# "+strings.ToUpper(a.Title[:1])+a.Title[1:]+"\n"), "%s: the title is the alert's", alert)
		require.True(t, slices.ContainsFunc(list, func(b block) bool { return b.kind == "sh" }), "%s has a command", alert)
		require.NotRegexp(t, "(?s)```(sh|kusto)\n[^`]*```\n(\n[^`]|$)", content, "%s: a command without its answer", alert)
	}
}

// The index is the module's catalogue.
func TestTheIndexListsEveryAlert(t *testing.T) {
	t.Parallel()
	alerts := operations.Alerts(t, root)
	var rows []string
	for alert, a := range alerts {
		rows = append(rows, fmt.Sprintf("| %d | [%s](%s.md) | %s |\n", a.Severity, alert, alert, a.Title))
	}
	slices.Sort(rows)
	table := "<!-- alerts: begin -->\n| severity | alert | what happened |\n| --- | --- | --- |\n" + strings.Join(rows, "") + "<!-- alerts: end -->"
	path := filepath.Join(folder, "README.md")
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	current := regexp.MustCompile(`(?s)<!-- alerts: begin -->.*<!-- alerts: end -->`).ReplaceAllLiteralString(string(content), table)
	if os.Getenv("UPDATE_PAGES") != "" {
		require.NoError(t, os.WriteFile(path, []byte(current), 0o644))
		return
	}
	require.Equal(t, current, string(content), "stale: run UPDATE_PAGES=1 go test -tags=integration ./test/documents/runbooks -run TestTheIndex")
}
