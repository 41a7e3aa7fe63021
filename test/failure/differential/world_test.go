//go:build integration

package differential_test

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

//go:embed schema.sql
var schema string

// world is one side of the comparison: a server with its database, the processes of the application, and a client.
type world struct {
	t      *testing.T
	kesita bool
	// rebuilt is the path of the second binary for the replay check.
	rebuilt  string
	database *fixture.Database
	// ways are the proxies next to the server, through which the processes and the client reach it.
	ways   []*harness.Proxy
	client dbos.Client
	// readers are the client's goroutines that wait for results and streams.
	readers  sync.WaitGroup
	replicas [program.Processes]*replica
	// processes has every process that was started.
	processes []*process

	// mu guards the fields below. changed is signalled when a gate may have opened.
	mu      sync.Mutex
	changed *sync.Cond
	*history
	// opened is the last round whose stops are open.
	opened int
	// reading has the workflows whose stream a client is reading.
	reading map[string]bool
	// callers has the workflows of the traffic by their IDs.
	callers map[string]*caller
}

// replica is a place in which a process runs. Its connections pass through two proxies: resetting those of near resets the
// process's own, whereas resetting those of far makes near close them in an orderly way.
type replica struct {
	executor, url string
	near, far     *harness.Proxy
	*process
}

type process struct {
	*harness.Worker
	*life
	// next hands it a workflow to start with dbos.RunWorkflow.
	next chan program.Workflow
}

// newWorld returns an application that is running. Under Kesita it has run on plain DBOS before, and was then adopted.
func newWorld(t *testing.T, p program.Program, kesita bool) *world {
	t.Helper()
	w := &world{t: t, history: newHistory(p), reading: map[string]bool{}, callers: map[string]*caller{}}
	w.changed, w.database = sync.NewCond(&w.mu), fixture.UnmigratedOn(t, w.started(postgres.Start(t.Context(), postgres.Options{})))
	w.database.Exec(t, w.database.OwnerURL, schema)
	url := postgres.OverTLS(w.database.OwnerURL)
	require.Contains(t, url, "sslmode=require")
	for i := range w.replicas {
		r := &replica{executor: string(rune('a' + i))}
		r.far, r.url = harness.Between(t, url)
		r.near, r.url = harness.Between(t, r.url)
		w.replicas[i], w.ways = r, append(w.ways, r.far)
	}
	w.start(w.replicas[0])
	if kesita {
		w.stop(w.replicas[0])
		_, err := migrate.Adopt(t.Context(), url, migrate.Adoption{Application: program.Application, AssumeStopped: true})
		require.NoError(t, err)
		w.kesita, w.rebuilt = true, rebuild(t)
		w.start(w.replicas[0])
	}
	for _, r := range w.replicas[1:] {
		w.start(r)
	}
	way, url := harness.Between(t, url)
	w.ways = append(w.ways, way)
	var err error
	w.client, err = dbos.NewClient(context.WithoutCancel(t.Context()), dbos.ClientConfig{
		AppName: program.Application, DatabaseURL: url + "&pool_max_conns=4", Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, dbos.Shutdown(w.client, time.Minute))
		w.readers.Wait()
	})
	return w
}

// locked calls f with the history locked.
func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// change is locked for an f that may open gates.
func (w *world) change(f func()) {
	w.locked(f)
	w.changed.Broadcast()
}

// start runs a new process in a replica, and returns when it has launched. A busy machine can make a start time out, so it tries again.
func (w *world) start(r *replica) {
	const tries = 3
	for range tries {
		p := &process{life: &life{name: fmt.Sprint(r.executor, len(w.processes)+1)}, next: make(chan program.Workflow, len(w.workflows))}
		server := httptest.NewServer(w.handler(p))
		w.t.Cleanup(server.Close)
		environ := []string{"DATABASE_URL=" + r.url, "EXECUTOR=" + r.executor, "TEST_URL=" + server.URL}
		if w.kesita {
			environ = append(environ, "KESITA=1")
		}
		p.Worker = harness.StartProgram(w.t, interpreter, environ)
		r.process, w.processes = p, append(w.processes, p)
		harness.Await(w.t, "the process has launched", func() bool { return !p.Running() || strings.Contains(p.Logs(), `{"reason":"started"}`) })
		if p.Running() {
			w.locked(func() { w.add("", p.name+" has started") })
			return
		}
		w.t.Logf("%s did not start:\n%s", p.name, p.Logs())
		w.locked(func() { p.ending, p.gone = 1, true })
	}
	require.FailNow(w.t, "no process starts")
}

