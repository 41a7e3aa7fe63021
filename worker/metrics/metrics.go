// Package metrics has a worker's Prometheus metrics, which docs/metrics lists. An application with a main function of its own serves
// them with [Attach]. app.Main serves them by itself, and takes an [Exporter] to send them elsewhere too. The rest of the package is
// what workers and the console share to serve and to export their metrics.
package metrics

import (
	"context"
	"net/http"
	"sync"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
)

// Handler serves metrics in the formats of Prometheus.
func Handler(metrics prometheus.Gatherer) http.Handler {
	const scrapers = 8 // at a time: more would take the processor from the work
	return promhttp.HandlerFor(metrics, promhttp.HandlerOpts{MaxRequestsInFlight: scrapers})
}

// Exporter starts to send what a process measures to another system; otlp.Export is one. A program names it, so that one that
// needs none does not link it. trace is nil when no traces are sent. stop sends what is left, within Timing.ForcedExit. An error
// says that the configuration is wrong.
type Exporter func(ctx context.Context, source Source) (trace event.Observer, stop func(), err error)

// Source is a process that measures.
type Source struct {
	// Name and Version are those of the program.
	Name, Version string
	Metrics       prometheus.Gatherer
	Timing        timing.Timing
	// Failed is told that something was not sent, at most once in Timing.Summary.
	Failed func(error)
	// Ending is closed when the watchdog of a launched worker has tripped. The process ends at most
	// Timing.ForcedExit later, possibly before stop is called, so an exporter should send what it has
	// within that time. Ending is nil in a process without a watchdog.
	Ending <-chan struct{}
}

// The bounds of a Label.
const (
	MaxValues     = 100
	maxValueBytes = 256
	Other         = "(other)"
)

// Label bounds a label whose values a service chooses, such as the names of steps. The zero value is ready, and safe for
// concurrent use.
type Label struct {
	mu   sync.Mutex
	seen map[string]bool
}

// Value returns name if it is one of the first MaxValues, UTF-8 and at most 256 bytes long; else Other.
func (l *Label) Value(name string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.seen[name] && (len(l.seen) == MaxValues || len(name) > maxValueBytes || !utf8.ValidString(name)) {
		return Other
	}
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	l.seen[name] = true
	return name
}
