package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

//go:embed migrations/*.sql
var migrations embed.FS

// The load's service and its queues. Each queue has the same cap. The foreign application has work in the same journal, and
// no worker.
const (
	application = "kesita-load"
	foreign     = "kesita-foreign"
	work        = "work"
	children    = "children"
)

// versionOf is the compatibility version number n, from 0.
func versionOf(n int) string { return fmt.Sprintf("%s-v%d", application, n+1) }

const (
	onceSQL   = `insert into load.effect (workflow_id, step, executor) values ($1, $2, $3)`
	effectSQL = onceSQL + ` on conflict do nothing`
	runSQL    = `insert into load.run (workflow_id, step, executor) values ($1, $2, $3)`
	settleSQL = `insert into load.settled (workflow_id, times) values ($1, 1) on conflict (workflow_id) do update set times = load.settled.times + 1`
)

// task is the input of every workflow of the load.
type task struct {
	ID    string
	Steps int
	// Pause is how long each step keeps its transaction open, in milliseconds.
	Pause int
	// Note is a planted secret: no log may hold it.
	Note string
}

// load holds what the workflows need.
type load struct {
	pool interface {
		Begin(ctx context.Context) (pgx.Tx, error)
		Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	}
	executor, version string
}

// service is the load as a service of the platform: each worker process of a run is one replica of it, in some version.
func service(version string) app.Service {
	return app.Service{
		Application: application, Version: version, Schema: "load", Migrations: migrations,
		Queues: []string{work, children}, Settle: settle,
		Register: func(_ context.Context, w *app.Worker) error {
			load{pool: w.Pool, executor: w.Runtime.ExecutorID().String(), version: version}.register(w)
			return nil
		},
	}
}

// asWorker is the life of one worker process of a version.
func asWorker(version string) int {
	go obey(os.Stdin)
	if os.Getenv(plainVariable) == "true" {
		return asPlainWorker(version)
	}
	return app.Main(context.Background(), service(version), nil, os.Environ(), os.Stdout, os.Stderr)
}

func (l load) register(w workflow.Registrar) {
	workflow.Register(w, "load.steps", l.steps)
	workflow.Register(w, "load.parent", l.parent)
	workflow.Register(w, "load.sleep", l.sleep)
	workflow.Register(w, "load.fail", l.fail)
	workflow.Register(w, "load.poison", l.poison)
}

func settle(ctx context.Context, w *app.Worker, workflowID, _ string) error {
	_, err := w.Pool.Exec(ctx, settleSQL, workflowID)
	return err
}

// steps runs its steps one after the other. Every second one is a transaction, which fails if it takes effect twice.
func (l load) steps(ctx workflow.Context, t task) (_ int, err error) {
	for step := range t.Steps {
		if step%2 == 0 {
			_, err = workflow.RunStep(ctx, "write", l.write(t, step))
		} else {
			_, err = workflow.RunTransaction(ctx, stepName(l.version, "write once"), func(ctx context.Context, tx pgx.Tx) (int, error) {
				return step, l.writeIn(ctx, tx, t, step, onceSQL)
			})
		}
		if err != nil {
			return 0, err
		}
	}
	return t.Steps, nil
}

// parent enqueues a child between its steps.
func (l load) parent(ctx workflow.Context, t task) (int, error) {
	if _, err := workflow.RunStep(ctx, stepName(l.version, "before"), l.write(t, 0)); err != nil {
		return 0, err
	}
	child := task{ID: t.ID + "/child", Steps: 2, Pause: t.Pause}
	if err := workflow.Enqueue(ctx, children, "load.steps", child.ID, child); err != nil {
		return 0, err
	}
	return workflow.RunStep(ctx, "after", l.write(t, 1))
}

// sleep waits durably between its steps.
func (l load) sleep(ctx workflow.Context, t task) (int, error) {
	if _, err := workflow.RunStep(ctx, stepName(l.version, "before"), l.write(t, 0)); err != nil {
		return 0, err
	}
	if err := workflow.Sleep(ctx, time.Duration(t.Pause)*time.Millisecond); err != nil {
		return 0, err
	}
	return workflow.RunStep(ctx, "after", l.write(t, 1))
}

var errBusiness = errors.New("refused by the business")

// fail ends as failed.
func (l load) fail(ctx workflow.Context, t task) (int, error) {
	if _, err := workflow.RunStep(ctx, "write", l.write(t, 0)); err != nil {
		return 0, err
	}
	return 0, errBusiness
}

// poison loses every attempt: one kind by a panic, which its worker survives, the other by ending the process without a word.
func (l load) poison(ctx workflow.Context, t task) (int, error) {
	return workflow.RunStep(ctx, "die", func(ctx context.Context) (int, error) {
		if _, err := l.pool.Exec(ctx, runSQL, t.ID, 0, l.executor); err != nil {
			return 0, err
		}
		if t.ID[len(t.ID)-1]%2 == 0 {
			panic("poison")
		}
		return 0, syscall.Kill(syscall.Getpid(), syscall.SIGKILL)
	})
}

// write is the body of a step that has a transaction of its own.
func (l load) write(t task, step int) func(context.Context) (int, error) {
	return func(ctx context.Context) (int, error) {
		return step, pgx.BeginFunc(ctx, l.pool, func(tx pgx.Tx) error { return l.writeIn(ctx, tx, t, step, effectSQL) })
	}
}

// writeIn keeps a transaction open for a while, with a write at its begin and the effect at its end.
func (l load) writeIn(ctx context.Context, tx pgx.Tx, t task, step int, effect string) error {
	if _, err := tx.Exec(ctx, runSQL, t.ID, step, l.executor); err != nil {
		return err
	}
	if err := pause(ctx, time.Duration(t.Pause)*time.Millisecond); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, effect, t.ID, step, l.executor)
	return err
}

// pause waits, or returns the context's error.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
