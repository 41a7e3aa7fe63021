//go:build infrastructure

// Package scenario holds the tests that the staging of product and corpus must pass on every platform. The suites for Azure and for
// Kubernetes both run them, each with its own Platform. See test/deployment/README.md. Other services use infra/verify.
package scenario

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/caarlos0/env/v11"
	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/infra/verify/parts"
)

const (
	patience = 10 * time.Minute
	tenant   = "verify"
	// batch is how many workflows are submitted together: as many as the staging of product and corpus can run at a time.
	batch = 8
)

// Platform is what the scenarios need from the system that runs the workers. Its methods fail the test on an error.
type Platform interface {
	// Running returns the images of the workers and of their migrations, as the platform reports them.
	Running(t *testing.T) release.Digests
	// Replicas returns the current replicas of a service.
	Replicas(t *testing.T, service string) []Replica
	// Scale changes the number of a service's replicas without Terraform. It returns the summary that the next apply must print.
	Scale(t *testing.T, service string, replicas int) (repair string)
	// RestartDatabase restarts the database server.
	RestartDatabase(t *testing.T)
	// LostWorkerAlert returns the alert that the loss of the worker on a host raises.
	LostWorkerAlert(host string) parts.Alert
}

// Staging is a deployment of the product and corpus services. Fill in the exported fields, and call Open before any other method.
type Staging struct {
	Platform Platform
	// Options lead to the Terraform configuration of the workers.
	Options *terraform.Options
	// Services are the names of the deployed services.
	Services []string
	// Source is the URL of a document that the corpus service may read.
	Source string
	// Alerts is needed by the step RaisesAnAlert.
	Alerts verify.AlertSource

	environ  []string // for kesita
	product  *pgxpool.Pool
	lostHost string // of the worker that was revoked last
}

// Logins returns the variables that give a command line all logins of a service. locate returns the URL of one login, such as "owner".
func Logins(service string, locate func(login string) string) (environ []string) {
	for login, infix := range map[string]string{"reader": "", "api": "_API", "worker": "_WORKER", "owner": "_OPERATOR"} {
		environ = append(environ, strings.ToUpper(service)+infix+"_DATABASE_URL="+locate(login))
	}
	return environ
}

// Open connects to the databases until the test ends, and creates a tenant. locate returns the URL of one login of a service.
func (s *Staging) Open(t *testing.T, locate func(service, login string) string) {
	s.environ = []string{"USER=" + tenant}
	for _, service := range s.Services {
		s.environ = append(s.environ, Logins(service, func(login string) string { return locate(service, login) })...)
	}
	var err error
	s.product, err = pgxpool.New(t.Context(), env.ToMap(s.environ)["PRODUCT_OPERATOR_DATABASE_URL"])
	require.NoError(t, err)
	t.Cleanup(s.product.Close)
	require.NoError(t, s.product.Ping(t.Context()), "this machine must be in staging's network: see test/deployment/README.md")
	s.Kesita(t, "", "tenant", "create", tenant)
	s.environ = append(s.environ, "TENANT_KEY="+strings.TrimSpace(string(s.Kesita(t, "", "tenant", "grant", tenant, "suite"))))
}

// Kesita runs a command of the command line, which must succeed, and returns its output.
func (s *Staging) Kesita(t *testing.T, input string, args ...string) []byte {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var out, said bytes.Buffer
	require.Zero(t, command.Main(ctx, args, s.environ, strings.NewReader(input), &out, &said), "kesita %s: %s%s", args, &out, &said)
	return out.Bytes()
}

// SubmitText submits one task, and returns the ID of its workflow.
func (s *Staging) SubmitText(t *testing.T, text string) string {
	var done struct {
		ID string `json:"workflow_id"`
	}
	require.NoError(t, json.Unmarshal(s.Kesita(t, text, "task", "submit", "--tenant", tenant, "--title", "Lamp", "--output=json", "-"), &done))
	return done.ID
}

// Submit submits as many tasks as staging can run at a time, and returns the IDs of their workflows.
func (s *Staging) Submit(t *testing.T) (tasks []string) {
	for range batch {
		tasks = append(tasks, s.SubmitText(t, "The keeper "+rand.Text()+" lit the lamp. The ships saw it."))
	}
	return tasks
}

// Ask runs a query that returns one value, as the owner of the product's database.
func Ask[T any](t *testing.T, s *Staging, sql string, args ...any) T {
	return Query[T](t, s.product, sql, args...)
}

func (s *Staging) finished(t *testing.T, tasks []string) bool {
	return Ask[bool](t, s, `select bool_and(status not in ('ENQUEUED', 'PENDING', 'DELAYED')) from dbos.workflow_status where workflow_uuid = any($1)`, tasks)
}

// RequireOnce waits for the tasks, and requires that each is done and has exactly one receipt from the provider.
func (s *Staging) RequireOnce(t *testing.T, tasks []string) {
	Await(t, "the tasks are finished", func() bool { return s.finished(t, tasks) })
	require.Len(t, tasks, Ask[int](t, s, `select count(*) from product.task t
		where state = 'done' and format('product.run/%s/%s/%s', tenant_id, task_id, generation) = any($1)
		and 1 = (select count(*) from product.receipt join product.run r using (tenant_id, run_id) where (r.tenant_id, r.task_id) = (t.tenant_id, t.task_id))`, tasks))
}

// AwaitReady waits until each service has at least two replicas, all ready. It returns how often the product's replicas were restarted.
func (s *Staging) AwaitReady(t *testing.T) (restarts int) {
	counts := map[string]int{}
	for _, service := range s.Services {
		counts[service] = parts.AwaitReplicas(t, service, s.Platform.Replicas)
	}
	return counts["product"]
}

// AwaitDatabase drops the suite's connections, and waits until the database accepts a new one.
func (s *Staging) AwaitDatabase(t *testing.T) {
	s.product.Reset()
	Await(t, "the database answers", func() bool { return s.product.Ping(t.Context()) == nil })
}
