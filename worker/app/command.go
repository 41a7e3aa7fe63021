package app

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/metrics"
)

// Main is the whole main function of a worker. Pass it os.Args[1:] and os.Environ(), and pass its
// result to os.Exit.
//
// Without arguments, Main runs the service until it receives SIGTERM or SIGINT, or until ctx ends,
// and then shuts it down gracefully. Running steps get the time of KESITA_DRAIN_TIME (15 s) to finish.
// A second signal makes Main return at once. While the database is unreachable, the start is retried
// indefinitely. Logs go to stdout as JSON, and the explanation of a fatal error goes to stderr.
//
// These arguments do something else:
//
//   - migrate creates or updates the service's database.
//   - replay check, replay gate and replay move run the replay check, as the variable KESITA_REPLAY does.
//   - The name of one of [Service.Commands] runs that command.
//   - --health and --ready query the worker that listens at HTTP_ADDRESS, and return 0 if it is
//     live or ready, and 1 otherwise.
//   - --version and --help print the build and the usage.
//
// A worker's exit status is one of the Exit constants of package coordination. If the worker loses
// its lease or stalls, its watchdog ends the process with ExitRestart after Timing.ForcedExit
// (5 s), whether or not Main has returned by then.
//
// Every worker serves Prometheus metrics at /metrics. Pass otlp.Export as an exporter to also send
// metrics and traces to the receiver that the OTEL_ variables name.
func Main(ctx context.Context, service Service, args, environ []string, stdout, stderr io.Writer, exporters ...metrics.Exporter) int {
	flags := flag.NewFlagSet(service.Application, flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() { writeHelp(stderr, service) }
	askHealth := flags.Bool("health", false, "")
	askReady := flags.Bool("ready", false, "")
	showVersion := flags.Bool("version", false, "")
	switch err := flags.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return coordination.ExitClean
	case err != nil:
		return coordination.ExitUsage
	case *showVersion:
		_, _ = fmt.Fprintln(stdout, service.Application, ReadBuild())
		return coordination.ExitClean
	case *askHealth:
		return reportHealth(ctx, service, "live", environ, stderr)
	case *askReady:
		return reportHealth(ctx, service, "ready", environ, stderr)
	case flags.NArg() > 0:
		return dispatch(ctx, flags.Arg(0), Invocation{
			Service: service, Args: flags.Args()[1:], Environ: environ, Stdin: os.Stdin, Stdout: stdout, Stderr: stderr,
		})
	}
	if variables.Exact(environ, variables.ReplayMode) != "" {
		return replayWith(ctx, Invocation{Service: service, Environ: environ, Stdout: stdout, Stderr: stderr})
	}
	return untilSignalled(ctx, func(ctx context.Context) int { return run(ctx, service, environ, stdout, stderr, exporters) })
}

// untilSignalled runs body, and cancels its context at the first signal. At the second signal it
// returns without waiting for body.
func untilSignalled(ctx context.Context, body func(ctx context.Context) int) int {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt)
	defer signal.Stop(signals)
	done := make(chan int, 1)
	go func() { done <- body(ctx) }()
	for range 2 {
		select {
		case code := <-done:
			return code
		case <-signals:
			cancel()
		}
	}
	return coordination.ExitInternal
}

// reportHealth implements --health and --ready. It returns 1 on failure instead of a sysexits code,
// because a container's health check expects that.
func reportHealth(ctx context.Context, service Service, question string, environ []string, stderr io.Writer) int {
	c := service.configure(environ)
	err := c.faults.orNil()
	if err == nil {
		err = checkHealth(ctx, c.common, question)
	}
	if err != nil {
		_, _ = fmt.Fprintf(stderr, "%s: %s: %v\n", service.Application, question, err)
		return 1
	}
	return coordination.ExitClean
}
