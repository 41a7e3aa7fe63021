//go:build integration

package runbooks_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/product/client"
	"github.com/kesita/platform/worker/product/contract"
	"github.com/kesita/platform/worker/product/ledger"
	"github.com/kesita/platform/worker/product/producttest"
	"github.com/kesita/platform/worker/product/purge"
	"github.com/kesita/platform/worker/product/task"
)

// product is the package of the product service's worker.
const product = "github.com/kesita/platform/cmd/product"

// productPages is the folder of the product's pages, seen from that of the runbooks.
const productPages = "../../worker/product/docs/"

// office is the product service with its provider, for docs/operations.md and the pages of worker/product/docs.
type office struct {
	*scene
	db       producttest.Service
	provider *httptest.Server
}

func newOffice(t *testing.T) office {
	t.Helper()
	db := producttest.Deploy(t)
	shipped, err := server.New(server.Config{Limits: server.Limits{BodyBytes: 1 << 20, Concurrent: 10, Receipts: 100, RetryAfter: time.Second}})
	require.NoError(t, err)
	provider := httptest.NewServer(shipped)
	t.Cleanup(provider.Close)
	return office{&scene{acts: map[string]func(){}, environment: map[string]string{
		"PRODUCT_DATABASE_URL": db.ReaderURL, "PRODUCT_OPERATOR_DATABASE_URL": db.URL,
	}}, db, provider}
}

func (o office) worker(t *testing.T, more ...string) *harness.Worker {
	t.Helper()
	w := harness.StartProgram(t, product,
		append(more, "DATABASE_URL="+o.db.WorkerURL, "PROVIDER_URL="+o.provider.URL, "HTTP_ADDRESS=127.0.0.1:0", "TIMING=0.3"))
	w.AwaitReady(t)
	return w
}

func (o office) await(t *testing.T, query string) {
	t.Helper()
	harness.Await(t, query, func() (yes bool) {
		require.NoError(t, o.db.QueryRow(t.Context(), query).Scan(&yes))
		return yes
	})
}

func (o office) awaitState(t *testing.T, made client.Submitted, state task.State) {
	t.Helper()
	harness.Await(t, "the task is "+string(state), func() bool { return o.db.Status(t, made.Input).State == state })
}

func (o office) stats(t *testing.T) (stats contract.StatsResponse) {
	t.Helper()
	answer := httptest.NewRecorder()
	o.provider.Config.Handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, contract.PathStats, nil))
	require.NoError(t, json.Unmarshal(answer.Body.Bytes(), &stats))
	return stats
}

func execute(t *testing.T, url string, statements ...string) {
	t.Helper()
	connection, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	defer func() { _ = connection.Close(context.Background()) }()
	for _, statement := range statements {
		_, err = connection.Exec(t.Context(), statement)
		require.NoError(t, err)
	}
}

// fenced is the text of all blocks of one kind in a page of worker/product/docs.
func fenced(t *testing.T, page, kind string) string {
	t.Helper()
	content, _ := read(t, productPages+page)
	var text strings.Builder
	for _, block := range regexp.MustCompile("(?s)```"+kind+"\n(.*?)```").FindAllStringSubmatch(content, -1) {
		text.WriteString(block[1])
	}
	return text.String()
}

