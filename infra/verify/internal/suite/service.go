package suite

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/worker/operator"
)

// Service is the staging of a service or an adopted application. Fill in the exported fields, and call Open before the scenarios run.
type Service struct {
	Name     string
	Platform Platform
	// Options lead to the Terraform root, and Release is what its release file says.
	Options *terraform.Options
	Release release.Digests
	// Workflow, Queue and Input say what to submit.
	Workflow, Queue, Input string
	// SendSignal and Alerts are nil if their scenarios are left out.
	SendSignal func(t *testing.T, host, signal string)
	Alerts     AlertSource

	environ  []string // for kesita
	database *pgxpool.Pool
	client   dbos.Client // nil unless the workflow is a plain DBOS workflow
	lostHost string      // of the worker that a scenario has ended last
}

// InputFor returns the input of the workflow with this ID.
func InputFor(input, id string) string {
	return strings.ReplaceAll(cmp.Or(input, "null"), "{id}", id)
}

// Open connects to the service's database until the test ends. If edit is not nil, it gets each URL first.
func (s *Service) Open(t *testing.T, edit func(*url.URL)) {
	reachable := func(login *url.URL) string {
		if edit != nil {
			edit(login)
		}
		return login.String()
	}
	owner, worker := s.Platform.OwnerURL(t, s.Name), s.Platform.WorkerURL(t, s.Name)
	if worker != nil && worker.User.Username() != owner.User.Username() {
		s.environ = []string{"WORKER_DATABASE_URL=" + reachable(worker)}
	}
	ownerURL := reachable(owner)
	s.environ = append(s.environ, "USER=verify", "DATABASE_URL="+ownerURL, "OPERATOR_DATABASE_URL="+ownerURL)
	var err error
	s.database, err = pgxpool.New(t.Context(), ownerURL)
	require.NoError(t, err)
	t.Cleanup(s.database.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, s.database.Ping(ctx), "this machine must reach staging's database at %s, or a tunnel that EditDatabaseURL names", owner.Host)
	s.openClient(t, ownerURL)
}

// OwnerURL returns the URL with which Open has connected.
func (s *Service) OwnerURL() string { return s.database.Config().ConnString() }

// ProcessOn returns the ID of the process of the latest worker on a host.
func (s *Service) ProcessOn(t *testing.T, host string) (id int) {
	require.NoError(t, s.database.QueryRow(t.Context(), queries.Get("process_on_host"), host).Scan(&id), "find the worker on %s in the database", host)
	return id
}

// openClient opens a client of the SDK if the workflow is a plain DBOS workflow, which the command line cannot submit.
func (s *Service) openClient(t *testing.T, databaseURL string) {
	byVersion, err := journal.SDKWorkflows(t.Context(), s.database)
	require.NoError(t, err)
	plain := slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(byVersion))...))))
	if !slices.Contains(plain, s.Workflow) {
		known := Query[[]string](t, s.database, queries.Get("registered_workflows"))
		require.Contains(t, append(known, plain...), s.Workflow, "set Workflow to a workflow that staging's workers have registered")
		return
	}
	require.NotEmpty(t, s.Queue, "a plain DBOS workflow needs Queue")
	queues, err := journal.QueueNames(t.Context(), s.database)
	require.NoError(t, err)
	require.Contains(t, queues, s.Queue, "set Queue to a queue that staging's workers have registered")
	s.client, err = dbos.NewClient(t.Context(), dbos.ClientConfig{
		DatabaseURL: databaseURL, Logger: slog.New(slog.DiscardHandler),
		AppName: Query[string](t, s.database, queries.Get("application_name")),
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = dbos.Shutdown(s.client, Patience) })
}

// kesita runs a command of the command line, and returns its exit status and all that it printed.
func (s *Service) kesita(ctx context.Context, input string, args ...string) (status int, said string) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	var out, errors bytes.Buffer
	status = operator.Program{Name: "kesita", AnyService: true}.Main(ctx, args, s.environ, strings.NewReader(input), &out, &errors)
	return status, out.String() + errors.String()
}

// submitOne submits the workflow for the current version, and returns its ID.
func (s *Service) submitOne(ctx context.Context) (id string, err error) {
	id = "verify-" + strings.ToLower(rand.Text()[:12])
	if s.client != nil {
		// Without a version, the workflow goes to the workers of the latest one.
		_, err = dbos.Enqueue[any](s.client, s.Queue, s.Workflow, json.RawMessage(InputFor(s.Input, id)), dbos.WithEnqueueWorkflowID(id))
		return id, err
	}
	args := []string{"workflows", "submit", "--id", id}
	if s.Queue != "" {
		args = append(args, "--queue", s.Queue)
	}
	if status, said := s.kesita(ctx, InputFor(s.Input, id), append(args, s.Workflow, "-")...); status != 0 {
		return "", fmt.Errorf("submit %s: %s", s.Workflow, said)
	}
	return id, nil
}

// submit submits a few workflows, and returns their IDs.
func (s *Service) submit(t *testing.T) (ids []string) {
	for range batch {
		id, err := s.submitOne(t.Context())
		require.NoError(t, err)
		ids = append(ids, id)
	}
	return ids
}
