package deploy

import (
	"fmt"
	"io"
	"strings"

	"github.com/kesita/platform/cmd/kesita/internal/scaffold"
	"github.com/kesita/platform/worker/operator"
)

type initCommand struct {
	Source          string `default:"." type:"path" placeholder:"DIR" help:"Root of the Go module. Default: here."`
	scaffold.Values `embed:""`
}

// Help implements kong's help.
func (initCommand) Help() string {
	return "The files are yours to edit and commit. The command overwrites nothing, connects to nothing, and names every value that it lacks. " +
		"A second application goes into deploy/NAME. See docs/kubernetes.md."
}

// Run implements kong's command.
func (c initCommand) Run(s *operator.Session) error {
	result, err := scaffold.Write(c.Source, c.Values)
	if err != nil {
		return operator.Refused(err)
	}
	for _, warning := range result.Warnings {
		_, _ = fmt.Fprintln(s.Stderr, "warning:", warning)
	}
	return s.Print(initialized(result))
}

type initialized scaffold.Result

func (r initialized) WriteText(out io.Writer) {
	_, _ = fmt.Fprintf(out, "Your deployment is in these files:\n  %s\n\nCommit them, with the go.sum that the first of these commands writes. The others deploy staging:\n  %s\n",
		strings.Join(r.Files, "\n  "), strings.Join(r.Next, "\n  "))
}

// warnOfOtherPins warns if a Terraform root takes the modules from another release of Kesita than a module's go.mod names.
func warnOfOtherPins(s *operator.Session, module, root string) {
	if wanted, differs := scaffold.PinDiffers(module, root); differs {
		step(s, "warning: go.mod has another Kesita than %s; write ?ref=%s into its main.tf, run terraform init, and update the go.mod beside it if there is one", root, wanted)
	}
}