// end sends a signal to the process of a replica, and returns its exit status.
func (w *world) end(r *replica, signal syscall.Signal) int {
	w.locked(func() { r.ending = w.add("", fmt.Sprintf("%s is %s", r.name, signal)) })
	if r.Running() { // otherwise its exit status shows that it ended by itself
		r.Signal(w.t, signal)
	}
	code := r.ExitCode(w.t)
	w.locked(func() { r.gone = true })
	return code
}

func (w *world) stop(r *replica) {
	if code := w.end(r, syscall.SIGTERM); code != 0 {
		w.exited(r, code)
	}
}

func (w *world) kill(r *replica) {
	if code := w.end(r, syscall.SIGKILL); code != -1 {
		w.exited(r, code)
	}
}

// supervise starts the processes again that have ended by themselves.
func (w *world) supervise() {
	for _, r := range w.replicas {
		if !r.Running() {
			w.exited(r, r.ExitCode(w.t))
			w.start(r)
		}
	}
}

// exited records an exit that the test did not ask for.
func (w *world) exited(r *replica, code int) {
	takenOver := false
	for _, p := range w.processes {
		for _, line := range p.Lines() {
			takenOver = takenOver || line.Reason == "peer_vanished" && strings.Contains(line.Text, r.executorID())
		}
	}
	w.locked(func() {
		w.add("", fmt.Sprintf("%s has exited with status %d", r.name, code))
		r.ending, r.gone = 1, true // nobody knows when it began to end
		if !r.isolated || !takenOver || code != coordination.ExitRestart {
			w.see(finding{exit, r.name, fmt.Sprint("ended with status ", code)})
		}
	})
}

func (p *process) executorID() string {
	for _, line := range p.Lines() {
		if line.ExecutorID != "" {
			return line.ExecutorID
		}
	}
	return "none"
}

// collectWarnings returns the lines of the logs that may explain a finding.
func (w *world) collectWarnings() string {
	const most = 30
	routine := regexp.MustCompile(`"level":"INFO"|cannot be gob-encoded|^\{"reason":"started"\}`)
	var text strings.Builder
	for _, p := range w.processes {
		fmt.Fprintf(&text, "%s, executor %s:\n", p.name, p.executorID())
		shown := 0
		for line := range strings.Lines(p.Logs()) {
			if !routine.MatchString(line) && shown < most {
				shown++
				text.WriteString("  " + line)
			}
		}
	}
	return text.String()
}

// handler answers the requests of one process.
func (w *world) handler(p *process) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/next", func(response http.ResponseWriter, request *http.Request) {
		_, _ = io.Copy(io.Discard, request.Body) // the server notices a closed connection only after the body
		select {
		case workflow := <-p.next:
			_ = json.NewEncoder(response).Encode(workflow)
		case <-request.Context().Done():
		}
	})
	mux.HandleFunc("/note", func(response http.ResponseWriter, request *http.Request) {
		var note program.Note
		if body, err := io.ReadAll(request.Body); err == nil && json.Unmarshal(body, &note) == nil { // or the process has died
			_ = json.NewEncoder(response).Encode(w.answer(request.Context(), p, note))
		}
	})
	mux.HandleFunc("/call", w.answerCall)
	return mux
}

// answer records a note. For a note from a gate, it then waits until the operation may go on.
func (w *world) answer(ctx context.Context, p *process, note program.Note) program.Answer {
	defer context.AfterFunc(ctx, func() { w.change(func() {}) })()
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.record(p.life, note)
	for note.Moment == program.AtGate && ctx.Err() == nil {
		if r.cut[note.Op] && r.broke[note.Op] == 0 {
			return program.Answer{Cut: true}
		}
		if w.opened >= w.ops[note.Op].Until && !r.lingers {
			break
		}
		w.changed.Wait()
	}
	return program.Answer{}
}
