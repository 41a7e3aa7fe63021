// Package console serves the pages of the console command, and applications do not need it unless they serve those pages themselves.
// They get the command from operator.Commands. The pages say what needs a person now, and what to type. The console has the reader's
// login and changes nothing.
package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/prestop"
	"github.com/kesita/platform/worker/metrics"
)

// PathLive answers everybody for as long as the console runs. It asks no database: an outage is when the console is needed.
const PathLive = "/health/live"

// Database is the database of a service, with the reader's login.
type Database struct {
	Service, URL string
	// Number counts the databases of one service from 1. It is 0 for the only one.
	Number int
}

// Numbered is the name of a service or an application in one of its databases. The first keeps the plain name, and so its links and series.
func Numbered(name string, number int) string {
	if number < 2 {
		return name
	}
	return fmt.Sprintf("%s-%d", name, number)
}

// Options say what a console shows, and to whom.
type Options struct {
	Databases []Database
	// Name is that of the environment, for the head of each page. Default: Installation.
	Name string
	// Installation, if set, makes the console report the database of another installation as one that it cannot read.
	Installation string
	// Program is the name that the commands on the pages begin with. Default: kesita.
	Program string
	// Every is how long one reading serves all viewers. Default: 5 s.
	Every time.Duration
	Access
}

// Console reads databases and shows them.
type Console struct {
	options Options
	sources []*source
}

// Open returns a console without asking any database. Close it.
func Open(ctx context.Context, options Options) (*Console, error) {
	options.Every = cmp.Or(options.Every, timing.ConsoleRefresh)
	c := &Console{options: options}
	for _, d := range options.Databases {
		s := &source{service: Numbered(d.Service, d.Number), number: d.Number}
		var err error
		if s.readings, err = connect(ctx, d.URL, options.Installation, planOnce); err == nil {
			s.questions, err = connect(ctx, d.URL, options.Installation, planAsNeeded)
		}
		if err != nil {
			c.Close()
			return nil, fmt.Errorf("open database of %s: %w", d.Service, err)
		}
		c.sources = append(c.sources, s)
	}
	return c, nil
}

// Close ends the connections.
func (c *Console) Close() {
	for _, s := range c.sources {
		s.readings.Close()
		s.questions.Close()
	}
}

// Handler serves all paths.
func (c *Console) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+PathLive, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "live") })
	mux.HandleFunc("GET "+prestop.Path, prestop.Pause(timing.StopPause))
	mux.Handle("GET /metrics", metrics.Handler(c))
	mux.HandleFunc("GET "+pathScaling+"{service}", c.scaling)
	pages := parsePages(c.options.Program)
	mux.Handle("GET /{$}", c.show(pages, c.overview))
	mux.Handle("GET /workflow", c.show(pages, c.workflow))
	mux.Handle("GET /workflows", c.show(pages, c.workflows))
	mux.Handle("GET /recovery", recoveryPage(pages))
	mux.Handle("GET /console.css", file("text/css", sharedStyle()+style))
	mux.Handle("GET /console.js", file("text/javascript", script))
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	return c.options.guard(mux)
}
