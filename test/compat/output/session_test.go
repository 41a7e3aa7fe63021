//go:build integration

package output_test

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/installation"
	"github.com/kesita/platform/test/compat/output"
	"github.com/kesita/platform/test/harness"
)

const (
	product = installation.Product
	tenant  = installation.Tenant
)

// session uses every command and route once, on an installation with work in every state.
type session struct {
	*installation.Installation
	output.Record
	t        *testing.T
	programs installation.Programs
	filled   installation.Filled
	// release says that the programs are a release's. An unexpected status is then a mistake in the session, not a break.
	release bool
	// versioned says that the programs have `kesita versions`. That release also brought forks, schedules, failures and two routes.
	versioned  bool
	transcript strings.Builder
}

func runSession(t *testing.T, tree compat.Tree, release bool) *session {
	s := &session{Record: output.Record{}, t: t, programs: installation.Build(t, tree), release: release}
	s.versioned = s.programs.Has(t, "versions")
	s.Installation = installation.New(t, tree, s.programs)
	s.Command("kesita migrate", s.Migrated)
	s.filled = s.Fill(s.programs)
	// No worker runs at first, so that what the commands show does not depend on timing.
	s.operate()
	s.useVariables()
	workers := s.StartWorkers(s.programs)
	s.work()
	if s.programs.Has(t, "adopt") { // that release brought all of these commands
		s.useWorkflows()
		s.retryJob()
		s.adopt()
		s.forTenant("task list", "--state", "done", "--limit", "1")
	}
	if s.versioned {
		s.runAndFork()
	}
	if s.programs.Has(t, "init") { // that release also brought the metrics of retries
		s.plantRetries()
	}
	s.serve(workers)
	workers.Stop()
	s.restore()
	s.ship(tree)
	return s
}

// in runs a command with JSON output in an environment, and notes the result under a name, which is the command and perhaps a remark in
// parentheses. The first words of the name are also the first arguments.
func (s *session) in(environ []string, status int, name string, args ...string) string {
	command, _, _ := strings.Cut(name, " (")
	result := installation.Run(s.t, s.programs.Kesita, environ, slices.Concat([]string{"--output", "json"}, strings.Fields(command), args)...)
	fmt.Fprintf(&s.transcript, "$ %s: %d\n%s%s", result.Line, result.Status, strings.Join(strings.Fields(result.Stdout), " ")+"\n", result.Stderr)
	if s.release {
		assert.Equal(s.t, status, result.Status, "%s\n%s%s", result.Line, result.Stdout, result.Stderr)
	}
	s.Command("kesita "+name, result)
	return result.Stdout
}

func (s *session) exits(status int, name string, args ...string) string {
	return s.in(s.Environment("reader"), status, name, args...)
}

func (s *session) run(name string, args ...string) string { return s.exits(0, name, args...) }

// forTenant runs a command for the tenant's user.
func (s *session) forTenant(name string, args ...string) string {
	return s.run(name, append([]string{"--tenant", tenant}, args...)...)
}

// shows requires that a release's output has a part, because an empty list or a null would leave its keys unchecked.
func (s *session) shows(part, printed string) {
	if s.release {
		assert.Contains(s.t, printed, part)
	}
}

