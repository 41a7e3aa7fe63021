// Kubernetes is make kubernetes, make pipeline, make autoscaling and make cluster. It starts a cluster or takes the one that is named,
// brings the images there, runs tests of package suite, and removes what was created, also after a failure or an interrupt. Run it in
// the repository's root. See test/deployment/README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

const report = ".release/report.json"

func main() {
	o, err := parse(os.Args[1:], os.Stderr)
	if err != nil {
		say("%v", err)
		os.Exit(2)
	}
	// The signals stay caught to the end, so that a second Ctrl-C does not interrupt the clean-up.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	if o.serve {
		err = serve(ctx, o)
	} else {
		err = test(ctx, o)
	}
	stop()
	if err != nil {
		say("%v", err)
		os.Exit(1)
	}
}

func say(format string, arguments ...any) {
	fmt.Fprintf(os.Stderr, "kubernetes: "+format+"\n", arguments...)
}

func test(ctx context.Context, o options) (err error) {
	if o.kubeconfig == "" && os.Getenv("KUBECONFIG") != "" {
		say("ignoring KUBECONFIG in the environment; to use that cluster, write KUBECONFIG=FILE after make %s", o.part)
	}
	results := o.part.results()
	err = os.RemoveAll(results)
	if o.part == staging { // the report of an earlier run must not pass for this one's
		err = errors.Join(err, os.RemoveAll(report))
	}
	if err != nil {
		return err
	}
	r, err := newRun(o)
	if err != nil {
		return err
	}
	defer func() {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		err = errors.Join(err, r.cleanUp(context.WithoutCancel(ctx)))
	}()
	if err := r.prepare(ctx); err != nil {
		return err
	}
	var output strings.Builder
	if err := r.runSuite(ctx, io.MultiWriter(&output, os.Stdout)); err != nil {
		if r.own != nil {
			err = errors.Join(err, r.own.SaveLogs(filepath.Join(results, "cluster")))
		}
		fmt.Fprint(os.Stderr, strings.Join(reasons(output.String()), ""))
		return fmt.Errorf("the suite failed (%w); logs are in %s", err, results)
	}
	if o.part == staging {
		say("passed; the report is %s", report)
	} else {
		say("passed")
	}
	return nil
}
