package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
)

// plainVariable makes a worker an ordinary DBOS application, opened with coordination.NewContext. It runs the workflows of both APIs.
const plainVariable = "NEMESIS_PLAIN"

// poolVariable has the URL of such a worker's own pool, whose login may differ from that of its lease.
const poolVariable = "NEMESIS_POOL_URL"

// asPlainWorker is the life of one such process.
func asPlainWorker(version string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	factor, _ := strconv.ParseFloat(os.Getenv("TIMING"), 64) // NewContext refuses a 0
	profile, logger := timing.Production().Scale(factor), event.JSON(os.Stdout, slog.LevelInfo)
	var sdk dbos.Context
	err := coordination.Retry(ctx, profile, event.New(logger), func(context.Context, int, time.Duration) (err error) {
		sdk, err = launchPlain(version, profile, logger)
		return err
	})
	if err != nil {
		if ctx.Err() != nil {
			return coordination.ExitClean
		}
		return coordination.Diagnose(err).ExitCode
	}
	rt := coordination.RuntimeOf(sdk)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return coordination.ExitUnavailable
	}
	rt.Log().Info(ctx, event.Startup, event.NotReady, slog.String("http_address", listener.Addr().String()))
	go func() { _ = http.Serve(listener, rt.Health()) }() // until the process ends
	<-ctx.Done()
	if rt.Shutdown(context.Background()) != nil {
		return coordination.ExitInternal
	}
	return coordination.ExitClean
}

// launchPlain makes one attempt to start.
func launchPlain(version string, profile timing.Timing, logger *slog.Logger) (_ dbos.Context, err error) {
	var l load
	url := os.Getenv("DATABASE_URL")
	places, _ := strconv.Atoi(os.Getenv("QUEUE_CONCURRENCY")) // NewContext refuses a 0
	sdk, err := coordination.NewContext(context.Background(), dbos.Config{AppName: application, ApplicationVersion: version, DatabaseURL: url, Logger: logger},
		coordination.WithTiming(profile),
		coordination.WithQueues(coordination.Queue{Name: work, Concurrency: places}, coordination.Queue{Name: children, Concurrency: places}),
		func(c *coordination.Config) {
			c.JournalConnections, c.NoEarlyTakeover = 8, os.Getenv("EARLY_TAKEOVER") == "false"
			c.Settle = func(ctx context.Context, workflowID, _ string) error {
				_, err := l.pool.Exec(ctx, settleSQL, workflowID)
				return err
			}
		})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, dbos.Shutdown(sdk, profile.Shutdown))
		}
	}()
	pool, err := coordination.NewPool(sdk, cmp.Or(os.Getenv(poolVariable), url))
	if err != nil {
		return nil, err
	}
	source, err := dbos.NewDataSource(sdk, pool, dbos.WithDataSourceSchema("load"))
	if err != nil {
		return nil, err
	}
	rt := coordination.RuntimeOf(sdk)
	l = load{pool: pool, executor: rt.ExecutorID().String(), version: version}
	l.register(rt)
	p := plainLoad{l, source}
	dbos.RegisterWorkflow(sdk, p.steps, dbos.WithWorkflowName("load.plain-steps"))
	dbos.RegisterWorkflow(sdk, p.parent, dbos.WithWorkflowName("load.plain-parent"))
	dbos.RegisterWorkflow(sdk, p.sleep, dbos.WithWorkflowName("load.plain-sleep"))
	if err := dbos.Launch(sdk); err != nil {
		return nil, fmt.Errorf("%w: %w", context.DeadlineExceeded, err) // the SDK hides the cause, so it is tried again
	}
	return sdk, nil
}

// plainLoad has the workflows of the load in the SDK's own API. None of them can fail for a reason of its own.
type plainLoad struct {
	load
	source *dbos.DataSource
}

// steps runs its steps one after the other. Every second one is a transaction, which fails if it takes effect twice.
func (p plainLoad) steps(ctx dbos.Context, t task) (_ int, err error) {
	for step := range t.Steps {
		if step%2 == 0 {
			_, err = dbos.RunAsStep(ctx, p.write(t, step), dbos.WithStepName("write"))
		} else {
			_, err = dbos.RunAsTransaction(ctx, p.source, func(ctx context.Context, tx dbos.Tx) (int, error) {
				if _, err := tx.Exec(ctx, runSQL, t.ID, step, p.executor); err != nil {
					return 0, err
				}
				_, err := tx.Exec(ctx, onceSQL, t.ID, step, p.executor)
				return step, err
			}, dbos.WithStepName(stepName(p.version, "write once")))
		}
		if err != nil {
			return 0, err
		}
	}
	return t.Steps, nil
}

// parent starts a child without a queue, and waits for it.
func (p plainLoad) parent(ctx dbos.Context, t task) (int, error) {
	if _, err := dbos.RunAsStep(ctx, p.write(t, 0), dbos.WithStepName(stepName(p.version, "before"))); err != nil {
		return 0, err
	}
	id := t.ID + "/child"
	child, err := dbos.RunWorkflow(ctx, p.steps, task{ID: id, Steps: 2, Pause: t.Pause}, dbos.WithWorkflowID(id))
	if err != nil {
		return 0, err
	}
	// An operator may have cancelled the child, or it was quarantined. Its own row shows whether it failed.
	_, _ = child.GetResult()
	return dbos.RunAsStep(ctx, p.write(t, 1), dbos.WithStepName("after"))
}

// sleep waits durably between its steps.
func (p plainLoad) sleep(ctx dbos.Context, t task) (int, error) {
	if _, err := dbos.RunAsStep(ctx, p.write(t, 0), dbos.WithStepName(stepName(p.version, "before"))); err != nil {
		return 0, err
	}
	if _, err := dbos.Sleep(ctx, time.Duration(t.Pause)*time.Millisecond); err != nil {
		return 0, err
	}
	return dbos.RunAsStep(ctx, p.write(t, 1), dbos.WithStepName("after"))
}