func (s *session) operate() {
	f := s.filled
	s.run("version")
	s.run("executors list")
	for _, service := range installation.Services() {
		for _, executor := range s.Holders(service) {
			s.run("executors revoke", "--force", executor)
		}
	}
	s.run("executors (list is implied)")
	s.exits(2, "doctor")
	s.run("explain")
	for state, id := range map[string]string{
		"finished": f.Finished.Task.Workflow, "queued": f.Queued.Job.Workflow, "waiting": f.Waiting.Workflow,
		"interrupted": f.Interrupted.Task.Workflow, "quarantined": f.Quarantined.Task.Workflow,
	} {
		s.run("explain ("+state+")", id)
	}
	s.run("workflows list")
	s.run("workflows list (a page)", "--limit", "1", "--state", "succeeded", "--queue", "product-run", "--name", "product.run", "--newer", "24h")
	s.run("workflows (list is implied)")
	if s.versioned {
		s.shows(`"oldest": "`, s.run("versions"))
	}
	s.run("quarantine list")
	s.run("quarantine show", f.Quarantined.Task.Workflow)
	s.run("quarantine grant", f.Interrupted.Task.Workflow)
	s.exits(64, "quarantine retry (without consent)", f.Quarantined.Task.Workflow)
	s.run("quarantine retry", "--yes", "--reason", "repaired", f.Quarantined.Task.Workflow)
	s.run("queues pause", "product-run")
	s.run("queues resume", "product-run")
	s.forTenant("task status (waiting)", f.Waiting.ID)
	s.forTenant("task status (queued)", f.Queued.Task.ID)
	s.exits(124, "task watch (timeout)", "--tenant", tenant, "--timeout", "1ms", f.Queued.Task.ID)
	s.forTenant("task cancel", f.Queued.Task.ID)
	s.run("corpus cancel", f.Queued.Job.ID)
	s.run("corpus status (quarantined)", f.Quarantined.Job.ID)

	unwanted := s.MustSubmit(s.programs, "chalk")
	s.run("workflows cancel", "--yes", unwanted.Job.Workflow)
	s.Exec(product, `update dbos.workflow_status set status = 'PENDING', executor_id = 'local' where workflow_uuid = $1`, unwanted.Task.Workflow)
	s.run("executors adopt", "--yes", "local")
	blocker := s.Connect(s.LoginURL(product, "api"))
	_, err := blocker.Exec(s.t.Context(), "begin; select 1")
	require.NoError(s.t, err)
	s.run("sessions end", fmt.Sprint(blocker.PgConn().PID()))
	s.run("log")
	s.run("shell")
}

// useVariables gives the databases in each of the other documented ways.
func (s *session) useVariables() {
	url := func(login string) string { return s.LoginURL(product, login) }
	bare := strings.Replace(url("reader"), ":"+installation.Password, "", 1)
	s.in([]string{"DATABASE_URL=" + url("reader")}, 0, "workflows list (DATABASE_URL)")
	s.in([]string{"OPERATOR_DATABASE_URL=" + url("owner")}, 0, "queues resume (OPERATOR_DATABASE_URL)", "product-run")
	s.in([]string{"DATABASE_URL=" + url("reader"), "WORKER_DATABASE_URL=" + url("worker")}, 2, "doctor (WORKER_DATABASE_URL)")
	s.in([]string{"PRODUCT_DATABASE_URL=" + bare, "PRODUCT_DATABASE_PASSWORD=" + installation.Password}, 0, "log (PRODUCT_DATABASE_PASSWORD)")
	s.in([]string{"PGPASSWORD=" + installation.Password}, 0, "log (PGPASSWORD)", "--database-url", bare)
	s.in([]string{"PRODUCT_DATABASE_URL=" + s.LoginURL(installation.Corpus, "reader") + " " + url("reader")}, 0, "tenant list (one of a list)", "--database", "2")
	s.in([]string{"DATABASE_URL=" + url("owner")}, 0, "migrate (one service)", "--service", product)
	s.in(nil, 78, "log (without a database)")
}

func (s *session) work() {
	f := s.filled
	folder := compat.Files{"a.txt": "The lock opens at six. It closes at nine."}.Write(s.t, filepath.Join(s.Texts, "notices"))
	file := filepath.Join(folder, "a.txt")
	require.NoError(s.t, s.FinishWork(s.programs, f.Interrupted))
	require.NoError(s.t, s.FinishTask(s.programs, f.Requesting, "gravel"))
	require.NoError(s.t, s.FinishTask(s.programs, f.Quarantined.Task, f.Quarantined.Word))
	s.forTenant("task submit", "--id", "notice", "--title", "Hours", "--sentences", "1", "--deadline", "1h", "--wait", file)
	s.forTenant("task answer", "--question", "1", f.Waiting.ID, "seventeen")
	s.forTenant("task watch", f.Waiting.ID)
	s.forTenant("task status", f.Finished.Task.ID)
	s.forTenant("document revise", "--base", "2", f.Finished.Task.Document, file)
	s.forTenant("document show", f.Finished.Task.Document)
	s.forTenant("task rerun", "--wait", f.Finished.Task.ID)
	s.run("corpus add", "--wait", folder)
	s.run("corpus status", f.Mixed.ID)
	s.run("corpus search", "--limit", "2", "granite")
	s.run("corpus remove", folder)
	s.fail(file)

	s.run("tenant create", "wharf")
	s.run("tenant grant", "wharf", "eve")
	s.run("tenant list")
	s.run("tenant revoke", "wharf", "eve")
	s.run("purge", "--yes", "--wait", "--source", filepath.Join(s.Texts, "mixed"), "wharf")
}

