package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/kesita/platform/test/deployment/kubernetes/cluster"
	"github.com/kesita/platform/test/deployment/verify/request"
)

// options are the variables of make kubernetes. Messages name them as make does.
type options struct {
	kubeconfig, registry, load, only string
	deployed, serve, guide           bool
	part                             part
	// asked names a team's own staging.
	asked request.Request
}

func parse(args []string, usage io.Writer) (o options, err error) {
	flags := flag.NewFlagSet("kubernetes", flag.ContinueOnError)
	flags.SetOutput(usage)
	flags.StringVar(&o.kubeconfig, "kubeconfig", "", "use the current context of this file, and start no cluster")
	flags.StringVar(&o.registry, "registry", "", "push the images to this registry, from which the named cluster pulls")
	flags.StringVar(&o.load, "load", "", "shell command that loads an image archive into the named cluster; the archive's path is appended")
	flags.StringVar(&o.only, "only", "", "run only the scenarios whose names match this regular expression")
	flags.BoolVar(&o.deployed, "deployed", false, "test the staging that is already deployed in the named cluster")
	flags.BoolVar(&o.serve, "serve", false, "only start a cluster, and keep it until Ctrl-C")
	flags.BoolVar(&o.guide, "guide", false, "with -serve: follow docs/kubernetes.md in the cluster, and then end")
	flags.StringVar((*string)(&o.part), "part", string(staging), "the part of the suite: kubernetes, pipeline or autoscaling")
	o.asked.Declare(flags)
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if _, known := parts[o.part]; !known {
		return o, fmt.Errorf("the suite has no part %q", o.part)
	}
	if o.part != staging && (o.deployed || o.only != "") {
		return o, fmt.Errorf("make %s runs all its scenarios in namespaces of its own, and takes neither DEPLOYED nor ONLY", o.part)
	}
	if _, err := regexp.Compile(o.only); err != nil {
		return o, fmt.Errorf("ONLY: %w", err)
	}
	if o.asked != (request.Request{}) && !o.deployed {
		return o, errors.New("ALERTS, ROOT and their variables test a staging that is deployed: add KUBECONFIG=FILE DEPLOYED=1")
	}
	if err := o.asked.Check(); err != nil {
		return o, err
	}
	if o.asked.Root != "" {
		if o.asked.Root, err = filepath.Abs(o.asked.Root); err != nil {
			return o, err
		}
	}
	if o.kubeconfig == "" {
		if o.registry != "" || o.load != "" || o.deployed {
			return o, errors.New("REGISTRY, LOAD and DEPLOYED need a cluster: write KUBECONFIG=FILE after make kubernetes")
		}
		return o, nil
	}
	if o.kubeconfig, err = filepath.Abs(o.kubeconfig); err != nil {
		return o, err
	}
	return o, o.checkNamedCluster()
}

// needsImages reports whether the run starts pods of its own.
func (o options) needsImages() bool { return !o.deployed || o.usesAgents() }

// usesAgents reports whether privileged pods send the signals to a team's own staging. They work with any workers, but their image
// needs a way into the cluster.
func (o options) usesAgents() bool {
	return o.asked.Root != "" && o.asked.Wants(request.Signals) && (o.registry != "" || o.load != "" || cluster.Find(o.kubeconfig) != nil)
}

// tests returns the pattern for -test.run. The scenarios of infra/verify are chosen as subtests.
func (o options) tests() string {
	if o.asked.Root != "" && o.only != "" {
		return parts[o.part].tests + "/(" + o.only + ")"
	}
	return parts[o.part].tests
}

func (o options) checkNamedCluster() error {
	if info, err := os.Stat(o.kubeconfig); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return fmt.Errorf("KUBECONFIG must name one kubeconfig file, and %s is none", o.kubeconfig)
	}
	delivers := o.registry != "" || o.load != ""
	switch {
	case o.serve:
		return errors.New("make cluster starts a cluster, and takes no KUBECONFIG")
	case delivers && !o.needsImages():
		return errors.New("DEPLOYED tests the images that already run, and takes neither REGISTRY nor LOAD")
	case o.deployed && o.asked.Root == "" && os.Getenv("SOURCE") == "":
		return errors.New("DEPLOYED needs SOURCE, the URL of a document that the corpus service may read, or ROOT for your own service")
	case o.registry != "" && o.load != "":
		return errors.New("set either REGISTRY or LOAD, not both")
	case o.needsImages() && !delivers && cluster.Find(o.kubeconfig) == nil:
		return errors.New("say how images reach the cluster: REGISTRY=HOST/PATH, or LOAD='kind load image-archive' (test/deployment/README.md)")
	case o.registry != "":
		if _, err := name.NewRepository(o.registry+"/product", name.StrictValidation); err != nil || strings.HasSuffix(o.registry, "/") {
			return fmt.Errorf("REGISTRY must be a host with an optional path, such as localhost:5001/kesita, and is %q", o.registry)
		}
	}
	return nil
}
