// Package command is the kesita command line, and applications do not need it. It has the operator's commands, which a service takes
// from worker/operator, those of the services of this repository, and the commands that make a release.
package command

import (
	"context"
	"io"
	"slices"

	"github.com/kesita/platform/cmd/kesita/deploy"
	corpus "github.com/kesita/platform/worker/corpus/command"
	"github.com/kesita/platform/worker/operator"
	product "github.com/kesita/platform/worker/product/command"
	"github.com/kesita/platform/worker/services"
)

// Main runs one command and returns the exit status. SIGINT and SIGTERM cancel it; a second one ends the process.
func Main(ctx context.Context, args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	purge := operator.Command{Group: product.Group, Name: "purge", Grammar: purgeCommand{}, Help: "Delete all that a tenant has. Needs the owner's login."}
	program := operator.Program{
		Name: "kesita", Services: services.All(), AnyService: true,
		Commands: slices.Concat(product.All(), []operator.Command{purge}, corpus.All(), deploy.Commands()),
	}
	return program.Main(ctx, args, environ, stdin, stdout, stderr)
}
