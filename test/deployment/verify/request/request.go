// Package request holds the variables with which a team has make kubernetes and make verify test its own staging. Messages name them as
// make does. See test/deployment/README.md. It is not meant for services.
package request

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/release"
)

// The groups of scenarios that WITHOUT can leave out.
const (
	Alerts  = "alerts"
	Signals = "signals"
)

// FoundationFile says which deployment a Terraform root is applied to.
const FoundationFile = "foundation.auto.tfvars.json"

// placeholder stands for a value that differs in each submission.
const placeholder = "{id}"

// Request says which staging to test, and with what work. The staging of product and corpus takes only Alerts.
type Request struct {
	// Root is the folder from which staging was applied.
	Root string
	// Service may be empty if the root has only one.
	Service string
	// Workflow, Queue and Input say what to submit.
	Workflow, Queue, Input string
	// Alerts is a shell command that prints the alerts that are firing.
	Alerts string
	// Without is a list of groups of scenarios, separated by commas.
	Without string
}

// Declare adds the request's flags to a set.
func (r *Request) Declare(flags *flag.FlagSet) {
	flags.StringVar(&r.Root, "root", "", "test the staging that was applied from this Terraform root")
	flags.StringVar(&r.Service, "service", "", "the service to test, if the root has several")
	flags.StringVar(&r.Workflow, "workflow", "", "the workflow to submit")
	flags.StringVar(&r.Queue, "queue", "", "the workflow's queue")
	flags.StringVar(&r.Input, "input", "", "the workflow's input as JSON, in which "+placeholder+" stands for a unique text")
	flags.StringVar(&r.Alerts, "alerts", "", "shell command that prints the alerts that are firing")
	flags.StringVar(&r.Without, "without", "", "scenarios to leave out: "+Alerts+", "+Signals+", or both with a comma between them")
}

// Args returns the flags that pass the request on to another program.
func (r Request) Args() []string {
	return []string{
		"-root=" + r.Root, "-service=" + r.Service, "-workflow=" + r.Workflow, "-queue=" + r.Queue, "-input=" + r.Input,
		"-alerts=" + r.Alerts, "-without=" + r.Without,
	}
}

// Wants reports whether a group of scenarios is to run.
func (r Request) Wants(group string) bool {
	return !slices.Contains(strings.Split(r.Without, ","), group)
}

// Check refuses a request that cannot work, before anything is compiled or disturbed.
func (r Request) Check() error {
	switch {
	case r == Request{Alerts: r.Alerts}:
		return nil
	case r.Root == "":
		return errors.New("SERVICE, WORKFLOW, QUEUE, INPUT and WITHOUT need ROOT, the folder from which you applied staging")
	case r.Workflow == "":
		return errors.New("ROOT needs WORKFLOW, the name of a workflow that the tests may submit")
	case r.Input != "" && !json.Valid([]byte(strings.ReplaceAll(r.Input, placeholder, "id"))):
		return errors.New(`INPUT must be JSON; write a string as INPUT='"order-{id}"'`)
	case r.Wants(Alerts) == (r.Alerts == ""):
		return errors.New("set either ALERTS, a command that prints the alerts that are firing, or WITHOUT=alerts (test/deployment/README.md)")
	}
	for group := range strings.SplitSeq(r.Without, ",") {
		if !slices.Contains([]string{"", Alerts, Signals}, group) {
			return fmt.Errorf("WITHOUT takes %s and %s, and not %q", Alerts, Signals, group)
		}
	}
	if _, err := os.Stat(filepath.Join(r.Root, release.File)); err != nil {
		return fmt.Errorf("ROOT must be the folder from which you applied staging: %w", err)
	}
	return nil
}
