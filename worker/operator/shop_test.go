package operator_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/operator"
)

// asTool, when set, makes the test binary behave as `go tool kesita`.
const asTool = "OPERATOR_TEST_AS_TOOL"

func TestMain(m *testing.M) {
	if os.Getenv(asTool) != "" {
		os.Exit(tool().Main(context.Background(), os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
	}
	if migration := os.Getenv(asApplication); migration != "" {
		applicationMain(migration)
		return
	}
	os.Exit(harness.Main(m))
}

// shop is a team's service with its database.
type shop struct {
	*fixture.Database
	service app.Service
	o       *harness.Observer
	// reopened counts the calls of the Reopen hook.
	reopened *atomic.Int32
}

// newShop returns a migrated service without tables and without a Reopen hook, changed by the options.
func newShop(t *testing.T, options ...func(*shop)) *shop {
	t.Helper()
	s := &shop{reopened: &atomic.Int32{}, service: app.Service{
		Application: "acme-shop", Version: "shop-v1", Schema: "shop", Queues: []string{"orders"}, Commands: operator.Commands(),
		Register: func(_ context.Context, w *app.Worker) error {
			workflow.Register(w, "shop.echo", func(_ workflow.Context, in json.RawMessage) (json.RawMessage, error) { return in, nil })
			workflow.Register(w, "shop.fail", func(workflow.Context, any) (bool, error) { return false, errors.New("out of stock") })
			workflow.Register(w, "shop.await", func(ctx workflow.Context, count int) (got []json.RawMessage, err error) {
				for range count {
					message, err := workflow.Receive[json.RawMessage](ctx, "paid", workflow.Forever)
					if err != nil {
						return nil, err
					}
					got = append(got, message)
				}
				return got, nil
			})
			return nil
		},
	}}
	for _, option := range options {
		option(s)
	}
	s.Database = fixture.CopyOf(t, s.service)
	s.o = harness.Watch(t, s.Database)
	return s
}

func withReopen(s *shop) {
	s.service.Reopen = func(context.Context, pgx.Tx, string, string) error {
		s.reopened.Add(1)
		return nil
	}
}

// work runs a worker of the service, until the test ends or stop is called.
func (s *shop) work(t *testing.T, environ ...string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	// A worker declares its queues, then its role, and only then does the SDK record its version.
	const launched = `select count(*) from workflow_coordination.declaration d join workflow_coordination.executor e using (executor_id)
		join workflow_coordination.known_versions() v on v.name = e.application_version where d.earlier is not null`
	before, service, done := s.o.Text(t, launched), s.service, make(chan struct{})
	go func() {
		defer close(done)
		app.Main(ctx, service, nil, append([]string{"DATABASE_URL=" + s.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0", "TIMING=0.5", "KESITA_DRAIN_TIME=0s"}, environ...), io.Discard, os.Stderr)
	}()
	stop = func() {
		cancel()
		<-done
	}
	t.Cleanup(stop)
	harness.Await(t, "the worker has launched", func() bool { return s.o.Text(t, launched) != before })
	return stop
}

// logins are the variables of the person on call.
func (s *shop) logins() []string {
	return []string{"DATABASE_URL=" + s.ReaderURL, "API_DATABASE_URL=" + s.APIURL, "OPERATOR_DATABASE_URL=" + s.OwnerURL}
}

// answer is what one command gave.
type answer struct {
	code           int
	stdout, stderr string
}

// ok returns the output of a command that must have succeeded.
func (a answer) ok(t *testing.T) string {
	t.Helper()
	require.Zero(t, a.code, a.stderr)
	return a.stdout
}

func (a answer) refused(t *testing.T, code int, says string) {
	t.Helper()
	require.Contains(t, a.stderr, says)
	require.Equal(t, code, a.code, a.stderr)
}

// field returns a top-level value of a JSON answer, as it was written.
func (a answer) field(t *testing.T, name string) string {
	t.Helper()
	var document map[string]json.RawMessage
	require.NoError(t, json.Unmarshal([]byte(a.stdout), &document), a.stderr)
	return string(document[name])
}

// own runs a command of the service's own binary.
func (s *shop) own(t *testing.T, args ...string) answer {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var stdout, stderr bytes.Buffer
	code := app.Main(ctx, s.service, args, s.logins(), &stdout, &stderr)
	return answer{code, stdout.String(), stderr.String()}
}

// kesita runs a command of a program that was built without the service.
func (s *shop) kesita(t *testing.T, args ...string) answer {
	t.Helper()
	return run(t, stranger(), s.logins(), "", args...)
}

func stranger() operator.Program {
	return operator.Program{Name: "kesita", AnyService: true, Services: []app.Service{{Application: "acme-mail", Schema: "mail"}, {Application: "acme-blog", Schema: "blog"}}}
}

func run(t *testing.T, program operator.Program, environ []string, stdin string, args ...string) answer {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var stdout, stderr bytes.Buffer
	code := program.Main(ctx, args, environ, strings.NewReader(stdin), &stdout, &stderr)
	return answer{code, stdout.String(), stderr.String()}
}
