package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kesita/platform/internal/supervise"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/test/nemesis/checker"
)

// workerVariable makes this program a worker process of the load, of the version that it names.
const workerVariable = "NEMESIS_WORKER"

// again is the pause before a supervisor starts a process that ended.
const again = 20 * time.Millisecond

// replica is one place for a worker process, in which a new one is started whenever the last has ended.
type replica struct {
	name    string
	way     *harness.Proxy
	history *recorder
	process supervise.Process
	// runs counts the processes so far. Only the supervisor's goroutine uses it.
	runs int

	// guards everything below
	mu sync.Mutex
	// input is nil while no process runs.
	input    io.Writer
	executor string
}

// start keeps a worker running until dismiss. Its output is appended to the file log.
func (r *replica) start(o options, environ []string, log string) {
	r.process = supervise.Process{
		Name: r.name, Program: o.Program, Environ: environ, Log: log, Patience: o.profile().Shutdown, Pause: again,
		Follow: r.follow, Ended: r.giveUpIfUnstartable,
	}
	r.process.Start()
}

// giveUpIfUnstartable notes the error of a program that could not be started, and makes no further attempt.
func (r *replica) giveUpIfUnstartable(err error) {
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		r.history.note(checker.Event{Kind: checker.Exited, Process: r.nextName(), Status: -1, Reason: err.Error()})
		r.process.Stop()
	}
}

// nextName returns the name that the history gives to the next process.
func (r *replica) nextName() string {
	r.runs++
	return fmt.Sprintf("%s.%d", r.name, r.runs)
}

// follow records one process in the history, from its start to its end.
func (r *replica) follow(run supervise.Run) {
	name := r.nextName()
	r.mu.Lock()
	r.input = run.Input
	r.mu.Unlock()
	r.history.note(checker.Event{Kind: checker.Started, Process: name})
	r.listen(name, run.Output)
	status := run.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history.note(checker.Event{Kind: checker.Exited, Process: name, Executor: r.executor, Status: status})
	r.input, r.executor = nil, ""
}

// listen follows the log of a process to its end, and asks the process how it is meanwhile.
func (r *replica) listen(name string, lines io.Reader) {
	ctx, ended := context.WithCancel(context.Background())
	var visits sync.WaitGroup
	r.history.follow(name, lines, func(l line) {
		if l.HTTPAddress != "" {
			visits.Go(func() { r.history.visit(ctx, name, l.HTTPAddress) })
		}
		if l.Operation == "executor_startup" && l.Reason == "started" {
			r.mu.Lock()
			r.executor = l.ExecutorID
			r.mu.Unlock()
			r.history.note(checker.Event{Kind: checker.Ready, Process: name, Executor: l.ExecutorID})
		}
	})
	ended()
	visits.Wait()
}

// signal sends a signal to the process that runs now, if one does.
func (r *replica) signal(s syscall.Signal) bool { return r.process.Signal(s) == nil }

// identity is the executor of the process that runs now; "" while it starts.
func (r *replica) identity() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.executor
}

// dismiss asks the process to stop, and waits for its end. It is killed if it takes longer than a shutdown may.
func (r *replica) dismiss() {
	r.process.Stop()
	r.process.Wait()
}

// crew are the replicas of a run.
type crew []*replica

// hire starts the replicas, each with a network of its own; the versions take turns.
func hire(ctx context.Context, o options, s *site, history *recorder, log string) (crew, error) {
	var c crew
	for i := range o.Replicas {
		login, way, err := s.route(ctx, i)
		if err != nil {
			return c, err
		}
		r := &replica{name: fmt.Sprintf("w%d", i+1), way: way, history: history}
		environ := workerEnviron(o, versionOf(i%o.Versions), o.isPlain(i%o.Versions), s.url(way, login))
		environ = append(environ, poolVariable+"="+postgres.OverTLS(s.url(way, s.logins.Worker)))
		r.start(o, append(environ, fmt.Sprint("EARLY_TAKEOVER=", i%3 != 0)), log) // both ways in each run
		c = append(c, r)
	}
	return c, nil
}

// workerEnviron is the environment of a worker process.
func workerEnviron(o options, version string, isPlain bool, url string) []string {
	return append(plain(os.Environ()), workerVariable+"="+version, "DATABASE_URL="+postgres.OverTLS(url), "HTTP_ADDRESS=127.0.0.1:0",
		"TIMING="+fmt.Sprint(o.Timing), fmt.Sprint("QUEUE_CONCURRENCY=", o.Cap), "JOURNAL_CONNECTIONS=8", "BUSINESS_CONNECTIONS=5",
		fmt.Sprint(plainVariable+"=", isPlain), "KESITA_SILENCE_TIME="+o.silence().String())
}

// plain is the environment without settings of the platform and of the SDK.
func plain(environ []string) []string {
	var kept []string
	for _, entry := range environ {
		if name, _, _ := strings.Cut(entry, "="); name == "PATH" || name == "HOME" || name == "TMPDIR" {
			kept = append(kept, entry)
		}
	}
	return kept
}

func (c crew) dismiss() {
	var all sync.WaitGroup
	for _, r := range c {
		all.Go(r.dismiss)
	}
	all.Wait()
}
