package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/internal/provision"
	"github.com/kesita/platform/worker/metrics"
	"github.com/kesita/platform/worker/operator/console"
)

type consoleCommand struct {
	DatabaseFlags
	Address      string        `default:"127.0.0.1:8470" help:"Where it listens. Beyond this machine it needs the variable CONSOLE_TOKEN, or --behind-sign-in."`
	BehindSignIn bool          `help:"Admit whoever Container Apps authentication has signed in. Only with that in front."`
	Every        time.Duration `placeholder:"DURATION" help:"How long one reading of the databases serves all viewers. Default: 5s."`
	Ready        bool          `help:"Only ask whether a console answers at the address: the health check of a container."`
}

// listening is what the command prints.
type listening struct {
	URL string `json:"url"`
}

func (l listening) WriteText(out io.Writer) { _, _ = fmt.Fprintln(out, "the console is at", l.URL) }

// Run implements kong's command.
func (c consoleCommand) Run(ctx context.Context, s *Session) error {
	if c.Ready {
		return c.ask(ctx)
	}
	options := console.Options{
		Program: s.Name(), Name: s.environ["CONSOLE_NAME"], Every: c.Every, Access: console.Access{Token: strings.TrimRight(s.environ["CONSOLE_TOKEN"], "\r\n"), BehindSignIn: c.BehindSignIn},
		Installation: provision.InstallationOf(s.environ).Name,
	}
	if err := options.Check(c.Address); err != nil {
		return fault{err, coordination.ExitConfiguration}
	}
	places, err := c.places(s)
	if err != nil {
		return err
	}
	for _, p := range places {
		if config, err := dburl.Parse(p.URL); err == nil && p.unnamed {
			p.Service = config.Database
		}
		options.Databases = append(options.Databases, console.Database{Service: p.Service, URL: p.URL, Number: p.Number})
	}
	pages, err := console.Open(ctx, options)
	if err != nil {
		return err
	}
	defer pages.Close()
	stop, err := export(ctx, metrics.Source{
		Name: "kesita-console", Version: app.ReadBuild().Version, Metrics: pages, Timing: timing.Production(),
		Failed: func(err error) { _, _ = fmt.Fprintln(s.Stderr, "export metrics:", err) },
	})
	if err != nil {
		return fault{err, coordination.ExitConfiguration}
	}
	defer stop()
	return c.serve(ctx, s, pages)
}

// serve answers until ctx ends. It listens before the first reading, so that a silent database fails no health check.
func (c consoleCommand) serve(ctx context.Context, s *Session, pages *console.Console) error {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", c.Address)
	if err != nil {
		return fault{fmt.Errorf("%w; --address takes another port, or 0 for a free one", err), coordination.ExitConfiguration}
	}
	server := &http.Server{
		Handler: pages.Handler(), ReadHeaderTimeout: timing.ConsoleHeader, ReadTimeout: timing.ConsoleRequest, WriteTimeout: timing.ConsoleRequest,
	}
	defer func() { _ = server.Close() }() // a page that is cut off loads itself again
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	for _, reading := range pages.Read(ctx) {
		if errors.Is(reading.Err, console.ErrNotReader) {
			const hint = "use the reader's login, or run kesita adopt first if this is an existing DBOS application with one login"
			return fault{fmt.Errorf("%s: %w\n  hint: %s", reading.Service, reading.Err, hint), coordination.ExitPermission}
		}
	}
	if err := s.Print(listening{"http://" + listener.Addr().String()}); err != nil {
		return err
	}
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return nil
	}
}

func (c consoleCommand) ask(ctx context.Context) error {
	host, port, err := net.SplitHostPort(c.Address)
	if err != nil {
		return Refused(err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)+console.PathLive, nil)
	if err != nil {
		return Refused(err)
	}
	response, err := (&http.Client{Timeout: timing.HealthRequest, Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err != nil {
		return fault{err, ExitFailedWork}
	}
	_ = response.Body.Close() // only the status counts
	if response.StatusCode != http.StatusOK {
		return fault{fmt.Errorf("status %s", response.Status), ExitFailedWork}
	}
	return nil
}
