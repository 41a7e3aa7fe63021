//go:build nightly

// Package scale_test runs the product on three PostgreSQL servers, as docs/scale.md describes it.
package scale_test

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/product/client"
)

const (
	password = "Pl4nted"
	notice   = "Ships wait at the berth."
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// site is the product with its databases.
type site struct {
	t        *testing.T
	provider string
	servers  []*postgres.Server
	pools    []*pgxpool.Pool
	workers  []*harness.Worker
	keys     map[string]string
}

func url(s *postgres.Server, login string) string {
	if login == "admin" {
		return s.AdminURL("postgres")
	}
	return s.URL("product_"+login, password, "product")
}

func (s *site) environ() []string {
	environ := []string{"PRODUCT_WORKER_PASSWORD=" + password, "PRODUCT_API_PASSWORD=" + password, "PRODUCT_READER_PASSWORD=" + password}
	for name, login := range map[string]string{"ADMIN": "admin", "PRODUCT": "reader", "PRODUCT_API": "api", "PRODUCT_WORKER": "worker", "PRODUCT_OPERATOR": "owner"} {
		var urls []string
		for _, one := range s.servers {
			urls = append(urls, url(one, login))
		}
		list := strings.Join(urls, " ")
		if login == "reader" { // as Terraform gives it to the console
			list, environ = strings.ReplaceAll(list, ":"+password, ""), append(environ, name+"_DATABASE_PASSWORD="+password)
		}
		environ = append(environ, name+"_DATABASE_URL="+list)
	}
	return environ
}

func (s *site) call(line string, environ ...string) (status int, said string) {
	var stdout, stderr bytes.Buffer
	status = command.Main(s.t.Context(), strings.Fields(line), append(s.environ(), environ...), strings.NewReader(notice), &stdout, &stderr)
	said = stdout.String() + stderr.String()
	require.NotContains(s.t, said, password)
	return status, said
}

func (s *site) kesita(want int, line string, environ ...string) string {
	status, said := s.call(line, environ...)
	require.Equal(s.t, want, status, said)
	return said
}

// grow adds a server with a worker, and then a tenant.
func (s *site) grow(tenant string) {
	added, err := postgres.Start(s.t.Context(), postgres.Options{})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, added.Close(s.t.Context())) })
	pool, err := pgxpool.New(s.t.Context(), url(added, "api"))
	require.NoError(s.t, err)
	s.t.Cleanup(pool.Close)
	s.servers, s.pools = append(s.servers, added), append(s.pools, pool)
	s.kesita(0, "migrate --service product")
	s.workers = append(s.workers, s.work(added))
	s.kesita(0, "tenant create "+tenant)
	s.keys[tenant] = strings.TrimSpace(s.kesita(0, "tenant grant "+tenant+" ada"))
}

func (s *site) work(on *postgres.Server) *harness.Worker {
	w := harness.StartProgram(s.t, "github.com/kesita/platform/cmd/product",
		[]string{"DATABASE_URL=" + url(on, "worker"), "HTTP_ADDRESS=127.0.0.1:0", "PROVIDER_URL=" + s.provider})
	w.AwaitReady(s.t)
	return w
}

// begin submits as an application that has just started, and returns when the task is half done: it has asked its user.
func (s *site) begin(tenant string) uuid.UUID {
	user := client.New(tenant, s.keys[tenant])
	pool, err := workflow.NewDatabases(s.pools...).Of(s.t.Context(), tenant, user.KnownTo)
	require.NoError(s.t, err)
	started, err := user.Submit(s.t.Context(), pool, client.Request{Title: "Notice", Body: "Ships wait at berth [ask: Which berth?]."})
	require.NoError(s.t, err)
	harness.Await(s.t, "the workflow waits for its answer", func() bool {
		_, said := s.call("explain " + started.WorkflowID)
		return strings.Contains(said, "waiting_for_message")
	})
	return started.TaskID
}

func (s *site) finish(tenant string, task uuid.UUID) {
	require.Contains(s.t, s.kesita(0, "task answer --timeout 5m --tenant "+tenant+" "+task.String()+" four", "TENANT_KEY="+s.keys[tenant]), "berth four")
}

