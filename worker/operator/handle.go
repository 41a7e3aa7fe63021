package operator

import (
	"context"
	"os"
	"slices"

	"github.com/kesita/platform/worker/operator/internal/naming"
)

// HandleCommands makes the binary of an adopted application its own migration, console and command line, so that one image serves for
// all three. Call it first in main, before the application reads its flags or settings:
//
//	func main() {
//		operator.HandleCommands(migrate)
//		...
//	}
//
// If the first argument is one of the operator's commands, such as adopt, console or doctor, HandleCommands runs it and ends the
// process. Otherwise it returns at once. It leaves the argument migrate to the application.
//
// migrate applies the application's own migrations, and may be nil. The command `adopt --yes` calls it after it has brought Kesita's
// schema up to date, which the Terraform modules do before each deploy, while the old workers still run. It must be safe to repeat.
// In a deployment the URL has no password, and the driver finds it in PGPASSWORD.
//
// This package links Mozilla's root certificates as fallback roots, so the application must not call x509.SetFallbackRoots.
//
// A service that uses app.Main takes [Commands] instead.
func HandleCommands(migrate func(ctx context.Context, databaseURL string) error) {
	args := os.Args[1:]
	if len(args) == 0 || args[0] == "migrate" || !slices.ContainsFunc(builtIn(), func(c Command) bool { return c.Name == args[0] }) {
		return
	}
	program := Program{Name: binaryName(), AnyService: true, migrateApplication: migrate}
	if os.Args[0] == "/service" { // an image's entry point, which nobody can type at the operator's prompt
		program.Name = naming.Kesita
	}
	os.Exit(program.Main(context.Background(), args, os.Environ(), os.Stdin, os.Stdout, os.Stderr)) //nolint:forbidigo // it stands in for main
}
