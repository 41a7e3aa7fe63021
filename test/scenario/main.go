// Scenario shows what the platform is for: documents are worked on, one worker is killed and one frozen in the middle of
// it, and their peers finish the work. It runs the platform as processes of this machine (demo) or in containers (up, down),
// and judges what happened by the rules of package evidence. The demo then deploys changed code to a third service.
//
// The build tag kesita_demo leaves out what the demo does not use; see README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/alecthomas/kong"

	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/supervise"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/document/confine"
	"github.com/kesita/platform/worker/services"
)

// Exit statuses beside those of package coordination.
const (
	exitBroken      = 1
	exitInterrupted = 130
)

var (
	// errBroken says that the scenario came to its end, and a rule did not hold.
	errBroken = errors.New("not every rule held")
	errUsage  = errors.New("wrong use")
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run returns the exit status: 0 when every rule held.
func run(args []string, stdout, stderr io.Writer) int {
	if code, played := play(args, stdout, stderr); played {
		return code
	}
	ctx, release := supervise.UntilSignalled(context.Background())
	defer release()
	var l line
	parser, err := kong.New(&l, kong.Name("scenario"), kong.Writers(stdout, stderr), kong.BindTo(ctx, (*context.Context)(nil)),
		kong.BindTo(stdout, (*io.Writer)(nil)))
	if err != nil {
		fmt.Fprintln(stderr, err)
		return coordination.ExitInternal
	}
	parsed, err := parser.Parse(args)
	if err != nil {
		fmt.Fprintln(stderr, err)
		return coordination.ExitUsage
	}
	err = parsed.Run()
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	if err != nil {
		fmt.Fprintf(stderr, "\n%s: %v\n", parsed.Command(), err)
	}
	switch {
	case err == nil:
		return coordination.ExitClean
	case ctx.Err() != nil:
		return exitInterrupted
	case errors.Is(err, errBroken):
		return exitBroken
	case errors.Is(err, errUsage):
		return coordination.ExitUsage
	case errors.Is(err, postgres.ErrMissing):
		return coordination.ExitUnavailable
	}
	return coordination.ExitInternal
}

// play makes this program one of those of the platform, so that one is enough: a worker, the provider, or the command line.
func play(args []string, stdout, stderr io.Writer) (code int, played bool) {
	if len(args) == 0 {
		return 0, false
	}
	if confine.IsChild(args) {
		return confine.Serve(os.Stdin, stdout), true
	}
	ctx := context.Background()
	switch args[0] {
	case "worker":
		i := slices.Index(services.Names(), args[1])
		return app.Main(ctx, services.All()[i], args[2:], os.Environ(), stdout, stderr), true
	case "orders":
		return app.Main(ctx, ordersService(args[1]), args[2:], os.Environ(), stdout, stderr), true
	case "provider":
		ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
		defer stop()
		return server.Main(ctx, args[1:], stdout, stderr), true
	case "kesita":
		return kesita(ctx, args[1:], stdout, stderr), true
	}
	return 0, false
}