// console starts one, and returns what reads its pages.
func (s *site) console() func(path string) string {
	ctx, stop := context.WithCancel(s.t.Context())
	said, out := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- command.Main(ctx, []string{"console", "--address", "127.0.0.1:0", "--every", "1h"}, s.environ(), nil, out, os.Stderr)
		_ = out.Close()
	}()
	s.t.Cleanup(func() { stop(); <-ended })
	line, err := bufio.NewReader(said).ReadString('\n')
	require.NoError(s.t, err)
	go func() { _, _ = io.Copy(io.Discard, said) }()
	return func(path string) string {
		response, err := http.Get(strings.TrimPrefix(strings.TrimSpace(line), "the console is at ") + path)
		require.NoError(s.t, err)
		defer func() { _ = response.Body.Close() }()
		page, err := io.ReadAll(response.Body)
		require.NoError(s.t, err)
		return string(page)
	}
}

func TestANewDatabaseMovesNothingAndOneThatFailsStopsOnlyItsOwnTenants(t *testing.T) {
	shipped, err := server.New(server.Config{Limits: server.Limits{BodyBytes: 1 << 20, Concurrent: 4, Receipts: 100, RetryAfter: time.Second}})
	require.NoError(t, err)
	provider := httptest.NewServer(shipped)
	t.Cleanup(provider.Close)
	s, tasks := &site{t: t, provider: provider.URL, keys: map[string]string{}}, map[string]uuid.UUID{}

	t.Log("each database is added while the earlier ones have unfinished work")
	for _, tenant := range []string{"harbour", "quay", "pier"} {
		s.grow(tenant)
		tasks[tenant] = s.begin(tenant)
	}
	s.kesita(0, "tenant create harbour")
	s.kesita(0, "tenant create harbour --database 2")
	s.kesita(0, "tenant create wharf --database 2")
	const tenants = `^DATABASE .*\n1 +harbour .*\n2 +quay .*\n2 +wharf .*\n3 +pier .*\n$`
	require.Regexp(t, tenants, s.kesita(0, "tenant list"))
	listed := s.kesita(0, "--database 2 workflows --ids --name product.run")
	require.Len(t, strings.Fields(listed), 1)
	require.Contains(t, listed, tasks["quay"].String())
	require.Contains(t, s.kesita(coordination.ExitUsage, "epoch begin 2"), "--database")
	s.kesita(coordination.ExitUsage, "epoch show --database 4")
	s.kesita(0, "epoch show --database 3")
	s.kesita(coordination.ExitPermission, "task submit --tenant quay -", "TENANT_KEY="+s.keys["pier"])

	t.Log("the first server crashes")
	require.NoError(t, s.servers[0].Stop(t.Context(), postgres.Immediate))
	for _, tenant := range []string{"quay", "pier"} {
		s.finish(tenant, tasks[tenant])
		s.finish(tenant, s.begin(tenant))
	}
	s.kesita(0, "tenant grant quay bob")
	s.kesita(0, "task status --tenant quay "+tasks["quay"].String(), "PRODUCT_API_DATABASE_URL=") // as the reader
	s.kesita(0, "purge wharf --yes --timeout 5m")
	s.kesita(coordination.ExitUnavailable, "task submit --tenant harbour -", "TENANT_KEY="+s.keys["harbour"])
	s.kesita(coordination.ExitUnavailable, "tenant create harbour")
	require.Regexp(t, `(?s)database 2 \(product\)[^\n]*\nthe fence was tried.*database 3 \(product\)[^\n]*\nthe fence was tried`,
		s.kesita(coordination.ExitUnavailable, "doctor"))
	get := s.console()
	for _, want := range []string{"<h1>The database of product does not answer", "kesita --database 1 doctor", "product-run in product-3"} {
		require.Contains(t, get("/"), want)
	}
	for _, want := range []string{`up{service="product"} 0`, `up{service="product-2"} 1`, `kesita_live_workers{application="kesita-product-3"`} {
		require.Contains(t, get("/metrics"), want)
	}
	for _, w := range s.workers[1:] {
		require.True(t, w.Running())
		require.NotContains(t, w.Logs(), `"level":"ERROR"`)
	}
	require.NotContains(t, s.kesita(coordination.ExitUnavailable, "executors"), "revoked")

	t.Log("it comes back, with its tenant's work")
	s.workers[0].End() // its watchdog may have ended it already
	require.NoError(t, s.servers[0].StartAgain(t.Context()))
	s.work(s.servers[0])
	s.finish("harbour", tasks["harbour"])
	require.Regexp(t, tenants, s.kesita(0, "tenant list"))
}
