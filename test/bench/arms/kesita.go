package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

// kesita is app.Main with no setting but the database, the address and the concurrency. The long run also sets the retention.
func kesita(transactions bool) engine {
	return engine{
		work: func(ctx context.Context, url string, concurrency int) {
			service := app.Service{
				Application: application, Version: version, Schema: "shop", Queues: []string{queue},
				Register: func(_ context.Context, w *app.Worker) error { register(w, transactions); return nil },
			}
			if period := os.Getenv("KEEP_FINISHED"); period != "" {
				service.Retention = must(time.ParseDuration(period))
			}
			environ := []string{"DATABASE_URL=" + url, "HTTP_ADDRESS=127.0.0.1:0", fmt.Sprint("QUEUE_CONCURRENCY=", concurrency)}
			os.Exit(app.Main(ctx, service, nil, environ, io.Discard, os.Stderr))
		},
		connect: func(ctx context.Context, url string, pool *pgxpool.Pool) client {
			c := must(workflow.OpenClient(ctx, url, application, version))
			return client{
				submit: func(tx pgx.Tx, name string, in input) error { return c.Submit(ctx, tx, request(name, in)) },
				result: func(id string) error { return c.Result(ctx, pool, id, nil) },
			}
		},
	}
}

func request(name string, in input) workflow.Request {
	return workflow.Request{Queue: queue, Workflow: name, ID: in.ID, Input: in}
}

func register(w *app.Worker, transactions bool) {
	step := func(ctx workflow.Context, id string, n int) (err error) {
		if transactions {
			_, err = workflow.RunTransaction(ctx, "insert", func(ctx context.Context, tx pgx.Tx) (int, error) { return effect(ctx, tx, id, n) })
		} else {
			_, err = workflow.RunStep(ctx, "insert", func(ctx context.Context) (int, error) { return effect(ctx, w.Pool, id, n) })
		}
		return err
	}
	between := func(name string, work func(ctx workflow.Context, in input) error) {
		workflow.Register(w, name, func(ctx workflow.Context, in input) (int, error) {
			return 0, errors.Join(step(ctx, in.ID, 1), work(ctx, in), step(ctx, in.ID, 3))
		})
	}
	child := func(in input, i int) workflow.Request {
		return request("child", input{ID: fmt.Sprint(in.ID, "-child-", i)})
	}
	between("job", func(ctx workflow.Context, in input) error { return step(ctx, in.ID, 2) })
	workflow.Register(w, "child", func(ctx workflow.Context, in input) (int, error) { return 0, step(ctx, in.ID, 2) })
	between("children", func(ctx workflow.Context, in input) error {
		return repeat(in.Size, func(i int) error { _, err := workflow.Call[int](ctx, child(in, i)); return err })
	})
	receive := func(ctx workflow.Context) error {
		_, err := workflow.Receive[int](ctx, "ball", workflow.Forever)
		return err
	}
	between("rally", func(ctx workflow.Context, in input) error {
		partner, err := workflow.Start[int](ctx, workflow.Request{Queue: queue, Workflow: "partner", Input: in})
		return errors.Join(err, repeat(in.Size, func(i int) error { return errors.Join(workflow.Send(ctx, partner.ID, "ball", i), receive(ctx)) }))
	})
	workflow.Register(w, "partner", func(ctx workflow.Context, in input) (int, error) {
		return 0, repeat(in.Size, func(i int) error { return errors.Join(receive(ctx), workflow.Send(ctx, in.ID, "ball", i)) })
	})
}