// fail has a task fail at its last write, and retries it.
func (s *session) fail(file string) {
	s.Exec(product, `alter table product.revision add constraint planted check (number = 1) not valid`)
	var task installation.Task
	require.NoError(s.t, json.Unmarshal([]byte(s.exits(1, "task submit (failing)", "--tenant", tenant, "--wait", file)), &task))
	require.Error(s.t, s.Finish(product, task.Workflow))
	s.Exec(product, `alter table product.revision drop constraint planted`)
	s.run("explain (failed)", task.Workflow)
	if s.versioned {
		s.shows(task.Workflow, s.run("workflows failures", "--within", "1h", "--limit", "5"))
		s.shows("planted", s.run("workflows show (failed)", task.Workflow))
		s.run("workflows show", "--from", "1", "--limit", "2", s.filled.Finished.Task.Workflow)
	}
	s.run("workflows retry", "--yes", task.Workflow)
}

// useWorkflows uses the commands that are a client of any service. The delay keeps the submitted workflow from running.
func (s *session) useWorkflows() {
	submit := []string{"--service", product, "--id", "by-hand", "--queue", "product-run", "--delay", "1h", "--priority", "1", "product.run", "{}"}
	s.run("workflows submit", submit...)
	s.run("workflows submit (again)", submit...)
	s.run("workflows send", "--key", "once", "by-hand", "note", `{"by": "hand"}`)
	s.exits(124, "workflows result (timeout)", "--timeout", "1s", "by-hand")
	s.run("workflows cancel", "--yes", "by-hand")
	s.run("workflows result", s.filled.Finished.Task.Workflow)
}

//go:embed plant_retry.sql
var plantRetry string

// plantRetries leaves enough workflows between two tries of a step for their name to count as failing.
func (s *session) plantRetries() {
	for n := range 5 {
		id := fmt.Sprint("retrying-", n)
		s.run("workflows submit", "--service", product, "--id", id, "--queue", "product-run", "--delay", "1h", "product.run", "{}")
		s.Exec(product, plantRetry, id)
	}
}

// retryJob has a job fail because the workers may not read its folder, and retries it.
func (s *session) retryJob() {
	var added struct{ Jobs []installation.Job }
	folder := compat.Files{"a.txt": "The weir is closed."}.Write(s.t, s.t.TempDir())
	require.NoError(s.t, json.Unmarshal([]byte(s.exits(1, "corpus add (failing)", "--wait", folder)), &added))
	require.Len(s.t, added.Jobs, 1)
	_ = s.Finish(installation.Corpus, added.Jobs[0].Workflow) // only its end matters
	s.run("corpus retry", added.Jobs[0].ID)
}

// runAndFork runs a schedule by hand, and forks that run. The retention finds nothing to delete, so it may run twice.
func (s *session) runAndFork() {
	const schedule, fork = "product.retention", "forked-by-hand"
	var started struct {
		Workflow string `json:"workflow_id"`
	}
	s.exits(64, "schedules run (without consent)", schedule)
	require.NoError(s.t, json.Unmarshal([]byte(s.run("schedules run", "--yes", schedule)), &started))
	require.NoError(s.t, s.Finish(product, started.Workflow))
	s.shows(started.Workflow, s.run("schedules list"))
	s.run("schedules (list is implied)")
	s.exits(64, "workflows fork (without consent)", "--step", "0", started.Workflow)
	s.run("workflows fork", "--yes", "--step", "0", "--id", fork, "--deadline", "1h", started.Workflow)
	require.NoError(s.t, s.Finish(product, fork))
	s.run("workflows show (a fork)", fork)
}

func (s *session) adopt() {
	environ := []string{"DATABASE_URL=" + s.CreateApplication("depot", `create table crate (id text); create schema audit; create table audit.entry (id text)`)}
	adopt := func(name string, args ...string) { s.in(environ, 0, name, append(args, "--application", "depot")...) }
	adopt("adopt (the plan)")
	adopt("adopt", "--yes")
	adopt("adopt (again)", "--yes", "--table", "audit.entry")
	s.in(environ, 0, "workflows list (adopted)")
	adopt("adopt (the plan to undo)", "--undo")
	adopt("adopt (undo)", "--undo", "--yes")
}

