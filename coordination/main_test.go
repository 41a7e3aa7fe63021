package coordination_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	childprocess "github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/leak"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const orders = "orders"

// worker is one runtime in this process, with its log and its exits.
type worker struct {
	*coordination.Runtime
	pool *lease.Pool
	log  *log
	exit atomic.Int64 // the code of a forced exit, -1 before

	stopOnce sync.Once
	stopped  error
}

// noDrain makes a stop cancel the running steps at once, because most tests block theirs.
const noDrain = "KESITA_DRAIN_TIME=0s"

// config returns the configuration of a worker for this database. See pace for shorten.
func config(d *fixture.Database, shorten ...func(*timing.Timing)) coordination.Config {
	return coordination.Config{
		Application: fixture.Application, Version: fixture.Version, DatabaseURL: d.WorkerURL, Timing: pace(shorten...), Environ: []string{noDrain},
		Queues: []coordination.Queue{{Name: orders, Concurrency: 4}}, NoEarlyTakeover: true,
	}
}

// open takes a lease and a business pool; nothing runs yet.
func open(t *testing.T, c coordination.Config) *worker {
	t.Helper()
	return openIn(t.Context(), t, c)
}

func openIn(ctx context.Context, t *testing.T, c coordination.Config) *worker {
	t.Helper()
	r := &worker{log: &log{}}
	r.exit.Store(-1)
	c.Logger = event.JSON(r.log, slog.LevelInfo)
	c.Exit = func(code int) { r.exit.Store(int64(code)) }
	r.Runtime = attempt(t, func() (*coordination.Runtime, error) { return coordination.Open(ctx, c) })
	r.pool = attempt(t, func() (*lease.Pool, error) { return r.OpenPool(ctx, c.DatabaseURL, 4) })
	t.Cleanup(func() {
		_ = r.stop(context.Background())
		leak.Check(t, "worker "+r.id(), r.log.text(), "")
		if t.Failed() {
			t.Log(r.log.text())
		}
	})
	return r
}

// attempt opens a runtime as an application does, and retries temporary errors. On a busy machine,
// connecting may take longer than a shortened timing allows.
func attempt[T any](t *testing.T, open func() (T, error)) T {
	t.Helper()
	for {
		opened, err := open()
		if err == nil {
			return opened
		}
		require.True(t, coordination.Diagnose(err).Retry, err)
	}
}

// launch opens, registers and launches.
func launch(t *testing.T, c coordination.Config, register func(r *worker)) *worker {
	t.Helper()
	r := open(t, c)
	register(r)
	require.NoError(t, r.Launch(t.Context()))
	return r
}

// stop shuts down once.
func (r *worker) stop(ctx context.Context) error {
	r.stopOnce.Do(func() { r.stopped = r.Shutdown(ctx) })
	return r.stopped
}

func (r *worker) id() string { return r.ExecutorID().String() }

// condemned reports whether the watchdog has tripped.
func (r *worker) condemned() bool {
	select {
	case <-r.Verdict():
		return true
	default:
		return false
	}
}

// awaitExit waits for the forced exit and returns its code.
func (r *worker) awaitExit(t *testing.T) int {
	t.Helper()
	harness.Await(t, "the forced exit", func() bool { return r.exit.Load() >= 0 })
	return int(r.exit.Load())
}

// write inserts a row into shop.orders through the fenced pool, unless it exists.
func (r *worker) write(ctx context.Context, id string) error {
	_, err := r.pool.Exec(ctx, `insert into shop.orders (id, writer) values ($1, $2) on conflict do nothing`, id, r.id())
	return err
}

// single registers a workflow of one step that writes the row of its ID.
func single(r *worker) {
	workflow.Register(r, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) {
		id := in.ID
		return workflow.RunStep(ctx, "note", func(ctx context.Context) (string, error) { return id, r.write(ctx, id) })
	})
}

// gated registers a workflow whose step writes running/ID and waits until open is closed. If deaf
// is set, the step ignores its cancellation.
func gated(open <-chan struct{}, deaf bool) func(r *worker) {
	return func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) {
			id := in.ID
			return workflow.RunStep(ctx, "wait", func(ctx context.Context) (string, error) {
				if err := r.write(ctx, "running/"+id); err != nil {
					return "", err
				}
				ended := ctx.Done()
				if deaf {
					ended = nil
				}
				select {
				case <-open:
					return id, r.write(ctx, id)
				case <-ended:
					return "", ctx.Err()
				}
			})
		})
	}
}

// expire lets an executor's lease run out now.
func expire(t *testing.T, d *fixture.Database, r *worker) {
	t.Helper()
	d.Expire(t, r.ExecutorID())
}

// sessions returns how many connections workers have to the database.
func sessions(t *testing.T, o *harness.Observer) string {
	t.Helper()
	return o.Text(t, `select count(*) from pg_stat_activity where datname = current_database() and application_name like 'kesita:%'`)
}

// awaitNoSessions waits until all of them have ended. The server takes a moment to notice that a
// client has gone.
func awaitNoSessions(t *testing.T, o *harness.Observer) {
	t.Helper()
	harness.Await(t, "all sessions are gone", func() bool { return sessions(t, o) == "0" })
}

// log keeps a worker's lines.
type log struct{ childprocess.Buffer }

func (l *log) text() string { return l.String() }

// count returns how many lines were logged with this operation and reason.
func (l *log) count(operation event.Operation, reason event.Reason) int {
	n := 0
	for text := range strings.Lines(l.text()) {
		var line struct {
			Operation event.Operation `json:"operation"`
			Reason    event.Reason    `json:"reason"`
		}
		if json.Unmarshal([]byte(text), &line) == nil && line.Operation == operation && line.Reason == reason {
			n++
		}
	}
	return n
}

// numbered returns numbered workflow IDs.
func numbered(name string, count int) []string {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = fmt.Sprint(name, i)
	}
	return ids
}

// within fails the test when f takes longer than limit.
func within(t *testing.T, limit time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	require.LessOrEqual(t, time.Since(began), limit)
}
