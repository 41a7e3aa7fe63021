//go:build !kesita_demo

package main

import (
	"context"
	"io"
	"os"

	"github.com/kesita/platform/cmd/kesita/command"
)

type line struct {
	Demo  demoCommand  `cmd:"" help:"Run the scenario with processes of this machine, and leave nothing."`
	Up    upCommand    `cmd:"" help:"Run it in containers, which Terraform makes of environments/local. They stay up."`
	Image imageCommand `cmd:"" help:"Build the images, and give them to the engine with the tag dev."`
	Down  downCommand  `cmd:"" help:"Remove everything that up made, but the images."`
}

// kesita is the whole command line.
func kesita(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return command.Main(ctx, args, os.Environ(), os.Stdin, stdout, stderr)
}
