// Command shop is a user's own service, with what every release offers. The other folders of testdata complete it.
//
//	shop                 runs a worker; with GATE=shut its workflows stop before their last step
//	shop migrate
//	shop submit NAME ID  is its API, which also writes a row of its own
//	shop follow NAME ID  is submit for the current version
package main

import (
	"context"
	"embed"
	"errors"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

const (
	application, version, queue = "shop", "shop-v1", "orders"
	insertNote                  = `insert into shop.note (workflow, step) values ($1, $2)`
)

//go:embed migrations/*.sql
var migrations embed.FS

type parcel struct {
	Label  string
	Weight int64
}

func register(_ context.Context, w *app.Worker) error {
	note := func(ctx workflow.Context, id, step string) (parcel, error) {
		return workflow.RunStep(ctx, step, func(ctx context.Context) (parcel, error) {
			_, err := w.Pool.Exec(ctx, insertNote, id, step)
			return parcel{Label: "größe <1>", Weight: 1<<53 + 1}, err
		})
	}
	// around registers a workflow that does one thing between a first and a last step. That must return the text want, also in a replay.
	around := func(name, want string, do func(ctx workflow.Context, id string) (string, error)) {
		workflow.Register(w, name, func(ctx workflow.Context, id string) (string, error) {
			first, err := note(ctx, id, "first")
			if err != nil {
				return "", err
			}
			got, err := do(ctx, id)
			if err != nil {
				return "", err
			}
			if _, err := workflow.RunStep(ctx, "gate", func(ctx context.Context) (bool, error) {
				if os.Getenv("GATE") == "shut" {
					_, _ = w.Pool.Exec(ctx, insertNote, id, "gate") // the test waits for this row
					<-ctx.Done()
				}
				return true, ctx.Err()
			}); err != nil {
				return "", err
			}
			last, err := note(ctx, id, "last")
			if err == nil && (got != want || first != last) {
				err = errors.New("a checkpoint changed: " + got + ", " + first.Label)
			}
			return got, err
		})
	}
	workflow.Register(w, "child", func(ctx workflow.Context, id string) (parcel, error) { return note(ctx, id, "child") })
	around("fail", "card declined", func(ctx workflow.Context, _ string) (string, error) {
		_, err := workflow.RunStep(ctx, "pay", func(context.Context) (string, error) { return "", errors.New("card declined") })
		if err == nil {
			return "", errors.New("the step's error is lost")
		}
		return err.Error(), nil
	})
	around("enqueue", "", func(ctx workflow.Context, id string) (string, error) {
		return "", workflow.Enqueue(ctx, queue, "child", id+"/child", id)
	})
	around("sleep", "", func(ctx workflow.Context, _ string) (string, error) { return "", workflow.Sleep(ctx, 30*time.Second) })
	registerMore(around)
	return registerNewest(w, around)
}

// The folder continuing replaces these two.
var (
	registerNewest = func(*app.Worker, func(name, want string, do func(workflow.Context, string) (string, error))) error {
		return nil
	}
	configure = func(*app.Service) {}
)

// The folder versioned replaces this.
var currentVersion = version

func main() {
	ctx := context.Background()
	if len(os.Args) < 4 {
		service := app.Service{Application: application, Version: version, Schema: "shop", Migrations: migrations, Queues: []string{queue}, Register: register}
		configure(&service)
		os.Exit(app.Main(ctx, service, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
	}
	url, action, name, id := os.Getenv("DATABASE_URL"), os.Args[1], os.Args[2], os.Args[3]
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		log.Fatal(err)
	}
	if err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, insertNote, id, action); err != nil {
			return err
		}
		return request(ctx, url, tx, action, name, id)
	}); err != nil {
		log.Fatal(err)
	}
}
