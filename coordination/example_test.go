package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
)

// This program submits a workflow and then runs a complete worker, with health checks, a fenced
// pool and a call to another system. Package worker/app does all this for you.
func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	health := monitor.NewHealth(event.New(nil), 2*time.Second)
	server := &http.Server{Addr: os.Getenv("HTTP_ADDRESS"), Handler: health.Handler(), ReadHeaderTimeout: time.Second}
	go func() { _ = server.ListenAndServe() }()
	defer func() { _ = server.Close() }()
	err := submit(ctx, os.Getenv("API_DATABASE_URL"), "order-1")
	if err == nil {
		err = work(ctx, health, os.Getenv("DATABASE_URL"), os.Getenv("CARRIER_URL"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err) // a main function exits with coordination.Diagnose(err).ExitCode
	}
}

// submit is what an API server does, with its own login. The workflow exists once the transaction
// commits.
func submit(ctx context.Context, database, id string) error {
	client, err := workflow.OpenClient(ctx, database, "kesita-shop", "kesita-shop-v1")
	if err != nil {
		return err
	}
	conn, err := pgx.Connect(ctx, database)
	if err != nil {
		return err
	}
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		return client.Submit(ctx, tx, workflow.Request{Queue: "orders", Workflow: "shop.order", ID: id, Input: order{ID: id}})
	})
	return errors.Join(err, conn.Close(ctx))
}

// work runs one worker until ctx ends or its watchdog trips.
func work(ctx context.Context, health *monitor.Health, database, carrier string) error {
	var r *coordination.Runtime
	lines := event.New(event.JSON(os.Stdout, slog.LevelWarn))
	err := coordination.Retry(ctx, timing.Production(), lines, func(ctx context.Context, number int, pause time.Duration) (err error) {
		health.Starting(number, pause)
		r, err = start(ctx, database, carrier)
		return err
	})
	if err != nil {
		return err
	}
	health.Launched(r.Readiness()) // and checks of your own
	select {
	case <-ctx.Done():
	case <-r.Verdict():
	}
	health.Stopping(ctx)
	return r.Shutdown(context.WithoutCancel(ctx))
}

// start makes one attempt to start a worker.
func start(ctx context.Context, database, carrier string) (*coordination.Runtime, error) {
	r, err := coordination.Open(ctx, coordination.Config{
		Application: "kesita-shop", Version: "kesita-shop-v1", DatabaseURL: database,
		Queues: []coordination.Queue{{Name: "orders", Concurrency: 4}},
	})
	if err != nil {
		return nil, err
	}
	pool, err := r.OpenPool(ctx, database, 10)
	if err == nil {
		client := r.HTTPClient()
		client.Timeout = time.Minute
		register(r, pool, client, carrier)
		err = r.Launch(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, r.Shutdown(ctx))
	}
	return r, nil
}

type order struct{ ID string }

func register(r *coordination.Runtime, pool *lease.Pool, client *http.Client, carrier string) {
	workflow.Register(r, "shop.order", func(ctx workflow.Context, in order) (string, error) {
		if _, err := workflow.RunStep(ctx, "reserve", func(ctx context.Context) (string, error) {
			_, err := pool.Exec(ctx, `insert into shop.orders (id) values ($1) on conflict do nothing`, in.ID)
			return in.ID, err
		}); err != nil {
			return "", err
		}
		return workflow.RunStep(ctx, "ship", func(ctx context.Context) (string, error) {
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, carrier, strings.NewReader(in.ID))
			if err != nil {
				return "", err
			}
			request.Header.Set("Idempotency-Key", in.ID) // a step can run twice
			response, err := client.Do(request)
			if err != nil {
				return "", err
			}
			return response.Status, response.Body.Close()
		})
	})
}
