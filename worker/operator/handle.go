package operator

import (
	"context"
	"os"
	"slices"

	"github.com/kesita/platform/internal/variables"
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
// process. Otherwise it returns at once. It leaves the argument migrate to the application, and also help and --help.
// The argument kesita lists the commands, and may precede any of them.
//
// migrate applies the application's own migrations, and may be nil. The command `adopt --yes` calls it after it has brought Kesita's
// schema up to date, which the Terraform modules do before each deploy, while the old workers still run. It must be safe to repeat.
// In a deployment the URL has no password, and the driver finds it in PGPASSWORD.
//
// migrate need not accept a database that is ahead of it. The modules name the image in KESITA_IMAGE_DIGEST, and adopt does not call
// migrate when that image returns in a rollback.
//
// This package links Mozilla's root certificates as fallback roots, so the application must not call x509.SetFallbackRoots.
//
// A service that uses app.Main takes [Commands] instead.
func HandleCommands(migrate func(ctx context.Context, databaseURL string) error) {
	args := operatorArgs(os.Args[1:], os.Getenv(variables.Command))
	if args == nil {
		return
	}
	program := Program{Name: binaryName(), AnyService: true, migrateApplication: migrate}
	if os.Args[0] == "/service" { // an image's entry point, which nobody can type at the operator's prompt
		program.Name = naming.Kesita
	}
	os.Exit(program.Main(context.Background(), args, os.Environ(), os.Stdin, os.Stdout, os.Stderr)) //nolint:forbidigo // it stands in for main
}

// operatorArgs returns the operator's command line, or nil if the arguments are the application's. expected is the command that this
// container was started for, if any. The image's ENTRYPOINT may have put the worker's arguments before it.
func operatorArgs(args []string, expected string) []string {
	handled := func(word string) bool {
		return word != "migrate" && slices.ContainsFunc(builtIn(), func(c Command) bool { return c.Name == word })
	}
	switch {
	case len(args) == 0:
		return nil
	case args[0] == naming.Kesita && (len(args) == 1 || args[1] == "help"):
		return []string{"--help"}
	case args[0] == naming.Kesita:
		return args[1:]
	case handled(args[0]):
		return args
	case handled(expected) && slices.Contains(args, expected):
		return args[slices.Index(args, expected):]
	}
	return nil
}
