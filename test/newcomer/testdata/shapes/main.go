// Command shapes is four applications on plain DBOS, which share one workflow. SHAPE chooses how it connects.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

const (
	migration = `create table if not exists effect (step text, process text)`
	insert    = `insert into effect values ($1, $2)`
)

var url, process = os.Getenv("DATABASE_URL"), os.Getenv("PROCESS")

// record writes that this process has done a step.
type record func(ctx context.Context, step string) error

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	shapes := map[string]func(context.Context) (dbos.Context, record){"url": urlOnly, "shared": shared, "gorm": withGORM, "dialer": withDialer}
	sdk, write := shapes[os.Getenv("SHAPE")](context.Background())
	order := func(ctx dbos.Context, _ string) (string, error) {
		if _, err := dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) { return "", write(ctx, "reserve") }); err != nil {
			return "", err
		}
		return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
			fmt.Println("charging")
			for _, err := os.Stat(os.Getenv("GATE")); err != nil; _, err = os.Stat(os.Getenv("GATE")) {
				time.Sleep(20 * time.Millisecond)
			}
			if process != "cut" {
				ctx = context.Background() // only the database can stop this write
			}
			err := write(ctx, "charge")
			fmt.Println("charge:", err)
			return "", err
		})
	}
	dbos.RegisterWorkflow(sdk, order, dbos.WithWorkflowName("order"))
	must(0, dbos.Launch(sdk))
	if process == "old" || process == "frozen" {
		must(dbos.RunWorkflow(sdk, order, "", dbos.WithWorkflowID(process)))
	}
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	fmt.Println("ready")
	<-stop.Done()
	must(0, dbos.Shutdown(sdk, 10*time.Second))
}
