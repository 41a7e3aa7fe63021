//go:build nightly

package events_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
	"github.com/kesita/platform/worker/operator/console"
)

const orderInterval = 3 * time.Second

// site is an installation with a database server, a console and a partner of its own.
type site struct {
	*fixture.Database
	adopted, databaseDown bool
	partner               partner
	partnerURL            string
	consoleURL            string
	// pods has the latest worker of each pod, and workers has all that were started.
	pods    map[string]*harness.Worker
	workers []*harness.Worker
	// admin submits the workflows, with this timeout.
	admin   *pgxpool.Pool
	client  *workflow.Client
	timeout time.Duration

	began     time.Time
	recording recording
}

// partner is the system that each order calls.
type partner struct {
	down  atomic.Bool
	delay atomic.Int64
}

func (p *partner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case <-time.After(time.Duration(p.delay.Load())):
	case <-r.Context().Done():
	}
	if p.down.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

// installing keeps the sites that are being installed from starving those that run already.
var installing sync.Mutex

// newSite starts workers in the pods a and b. With reconnects, their connections last seconds instead of an hour.
func newSite(t *testing.T, adopted, reconnects bool) *site {
	t.Helper()
	installing.Lock()
	defer installing.Unlock()
	server, err := postgres.Start(t.Context(), postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close(context.Background()) })
	s := &site{Database: fixture.UnmigratedOn(t, server), adopted: adopted, pods: map[string]*harness.Worker{}, timeout: time.Hour}
	if adopted {
		s.WorkerURL, s.ReaderURL = s.OwnerURL, s.AdminURL
		_, err = migrate.Adopt(t.Context(), s.OwnerURL, migrate.Adoption{Application: fixture.Application})
	} else {
		s.Migrate(t)
		s.client, err = workflow.OpenClient(t.Context(), s.APIURL, fixture.Application, fixture.Version)
	}
	require.NoError(t, err)
	if reconnects {
		s.WorkerURL += "&pool_max_conn_lifetime=8s"
	}
	s.admin, err = pgxpool.New(t.Context(), s.AdminURL)
	require.NoError(t, err)
	t.Cleanup(s.admin.Close)
	c, err := console.Open(t.Context(), console.Options{Databases: []console.Database{{Service: "shop", URL: s.ReaderURL}}})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	s.consoleURL, s.partnerURL = serve(t, c.Handler()), serve(t, &s.partner)
	for _, w := range []*harness.Worker{s.start(t, "a"), s.start(t, "b")} {
		w.AwaitReady(t)
	}
	s.began = time.Now()
	return s
}

func serve(t *testing.T, handler http.Handler) (address string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// start starts a worker with the default settings, except that a failure counts for five minutes instead of ten.
func (s *site) start(t *testing.T, pod string) *harness.Worker {
	t.Helper()
	w := harness.StartProgram(t, "github.com/kesita/platform/test/documents/events/worker", []string{
		"DATABASE_URL=" + s.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0", "PARTNER=" + s.partnerURL, fmt.Sprint("ADOPTED=", s.adopted), "KESITA_FAILURE_MINUTES=5",
	})
	s.pods[pod], s.workers = w, append(s.workers, w)
	return w
}

// run lets time pass. Meanwhile it submits orders, restarts the workers that have exited, and scrapes.
func (s *site) run(t *testing.T, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(min(orderInterval, time.Until(end))) {
		if !s.databaseDown {
			s.submit(t, "order")
		}
		for pod, w := range s.pods {
			if !w.Running() {
				s.start(t, pod)
			}
		}
		if due := int(time.Since(s.began)/scrapeInterval) + 1 - len(s.recording); due > 0 {
			s.recording = append(s.recording, slices.Repeat(recording{s.scrape(t)}, due)...)
		}
	}
}

func (s *site) scrape(t *testing.T) samples {
	t.Helper()
	all := samples{}
	all.add(t, `job="kesita-console", instance="console"`, s.consoleURL)
	for pod, w := range s.pods {
		w.Ask(t, "ready") // as the readiness probe does
		address := ""
		for _, line := range w.Lines() {
			if line.HTTPAddress != "" {
				address = "http://" + line.HTTPAddress
			}
		}
		all.add(t, fmt.Sprintf(`job="kesita-workers", instance=%[1]q, pod=%[1]q`, pod), address)
	}
	return all
}

func (s *site) submit(t *testing.T, name string) (id string) {
	t.Helper()
	id = uuid.NewString()
	if !s.adopted {
		request := workflow.Request{Queue: "orders", Workflow: name, ID: id, Input: "", Deadline: time.Now().Add(s.timeout)}
		require.NoError(t, s.client.Submit(t.Context(), s.admin, request))
		return id
	}
	_, err := s.admin.Exec(t.Context(), `
		with status as (
			insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, application_name, application_version, created_at, updated_at,
				serialization, authenticated_roles, priority, workflow_timeout_ms)
			values ($1, 'ENQUEUED', $2, 'orders', $3, $4, $5, $5, 'DBOS_JSON', 'null', 0, $6))
		insert into dbos.workflow_input (workflow_uuid, inputs) values ($1, encode('""', 'base64'))`,
		id, name, fixture.Application, fixture.Version, time.Now().UnixMilli(), s.timeout.Milliseconds())
	require.NoError(t, err)
	return id
}

func (s *site) stopDatabase(t *testing.T, d time.Duration) {
	t.Helper()
	back := time.Now().Add(d)
	s.admin.Reset()
	require.NoError(t, s.Server.Stop(t.Context(), postgres.Fast))
	s.databaseDown = true
	s.run(t, time.Until(back))
	require.NoError(t, s.Server.StartAgain(t.Context()))
	s.databaseDown = false
}

// setPassword changes the workers' password. Only workers that start afterwards know it.
func (s *site) setPassword(t *testing.T, password string) (former string) {
	t.Helper()
	address, err := url.Parse(s.WorkerURL)
	require.NoError(t, err)
	former, _ = address.User.Password()
	s.Exec(t, s.AdminURL, fmt.Sprintf(`alter role %q password '%s'`, address.User.Username(), password))
	address.User = url.UserPassword(address.User.Username(), password)
	s.WorkerURL = address.String()
	return former
}

func (s *site) delayPartner(t *testing.T, delay time.Duration) {
	t.Helper()
	s.partner.delay.Store(int64(delay))
	s.run(t, incident)
	s.partner.delay.Store(0)
}

func (s *site) logged(reason string) bool {
	return slices.ContainsFunc(s.workers, func(w *harness.Worker) bool { return strings.Contains(w.Logs(), `"reason":"`+reason+`"`) })
}

func (s *site) requireOrdersSucceed(t *testing.T) {
	t.Helper()
	s.timeout = time.Hour
	harness.Watch(t, &fixture.Database{OwnerURL: s.AdminURL}).AwaitStatus(t, "SUCCESS", s.submit(t, "order"))
}