func TestTheCommandsOfThePageOnTasksWork(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	o.worker(t)
	programs := bin(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-eu", "-o", "pipefail", "-c", fenced(t, "../README", "sh session"))
	shell.Dir = t.TempDir()
	shell.Env = []string{"PATH=" + programs + ":" + os.Getenv("PATH"), "PRODUCT_API_DATABASE_URL=" + o.db.APIURL, "PRODUCT_OPERATOR_DATABASE_URL=" + o.db.URL}
	said, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.Regexp(t, `(?s)question 1 +Which berth\?.*Ships wait at berth four\..*generation +2.*revision +4\nauthor +a task\n\nThe harbour is open again\.\n$`, string(said))
}

func TestTheCommandsOfThePageOnOperationsWork(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	ada := o.db.User(t, "harbour", "ada")
	o.worker(t).MustStopCleanly(t) // it registers the queue
	o.environment["WORKFLOW"] = o.db.Submit(t, ada, producttest.Text).WorkflowID
	execute(t, o.db.URL, `update dbos.workflow_status set status = 'ERROR' where name = 'product.run'`)
	page, _ := read(t, "../operations")
	for _, line := range regexp.MustCompile(`(?m)^kesita .*`).FindAllString(page, -1) {
		said, status := o.command(t, line)
		require.Empty(t, status, "%s: %s", line, said)
	}
	o.await(t, `select status = 'CANCELLED' from dbos.workflow_status where name = 'product.run'`)
	changes, _ := o.command(t, "kesita log")
	require.Regexp(t, `(?s)queues resume.*ada: the provider is down +kesita queues pause.*workflows cancel.*workflows retry`, changes)
}

func TestAPurgeThatExhaustsItsAttemptsStaysInQuarantineAndItsRunbookIsTrue(t *testing.T) {
	t.Parallel()
	o := newOffice(t)
	tenant := o.db.Submit(t, o.db.User(t, "harbour", "ada"), producttest.Text).TenantID
	o.db.Documents(t, tenant, 119)
	o.acts["it loses its last worker"] = func() {
		execute(t, o.db.URL, `update dbos.workflow_status set recovery_attempts = 3 where name = 'product.purge'`)
		lock := o.db.HoldPurge(t)
		last := o.worker(t)
		const blocked = ` from pg_stat_activity where datname = current_database() and pid in (select pid from pg_locks where locktype = 'advisory' and not granted)`
		o.await(t, `select count(*) > 0`+blocked)
		last.Kill(t)
		execute(t, postgres.Shared(t).AdminURL(o.db.Name), `select pg_terminate_backend(pid, 60000)`+blocked,
			`update workflow_coordination.executor set expires_at = clock_timestamp()`)
		require.NoError(t, lock.Rollback(t.Context()))
		o.worker(t)
		o.await(t, `select exists (select from workflow_coordination.set_aside where kind = 'quarantined' and settled_at is not null)`)
		status, err := purge.Read(t.Context(), o.db, tenant)
		require.NoError(t, err)
		require.Equal(t, purge.Status{WorkflowID: status.WorkflowID, Deleted: 50, Left: 70}, status)
		said, _ := o.command(t, "kesita purge harbour --yes --timeout 1ms")
		require.Contains(t, said, "waiting for an operator", "asking again does not get around the quarantine")
		o.environment["WORKFLOW"] = status.WorkflowID
	}
	o.follow(t, productPages+"purge")
}

// A database is copied, life goes on, and the copy takes its place.
func TestTheRunbookOfARestoreIsTrue(t *testing.T) {
	t.Parallel()
	for _, restored := range []string{"Product", "Ledger"} {
		t.Run(restored, func(t *testing.T) {
			t.Parallel()
			o, admin := newOffice(t), postgres.Shared(t).AdminURL(postgres.Superuser)
			name, control := postgres.Database(t, postgres.Shared(t))
			ada, eve := o.db.User(t, "harbour", "ada"), o.db.User(t, "quay", "eve")
			wanted, unwanted := o.db.Submit(t, ada, producttest.Text), o.db.Submit(t, eve, producttest.Text)
			execute(t, control, ledger.Schema,
				`insert into ledger.admission values ('`+wanted.TenantID.String()+`', true), ('`+unwanted.TenantID.String()+`', true)`)
			forgotten := func() {
				execute(t, control, `delete from ledger.admission where tenant_id = '`+unwanted.TenantID.String()+`'`)
			}
			if restored == "Product" {
				name, forgotten = o.db.Name, func() {
					require.NoError(t, eve.Cancel(t.Context(), o.db.API, unwanted.TaskID))
					w := o.worker(t, "CONTROL_DATABASE_URL="+control)
					o.awaitState(t, wanted, task.Done)
					w.MustStopCleanly(t)
				}
			}
			disconnect := func() { o.db.Reset(); o.db.API.Reset() }
			disconnect()
			execute(t, admin, `create database `+name+`_backup template `+name+` owner `+o.db.Config().ConnConfig.User)
			forgotten()
			disconnect()
			execute(t, admin, `drop database `+name+` with (force)`, `alter database `+name+`_backup rename to `+name)

			before := o.stats(t).Requests
			o.acts["the ledger has the number"] = func() { execute(t, control, fenced(t, "restore", "sql")) }
			o.acts["the workers are back"] = func() {
				o.worker(t, "CONTROL_DATABASE_URL="+control)
				o.awaitState(t, o.db.Submit(t, ada, producttest.Text), task.Done)
				o.await(t, `select count(*) = 2 from dbos.workflow_status where name = 'product.run' and status = 'DELAYED'`)
				require.Equal(t, before+1, o.stats(t).Requests, "only the new task ran")
			}
			o.follow(t, productPages+"restore")
			o.awaitState(t, wanted, task.Done)
			o.awaitState(t, unwanted, task.Cancelled)
			require.EqualValues(t, 2, o.stats(t).Executed, "the new task and the released one, each once")
		})
	}
}
