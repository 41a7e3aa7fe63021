// Command interpreter is an ordinary DBOS application whose main workflow interprets its input. It runs under Kesita if the variable
// KESITA is set, and uses nothing of Kesita but the two lines that an application changes.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/failure/differential/program"
)

// shutdownTimeout is short, because every stubborn step outlasts it.
const shutdownTimeout = time.Second

func underKesita() bool { return os.Getenv("KESITA") != "" }

func newContext(config dbos.Config) (dbos.Context, error) {
	if !underKesita() {
		return dbos.NewContext(context.Background(), config)
	}
	return coordination.NewContext(context.Background(), config, coordination.WithTiming(program.Timing()), func(c *coordination.Config) {
		c.Logger, c.ReplayReport = event.JSON(os.Stdout, slog.LevelInfo), os.Stderr
	})
}

func newPool(sdk dbos.Context, url string) (*pgxpool.Pool, error) {
	if !underKesita() {
		return pgxpool.New(sdk, url)
	}
	return coordination.NewPool(sdk, url)
}

func queueOptions(q program.Queue) []dbos.QueueOption {
	options := []dbos.QueueOption{dbos.WithQueueBasePollingInterval(200 * time.Millisecond), dbos.WithPriorityEnabled()}
	if q.Global > 0 {
		options = append(options, dbos.WithGlobalConcurrency(q.Global))
	}
	if q.PerWorker > 0 {
		options = append(options, dbos.WithWorkerConcurrency(q.PerWorker))
	}
	if q.PerPartition > 0 {
		options = append(options, dbos.WithPartitionConcurrency(q.PerPartition))
	}
	return options
}

func launch(a *application) (dbos.Context, error) {
	url := os.Getenv("DATABASE_URL") + "&pool_max_conns="
	sdk, err := newContext(dbos.Config{
		AppName: program.Application, ApplicationVersion: cmp.Or(os.Getenv("VERSION"), program.Version), ExecutorID: os.Getenv("EXECUTOR"),
		DatabaseURL: url + "12", Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	if err != nil {
		return nil, err
	}
	if a.quick, err = a.open(sdk, "quick", url+"3"); err != nil {
		return nil, err
	}
	if a.lasting, err = a.open(sdk, "lasting", url+"100"); err != nil {
		return nil, err
	}
	dbos.RegisterWorkflow(sdk, a.interpret, dbos.WithWorkflowName(program.WorkflowName))
	dbos.RegisterWorkflow(sdk, a.traffic, dbos.WithWorkflowName(program.TrafficName))
	for _, q := range program.Queues() {
		if a.queues[q.Name], err = dbos.RegisterQueue(sdk, q.Name, queueOptions(q)...); err != nil {
			return nil, err
		}
	}
	return sdk, dbos.Launch(sdk)
}

func (a *application) open(sdk dbos.Context, name, url string) (database, error) {
	pool, err := newPool(sdk, url)
	if err != nil {
		return database{}, err
	}
	source, err := dbos.NewDataSource(sdk, pool, dbos.WithDataSourceName(name))
	return database{pool, source}, err
}

// serve starts the workflows that the test hands out, until SIGTERM.
func serve() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	a := &application{test: newTest(os.Getenv("TEST_URL")), queues: map[string]dbos.Queue{}}
	sdk, err := launch(a)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, `{"reason":"started"}`) // the harness lets the next process start
	for {
		var w program.Workflow
		if err := a.test.call(ctx, "next", nil, &w); err != nil {
			break
		}
		if _, err := dbos.RunWorkflow(sdk, a.interpret, w, dbos.WithWorkflowID(w.ID)); err != nil {
			fmt.Fprintln(os.Stderr, "start", w.ID, err)
		}
	}
	if err := dbos.Shutdown(sdk, shutdownTimeout); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return nil
}

func main() {
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
