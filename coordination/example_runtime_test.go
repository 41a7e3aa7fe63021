package coordination_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
)

// opened returns a runtime that holds a lease, and a function that shuts it down.
func opened(ctx context.Context) (r *coordination.Runtime, shutdown func()) {
	r, err := coordination.Open(ctx, coordination.Config{Application: "kesita-shop", Version: "kesita-shop-v1", DatabaseURL: os.Getenv("DATABASE_URL")})
	check(err)
	return r, func() { check(r.Shutdown(ctx)) }
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// The database accepts this pool's writes only while the lease is valid.
func ExampleRuntime_OpenPool() {
	ctx := context.Background()
	r, shutdown := opened(ctx)
	defer shutdown() // closes the pool too
	pool, err := r.OpenPool(ctx, os.Getenv("DATABASE_URL"), 10)
	check(err)
	_, err = pool.Exec(ctx, `insert into shop.orders (id) values ($1)`, "order-1")
	check(err)
}

// A request is sent only after the database has confirmed the lease.
func ExampleRuntime_HTTPClient() {
	ctx := context.Background()
	r, shutdown := opened(ctx)
	defer shutdown()
	client := r.HTTPClient()
	client.Timeout = time.Minute
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("CARRIER_URL"), http.NoBody)
	check(err)
	request.Header.Set("Idempotency-Key", "order-1") // the next worker may send it again
	response, err := client.Do(request)
	check(err)
	check(response.Body.Close())
}

// A service adds a check of its own to the runtime's. health.Handler() would answer /health/ready
// with their result.
func ExampleRuntime_Readiness() {
	ctx := context.Background()
	r, shutdown := opened(ctx)
	defer shutdown()
	check(r.Launch(ctx))
	carrier := monitor.Check{Name: "carrier", Reason: event.NotReady, Run: func(context.Context) error { return nil }}
	health := monitor.NewHealth(r.Log(), 2*time.Second)
	health.Launched(append(r.Readiness(), carrier))
	fmt.Println("failing checks:", health.Evaluate(ctx))
}
