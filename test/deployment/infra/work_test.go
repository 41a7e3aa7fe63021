//go:build infrastructure

package infra_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/product"
	tasks "github.com/kesita/platform/worker/product/client"
	"github.com/kesita/platform/worker/product/producttest"
)

// desk is where work is handed in, and where it is looked at as the owner, whom no guard stops.
type desk struct {
	s       *site
	service string
	api     *pgxpool.Pool
	owner   *pgxpool.Pool
	client  *workflow.Client
	user    tasks.Client
}

func (s *site) desk(t *testing.T, service string) *desk {
	t.Helper()
	application, version := product.Application, product.Version
	if service == "corpus" {
		application, version = corpus.Application, corpus.Version
	}
	d := &desk{s: s, service: service}
	for login, pool := range map[string]**pgxpool.Pool{"api": &d.api, "owner": &d.owner} {
		made, err := pgxpool.New(t.Context(), s.url(service, login))
		require.NoError(t, err)
		t.Cleanup(made.Close)
		*pool = made
	}
	client, err := workflow.OpenClient(t.Context(), s.url(service, "api"), application, version)
	require.NoError(t, err)
	d.client = client
	if service == "product" { // a user of its own: a second key would end that of another desk
		d.user = producttest.Database{Pool: d.owner}.User(t, "harbour", "keeper-"+rand.Text())
	}
	return d
}

// submit hands in some works and answers their workflows' IDs.
func (d *desk) submit(t *testing.T, name string, count int) []string {
	t.Helper()
	var ids []string
	for i := range count {
		ids = append(ids, d.hand(t, fmt.Sprintf("%s-%d", name, i), fmt.Sprintf("The keeper %d of %s lit the lamp. The ships saw it.", i, name)))
	}
	return ids
}

// hand hands in one work: a text for the product, a page of that name for the corpus.
func (d *desk) hand(t *testing.T, name, text string) (workflow string) {
	t.Helper()
	workflow, err := d.send(t.Context(), name, text)
	require.NoError(t, err)
	return workflow
}

func (d *desk) send(ctx context.Context, name, text string) (workflow string, err error) {
	if d.service == "corpus" {
		done, err := corpus.Submit(ctx, d.api, d.client, corpus.Request{ID: name, Source: "http://" + d.s.library.name + "/" + name + ".txt"})
		return done.WorkflowID, err
	}
	done, err := d.user.Submit(ctx, d.api, tasks.Request{Title: name, Body: text})
	return done.WorkflowID, err
}

// text is the one value of a query as text; "" without a row.
func (d *desk) text(t *testing.T, sql string, args ...any) string {
	t.Helper()
	value, err := d.ask(t.Context(), sql, args...)
	require.NoError(t, err, sql)
	return value
}

func (d *desk) ask(ctx context.Context, sql string, args ...any) (string, error) {
	rows, err := d.owner.Query(ctx, sql, args...)
	if err != nil {
		return "", err
	}
	values, err := pgx.CollectRows(rows, pgx.RowTo[any])
	if err != nil || len(values) == 0 {
		return "", err
	}
	return fmt.Sprint(values[0]), nil
}

func (d *desk) number(t *testing.T, sql string, args ...any) int {
	t.Helper()
	value, err := strconv.Atoi(d.text(t, sql, args...))
	require.NoError(t, err, sql)
	return value
}

func (d *desk) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := d.owner.Exec(t.Context(), sql, args...)
	require.NoError(t, err, sql)
}

const (
	inStateSQL = `select count(*) from dbos.workflow_status where workflow_uuid = any($1) and status = $2`
	ownerSQL   = `select executor_id from dbos.workflow_status where workflow_uuid = $1`
	// pagesOnceSQL counts jobs of one page whose document was published, and never again.
	pagesOnceSQL = `select count(*) from corpus.job j where 'corpus/' || job_id = any($1) and state = 'done'
		and 1 = (select count(*) from corpus.item i where i.job_id = j.job_id and i.state in ('indexed', 'unchanged'))
		and array[1] = (select array_agg(revision) from corpus.document d where d.job_id = j.job_id and published_at is not null)`
	stateSQL = `select state from workflow_coordination.executor where executor_id::text = $1`
)

// awaitDone waits until all have succeeded.
func (d *desk) awaitDone(t *testing.T, workflows []string) {
	t.Helper()
	await(t, "all work is done: "+d.service, func() bool {
		require.Empty(t, d.text(t, `select concat(status, ' ', error) from dbos.workflow_status where workflow_uuid = any($1) and status in ('ERROR', 'CANCELLED')`, workflows))
		return d.number(t, inStateSQL, workflows, "SUCCESS") == len(workflows)
	})
}

// requireOnce: each workflow is done and its effect is there once.
func (d *desk) requireOnce(t *testing.T, workflows []string) {
	t.Helper()
	d.awaitDone(t, workflows)
	if d.service == "corpus" {
		require.Equal(t, len(workflows), d.number(t, pagesOnceSQL, workflows))
		return
	}
	require.Equal(t, len(workflows), d.number(t, `select count(*) from product.task t where state = 'done' and
		format('product.run/%s/%s/%s', tenant_id, task_id, generation) = any($1)
		and 1 = (select count(*) from product.receipt r join product.run u using (tenant_id, run_id) where u.tenant_id = t.tenant_id and u.task_id = t.task_id)`, workflows))
	for key, times := range d.s.provider.executions(t) {
		require.Equal(t, 1, times, "the provider executed %s again", key)
	}
}
