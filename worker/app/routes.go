package app

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/tracing"
)

// Handle adds a route to the worker's HTTP server, which listens at HTTP_ADDRESS. Call it in
// [Service.Register]; later calls have no effect. The pattern has the syntax of http.ServeMux. The
// start fails with a configuration error if a pattern is invalid, conflicts with another, or has
// the path /metrics or a path below /health/.
//
// Routes answer 503 until the worker has started, and again once it begins to stop. A graceful
// shutdown waits for open requests for up to a third of Timing.Shutdown, about 8 s. A request must
// be read within Timing.HTTPRead (5 s) and answered within Timing.HTTPWrite (15 s), unless the
// handler extends these deadlines with http.ResponseController.
//
// A request's context continues the trace of its traceparent header, and so does a workflow that is
// submitted with that context.
//
// The server does no authentication. Anyone who can reach a route can also read /metrics.
func (w *Worker) Handle(pattern string, handler http.Handler) {
	w.routes = append(w.routes, route{pattern, handler})
}

type route struct {
	pattern string
	handler http.Handler
}

// isReserved reports whether the worker itself serves the path.
func isReserved(path string) bool { return path == "/metrics" || strings.HasPrefix(path, "/health/") }

// muxOf returns a mux with the routes, or an error where ServeMux would panic.
func muxOf(routes []route) (mux *http.ServeMux, err error) {
	defer func() {
		if refusal := recover(); refusal != nil {
			err = fmt.Errorf("%w: Worker.Handle: %v", coordination.ErrConfiguration, refusal)
		}
	}()
	mux = http.NewServeMux()
	for _, r := range routes {
		if _, path, _ := strings.Cut(r.pattern, "/"); isReserved("/" + path) {
			return nil, fmt.Errorf("%w: Worker.Handle: the path of %q is reserved for the worker's health and metrics", coordination.ErrConfiguration, r.pattern)
		}
		if r.handler != nil { // otherwise Handle refuses it
			r.handler = tracing.Route(r.pattern, r.handler, func(err error) string { return string(pgerr.Of(err)) })
		}
		mux.Handle(r.pattern, r.handler)
	}
	return mux, nil
}

// gate serves the service's routes while the worker is running, and answers 503 otherwise. It is
// needed because the HTTP server outlives the attempts to start, whereas the routes and the pool
// that they use belong to one attempt.
type gate struct {
	mu sync.Mutex
	// routes is nil while the gate is closed.
	routes   http.Handler
	requests sync.WaitGroup
}

func (g *gate) open(routes http.Handler) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.routes = routes
}

// drain refuses new requests, and waits until the open ones have finished or ctx ends.
func (g *gate) drain(ctx context.Context) {
	g.open(nil)
	done := make(chan struct{})
	go func() { g.requests.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// ServeHTTP implements http.Handler.
func (g *gate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	routes := g.routes
	if routes != nil {
		g.requests.Add(1)
		defer g.requests.Done()
	}
	g.mu.Unlock()
	if routes == nil {
		http.Error(w, "the worker is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	routes.ServeHTTP(w, r)
}