func (s *session) get(site output.Site, status int, paths ...string) {
	for _, path := range paths {
		if got := s.Route(s.t, site, "GET "+path, ""); s.release {
			assert.Equal(s.t, status, got, "%s %s", site.Name, path)
		}
	}
}

func (s *session) serve(workers installation.Workers) {
	for name, worker := range map[string]*installation.Process{product: workers.Product, installation.Corpus: workers.Corpus} {
		s.get(output.Site{Name: name, URL: worker.URL()}, http.StatusOK, "/health/live", "/health/startup", "/health/ready", "/metrics")
		for line := range strings.Lines(worker.Output()) {
			if strings.Contains(line, `"reason":"started"`) {
				s.JSON(name+" logs its start", line)
			}
		}
	}
	environ := []string{"DATABASE_URL=" + s.LoginURL(product, "worker"), "PROVIDER_URL=" + s.Provider.URL(), "HTTP_ADDRESS=" + strings.TrimPrefix(workers.Product.URL(), "http://")}
	for _, flag := range []string{"--health", "--ready", "--version"} {
		s.Command("product "+flag, installation.Run(s.t, s.programs.Product, environ, flag))
	}

	const token, name = "a-token-of-sixteen-or-more", "Canal Works"
	console := installation.Start(s.t, s.programs.Kesita, append(s.Environment("reader"), "CONSOLE_TOKEN="+token, "CONSOLE_NAME="+name),
		"--output", "json", "console", "--address", "127.0.0.1:0")
	anonymous := output.Site{Name: "console without its token", URL: console.URL()}
	s.JSON("kesita console", console.Output())
	s.get(anonymous, http.StatusOK, "/health/live")
	s.get(anonymous, http.StatusUnauthorized, "/", "/metrics")
	site := output.Site{Name: "console", URL: console.URL(), Header: http.Header{"Authorization": {"Bearer " + token}}}
	harness.Await(s.t, "the console has read the databases", func() bool { // on a busy machine it may count them as down
		_, text, err := installation.Request(s.t, http.MethodGet, site.URL+"/metrics", site.Header, "")
		return err == nil && !strings.Contains(string(text), `kesita_database_up{service="product"} 0`) && !strings.Contains(string(text), `kesita_database_up{service="corpus"} 0`)
	})
	s.get(site, http.StatusOK, "/metrics", "/", "/workflows?state=waiting", "/workflow?id="+s.filled.Quarantined.Job.Workflow, "/recovery")
	if s.versioned {
		s.get(site, http.StatusOK, "/scaling/"+product)
		s.get(site, http.StatusNotFound, "/scaling/unknown")
		s.get(anonymous, http.StatusUnauthorized, "/scaling/"+product)
		s.get(anonymous, http.StatusOK, "/health/pause") // it takes five seconds, so only one worker is asked too
		s.get(output.Site{Name: product, URL: workers.Product.URL()}, http.StatusOK, "/health/pause")
	}
	_, page, err := installation.Request(s.t, http.MethodGet, site.URL, site.Header, "")
	require.NoError(s.t, err)
	s.Note("console", "shows CONSOLE_NAME: %t", strings.Contains(string(page), name))
	s.run("console (health check)", "--ready", "--address", strings.TrimPrefix(site.URL, "http://"))

	provider := output.Site{Name: "provider", URL: s.Provider.URL(), Header: http.Header{"Idempotency-Key": {"key"}, "Content-Type": {"application/json"}}}
	s.Route(s.t, provider, "POST /v1/summaries", `{"text": "One. Two.", "max_sentences": 1}`)
	s.get(provider, http.StatusOK, "/v1/receipts/key", "/v1/stats", "/health")
	s.get(provider, http.StatusNotFound, "/v1/receipts/unknown")
}

// restore comes after the workers: they are unready until the ledger has the new epoch.
func (s *session) restore() {
	s.run("quarantine discard", "--yes", s.filled.Quarantined.Job.Workflow)
	s.MustSubmit(s.programs, "pumice")
	s.run("epoch show")
	s.run("epoch begin", "2")
	s.run("epoch release", tenant)
	s.run("epoch begin", "3")
	s.run("epoch cancel", tenant)
}
