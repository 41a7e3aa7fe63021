package app

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/variables"
)

const replayHelp = `Usage: %s replay check|gate|move

Replays each unfinished workflow against this binary's code, without running a step. It needs the worker's
variables, and can run beside the workers.

  check   says for each workflow whether it fits, and writes nothing
  gate    is check before a rollout: it also refuses work that would be left without a worker
  move    gives the workflows that fit this binary's version, unless a worker is running them

The exit status is 0, or 65 if a workflow does not fit, is doubtful, or was not moved.

environment:
`

func writeReplayHelp(w io.Writer, service Service) {
	fmt.Fprintf(w, replayHelp, service.Application)
	writeVariables(w, libraryVariables(variables.ByReplay))
}

// runReplay implements the command replay.
func runReplay(ctx context.Context, call Invocation) int {
	switch mode := strings.Join(call.Args, " "); mode {
	case "check", "gate", "move":
		call.Environ = append(slices.Clone(call.Environ), variables.ReplayMode+"="+mode)
		return replayWith(ctx, call)
	case "--help", "-help", "-h":
		writeReplayHelp(call.Stdout, call.Service)
		return coordination.ExitClean
	}
	writeReplayHelp(call.Stderr, call.Service)
	return coordination.ExitUsage
}

// replayWith makes one attempt to start, which the runtime ends with the replay check. The process opens no
// port, and logs to stderr, because stdout has the report.
func replayWith(ctx context.Context, call Invocation) int {
	p, err := prepare(call.Service, call.Environ, call.Stderr)
	p.stderr = call.Stderr
	if err != nil {
		return p.reportFatal("configuration", err)
	}
	status := make(chan int, 1)
	p.config.ReplayReport = call.Stdout
	p.config.Exit = func(code int) {
		select {
		case status <- code:
		default:
		}
	}
	if _, err = p.attempt(ctx); len(status) > 0 {
		return <-status
	}
	return p.reportFatal("replay", err)
}
