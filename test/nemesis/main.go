package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

func main() {
	if version := os.Getenv(workerVariable); version != "" {
		os.Exit(asWorker(version))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := command(ctx, os.Args[1:], os.Stdout)
	stop()
	os.Exit(code)
}

const usage = `nemesis [flags]         break a running platform, let it heal, judge its history
nemesis plan [flags]    print the schedule of a seed
nemesis shrink [flags]  run a schedule that breaks a promise with fewer and fewer faults
nemesis check FILE      judge a history that was kept
`

// command returns the exit status: 0 when no promise was broken, 1 when one was or the run failed, 2 for a wrong call.
func command(ctx context.Context, args []string, out io.Writer) int {
	verb := ""
	if len(args) > 0 && slices.Contains([]string{"plan", "shrink", "check"}, args[0]) {
		verb, args = args[0], args[1:]
	}
	if verb == "check" {
		if len(args) != 1 {
			fmt.Fprint(out, usage)
			return 2
		}
		report, err := judge(args[0])
		return tell(out, report, err)
	}
	o, err := parse(args, out)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		fmt.Fprintln(out, err)
		return 2
	case verb == "plan":
		for _, s := range plan(o) {
			fmt.Fprintln(out, s)
		}
		return 0
	case verb == "shrink":
		return shrink(ctx, o, out)
	}
	done := run(ctx, o, func(ctx context.Context, k *striker) error { return k.run(ctx, plan(o)) }, out)
	fmt.Fprint(out, done)
	return tell(out, done.Report, done.Err)
}
