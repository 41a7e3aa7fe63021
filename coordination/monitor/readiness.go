package monitor

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/prestop"
)

// Check is one condition of readiness. If it fails, its name and reason appear in the HTTP response
// and in the log, but its error does not.
type Check struct {
	Name string
	// Reason is reported when Run returns an error.
	Reason event.Reason
	// ReasonOf, if set, derives the reason from the error, and Reason is ignored.
	ReasonOf func(err error) event.Reason
	Run      func(ctx context.Context) error
}

func (c Check) reason(err error) event.Reason {
	if c.ReasonOf != nil {
		return c.ReasonOf(err)
	}
	return c.Reason
}

// Health serves /health/live, /health/startup and /health/ready. Create it with NewHealth before
// the first attempt to start.
//
// Liveness checks only that the HTTP server responds, because a database outage must not make the
// platform restart every worker. Health never ends the process; the Watchdog does that.
type Health struct {
	timeout time.Duration

	// cacheMu lets only one request at a time run the checks, and guards the cached result.
	cacheMu     sync.Mutex
	cached      []Failure
	cachedUntil time.Time

	// mu guards the fields below.
	mu        sync.Mutex
	log       *event.Log
	launched  bool
	attempt   int
	nextDelay time.Duration
	checks    []Check
	ready     bool
	unready   ongoing
}

// NewHealth returns a Health that is neither started nor ready. timeout is the time allowed for all
// checks of one request together.
func NewHealth(log *event.Log, timeout time.Duration) *Health {
	return &Health{log: log, timeout: timeout, unready: ongoing{activity: event.Unready, attribute: "check"}}
}

// Starting records an attempt to start, and the pause that will follow if it fails.
func (h *Health) Starting(attempt int, nextDelay time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.launched, h.checks = false, nil
	h.attempt, h.nextDelay = attempt, nextDelay
}

// Launched marks the worker as started. From then on it is ready whenever all checks pass.
func (h *Health) Launched(checks []Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.launched, h.checks = true, checks
}

// Identify replaces the log with one whose lines carry the executor's ID.
func (h *Health) Identify(log *event.Log) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.log = log
}

// Stopping marks the worker as permanently not ready.
func (h *Health) Stopping(ctx context.Context) {
	h.mu.Lock()
	h.launched, h.checks = false, nil
	h.mu.Unlock()
	h.setReady(ctx, false, event.Requested, "launch")
}

// Handler returns the HTTP handler for the three checks, and for /health/pause, which a preStop
// hook calls.
func (h *Health) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health/live", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, body{Status: "live"})
	})
	mux.HandleFunc("GET /health/startup", h.startup)
	mux.HandleFunc("GET /health/ready", h.serveReady)
	mux.HandleFunc("GET "+prestop.Path, prestop.Pause(timing.StopPause))
	return mux
}

type body struct {
	Status      string    `json:"status"`
	Attempt     int       `json:"attempt,omitempty"`
	NextDelayMS int64     `json:"next_delay_ms,omitempty"`
	Failing     []Failure `json:"failing,omitempty"`
}

func (h *Health) startup(w http.ResponseWriter, _ *http.Request) {
	h.mu.Lock()
	launched, attempt, delay := h.launched, h.attempt, h.nextDelay
	h.mu.Unlock()
	if launched {
		writeJSON(w, http.StatusOK, body{Status: "started", Attempt: attempt})
		return
	}
	writeJSON(w, http.StatusServiceUnavailable, body{Status: "starting", Attempt: attempt, NextDelayMS: delay.Milliseconds()})
}

func (h *Health) serveReady(w http.ResponseWriter, r *http.Request) {
	failing := h.evaluateCached(r.Context())
	h.observe(r.Context(), failing)
	if len(failing) == 0 {
		h.setReady(r.Context(), true, event.Ready, "")
		writeJSON(w, http.StatusOK, body{Status: "ready"})
		return
	}
	h.setReady(r.Context(), false, failing[0].Reason, failing[0].Check)
	writeJSON(w, http.StatusServiceUnavailable, body{Status: "not ready", Failing: failing})
}

// observe tells the observer which checks fail.
func (h *Health) observe(ctx context.Context, failing []Failure) {
	var checks []string
	for _, f := range failing {
		checks = append(checks, f.Check)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.launched {
		h.unready.set(ctx, h.log, checks)
	}
}

// evaluateCached is like Evaluate, but reuses a recent result, so that whoever can reach the port
// cannot overload the database.
func (h *Health) evaluateCached(ctx context.Context) []Failure {
	if launched, _ := h.state(); !launched {
		return h.Evaluate(ctx) // there are no checks to run
	}
	h.cacheMu.Lock()
	defer h.cacheMu.Unlock()
	if !time.Now().Before(h.cachedUntil) {
		h.cached = h.Evaluate(context.WithoutCancel(ctx)) // other requests share this result
		h.cachedUntil = time.Now().Add(min(h.timeout, timing.ReadinessKept))
	}
	return h.cached
}

// Failure is a check that has failed.
type Failure struct {
	Check  string       `json:"check"`
	Reason event.Reason `json:"reason"`
}

// Evaluate runs every check and returns those that fail. An empty result means that the worker is
// ready. If the worker starts to stop while the checks run, it is not ready.
func (h *Health) Evaluate(ctx context.Context) []Failure {
	ctx, cancel := context.WithTimeout(ctx, h.timeout)
	defer cancel()
	var failing []Failure
	_, checks := h.state()
	for _, c := range checks {
		if err := c.Run(ctx); err != nil {
			failing = append(failing, Failure{Check: c.Name, Reason: c.reason(err)})
		}
	}
	if launched, _ := h.state(); !launched {
		return []Failure{{Check: "launch", Reason: event.NotReady}}
	}
	return failing
}

func (h *Health) state() (launched bool, checks []Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.launched, h.checks
}

// setReady records the readiness, and logs it only when it changes.
func (h *Health) setReady(ctx context.Context, ready bool, reason event.Reason, check string) {
	h.mu.Lock()
	changed, log := h.ready != ready, h.log
	h.ready = ready
	h.mu.Unlock()
	switch {
	case !changed:
	case ready:
		log.Info(ctx, event.Readiness, reason)
	default:
		log.Warn(ctx, event.Readiness, reason, slog.String("check", check))
	}
}

func writeJSON(w http.ResponseWriter, status int, b body) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(b) // an error means that the client has disconnected
}
