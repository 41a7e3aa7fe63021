//go:build kesita_demo

package main

import (
	"context"
	"io"
	"os"
	"slices"

	corpus "github.com/kesita/platform/worker/corpus/command"
	"github.com/kesita/platform/worker/operator"
	product "github.com/kesita/platform/worker/product/command"
	"github.com/kesita/platform/worker/services"
)

type line struct {
	Demo demoCommand `cmd:"" help:"Run the scenario with processes of this machine, and leave nothing."`
}

// kesita is the command line without purge and release. Their package brings the libraries for container images along.
func kesita(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	program := operator.Program{Name: "kesita", Services: services.All(), AnyService: true, Commands: slices.Concat(product.All(), corpus.All())}
	return program.Main(ctx, args, os.Environ(), os.Stdin, stdout, stderr)
}
