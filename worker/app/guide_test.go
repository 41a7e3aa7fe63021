package app_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

const guide = "../../docs/add-a-service.md"

// module is the import path of the tree's root.
const module = "github.com/kesita/platform/"

// The guide's blocks are files that this package's tests build and run, below testdata as they would lie in the tree.
// `go generate ./worker/app` copies them in.
//
//go:generate env UPDATE_PAGES=1 go test -run TestTheGuideShowsWhatIsTested .
func TestTheGuideShowsWhatIsTested(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(guide)
	require.NoError(t, err)
	block := regexp.MustCompile("(?s)```(go|sql) (\\S+)\n.*?```\n")
	names := []string{}
	current := block.ReplaceAllStringFunc(string(content), func(old string) string {
		found := block.FindStringSubmatch(old)
		names = append(names, found[2])
		file, err := os.ReadFile(filepath.Join("testdata", found[2]))
		require.NoError(t, err)
		shown := strings.ReplaceAll(string(file), module+"worker/app/testdata/", module)
		return "```" + found[1] + " " + found[2] + "\n" + shown + "```\n"
	})
	require.Equal(t, []string{
		"worker/invoices/service.go", "worker/invoices/queries.sql", "worker/invoices/migrations/00002_reminder.sql", "cmd/invoices/main.go",
		"worker/invoices/service_test.go", "cmd/remind/main.go", "administrator.sql",
	}, names)
	if os.Getenv("UPDATE_PAGES") != "" {
		require.NoError(t, os.WriteFile(guide, []byte(current), 0o644))
		return
	}
	require.Equal(t, current, string(content), "stale: run go generate ./worker/app")
}

// The guide's own tests: in memory, on a database, and with two workers, one of them killed.
func TestTheGuidesTestPasses(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "test", "-count=1", "./testdata/worker/invoices").CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// Whoever follows the guide, in its order and with its names, gets a service that works.
func TestTheGuideWorks(t *testing.T) {
	t.Parallel()
	server := postgres.Shared(t)
	script, err := os.ReadFile("testdata/administrator.sql")
	require.NoError(t, err)
	administrator := place{server: server, admin: server.AdminURL("postgres")}
	for statement := range strings.SplitSeq(strings.TrimSpace(string(script)), ";\n") {
		administrator.exec(t, statement)
	}
	t.Cleanup(func() { administrator.exec(t, `drop database invoices with (force)`) })
	for _, login := range []string{"owner", "worker", "api"} {
		administrator.exec(t, `alter role invoices_`+login+` password '`+strings.ToUpper(login)+`-PASSWORD'`)
	}
	page, err := os.ReadFile(guide)
	require.NoError(t, err)
	lines := regexp.MustCompile(`(?m)^(DATABASE_URL=.*) go run \./cmd/(\w+)(.*)$`).FindAllStringSubmatch(string(page), -1)
	require.Len(t, lines, 3, "step 4: migrate, start a worker, submit")
	run := func(line []string, more ...string) *process {
		environ := strings.NewReplacer("'", "", "localhost", fmt.Sprint("127.0.0.1:", server.Port())).Replace(line[1])
		built := program(t, map[string]string{"invoices": "worker", "remind": "api"}[line[2]])
		return launch(t, built, append(strings.Fields(environ), more...), strings.Fields(line[3])...)
	}

	out := run(lines[0]).wait(t)
	require.Equal(t, 0, out.code, out.stderr)
	worker := run(lines[1], calm)
	worker.awaitStatus(t, "ready", 200)
	out = run(lines[2]).wait(t)
	require.Equal(t, 0, out.code, out.stderr)
	api := server.URL("invoices_api", "API-PASSWORD", "invoices")
	runAPI(t, api, "later", "2026-0003")
	runAPI(t, api, "paid", "2026-0003")
	invoices := place{admin: server.AdminURL("invoices")}
	require.Eventually(t, func() bool {
		return invoices.text(t, `select coalesce(max(invoice), '') from invoices.reminder`) == "2026-0002"
	}, patience, poll)
	require.Eventually(t, func() bool {
		return invoices.text(t, `select status from dbos.workflow_status where workflow_uuid = 'chase/2026-0003'`) == "CANCELLED"
	}, patience, poll)
	worker.signal(t, syscall.SIGTERM)
	require.Equal(t, 0, worker.wait(t).code)
}

// Step 5, with the two changes that it asks for and its own commands. All but the console, which does not end.
func TestTheGuidesFailureIsFoundAndRetried(t *testing.T) {
	t.Parallel()
	p, folder := migrated(t), t.TempDir()
	service, err := filepath.Abs("testdata/worker/invoices/service.go")
	require.NoError(t, err)
	text, err := os.ReadFile(service)
	require.NoError(t, err)
	changed, overlay := filepath.Join(folder, "service.go"), filepath.Join(folder, "overlay.json")
	require.NoError(t, os.WriteFile(changed, []byte(strings.NewReplacer("14*24*time.Hour", "time.Second", "Tries(20)", "Tries(2)").Replace(string(text))), 0o600))
	require.NoError(t, os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, service, changed), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", folder, "./testdata/cmd/invoices", module+"cmd/kesita").CombinedOutput()
	require.NoError(t, err, "%s", out)

	worker := launch(t, filepath.Join(folder, "invoices"), p.worker(calm))
	worker.awaitStatus(t, "ready", 200)
	runAPI(t, p.url("api"), "later", "2026-0003")
	failed := func() bool {
		return p.text(t, `select status from dbos.workflow_status where workflow_uuid = 'chase/2026-0003'`) == "ERROR"
	}
	harness.Await(t, "the mail has failed twice", failed)
	worker.signal(t, syscall.SIGTERM)
	require.Equal(t, 0, worker.wait(t).code)

	page, err := os.ReadFile(guide)
	require.NoError(t, err)
	var said strings.Builder
	for _, line := range regexp.MustCompile(`(?m)^go run \./cmd/kesita ([^#\n]+)$`).FindAllStringSubmatch(string(page), -1) {
		command := exec.CommandContext(t.Context(), filepath.Join(folder, "kesita"), strings.Fields(line[1])...)
		command.Env = []string{"DATABASE_URL=" + p.url("reader"), "OPERATOR_DATABASE_URL=" + p.url("owner")}
		command.Stdout, command.Stderr = &said, &said
		require.NoError(t, command.Run(), "%s: %s", line[0], &said)
	}
	require.Regexp(t, `(?s)chase/2026-0003.*cause +failed.*mail\.example`, said.String())
	require.False(t, failed(), "it waits for a worker again")
}
