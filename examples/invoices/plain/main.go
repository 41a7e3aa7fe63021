// Command plain is an ordinary DBOS application. Only the two marked lines use Kesita.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
)

type shop struct{ pool *pgxpool.Pool }

func (s shop) checkout(ctx dbos.Context, order string) (string, error) {
	return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
		fmt.Println("charging; to see a takeover, run: kill -9", os.Getpid())
		select {
		case <-time.After(30 * time.Second): // stands for a slow payment provider
		case <-ctx.Done():
			return "", ctx.Err()
		}
		_, err := s.pool.Exec(ctx, "insert into charge values ($1) on conflict do nothing", order)
		return "charged " + order, err
	}, dbos.WithStepName("charge"))
}

func run(url, order string) error {
	config := dbos.Config{AppName: "shop", ApplicationVersion: "v1", DatabaseURL: url}
	sdk, err := coordination.NewContext(context.Background(), config) // was dbos.NewContext
	if err != nil {
		return err
	}
	defer func() { _ = dbos.Shutdown(sdk, 10*time.Second) }()
	pool, err := coordination.NewEarlyPool(context.Background(), url) // was pgxpool.New
	if err != nil {
		return err
	}
	defer pool.Close()

	s := shop{pool}
	dbos.RegisterWorkflow(sdk, s.checkout)
	if err := dbos.Launch(sdk); err != nil {
		return err
	}
	handle, err := dbos.RunWorkflow(sdk, s.checkout, order, dbos.WithWorkflowID(order))
	if err != nil {
		return err
	}
	result, err := handle.GetResult()
	fmt.Println(result)
	return err
}

func main() {
	if err := run(os.Getenv("DATABASE_URL"), "order-1"); err != nil {
		log.Fatal(err)
	}
}
