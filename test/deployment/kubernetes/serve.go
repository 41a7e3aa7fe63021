package main

import (
	"context"
	"errors"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/providers/mirror"
)

// serve keeps a cluster with a registry and a database until it is interrupted, or until the guide's test has run in it.
func serve(ctx context.Context, o options) (err error) {
	r, err := newRun(o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.cleanUp(context.WithoutCancel(ctx))) }()
	shell, err := r.furnish(ctx)
	if err != nil {
		return err
	}
	if o.guide {
		return r.followGuide(ctx, shell)
	}
	say(`the cluster runs until you press Ctrl-C. In another terminal, you can:

  look into it:                  %s get pods -A
  run single scenarios:          make kubernetes KUBECONFIG=%s ONLY=Frozen
  follow docs/kubernetes.md in:  %s
`, r.own.Kubectl(), r.own.Kubeconfig(), shell)
	<-ctx.Done()
	return nil
}

// furnish starts a cluster with what docs/kubernetes.md asks for, and returns the path of the shell for that guide.
func (r *run) furnish(ctx context.Context) (shell string, err error) {
	defer r.progress.remind(reminder)()
	checkout, err := os.Getwd()
	if err != nil {
		return "", err
	}
	var set images.Set
	group, shared := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		r.own, err = r.startCluster(shared)
		return err
	})
	group.Go(func() (err error) {
		if r.providers, err = mirror.Prepare(shared, os.Stderr, "kubernetes"); err == nil {
			set, err = r.builder().Fixtures(shared)
		}
		return err
	})
	if err := group.Wait(); err != nil {
		return "", err
	}
	if err := r.deliver(ctx, set); err != nil {
		return "", err
	}
	digests, err := set.Digests()
	if err != nil {
		return "", err
	}
	defer r.progress.begin("starting a registry and a database")()
	return r.own.Furnish(ctx, images.LocalRegistry+"/"+images.Fixtures+"@"+digests[images.Fixtures], r.providers, checkout)
}
