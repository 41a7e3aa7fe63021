package operator

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/operator/internal/naming"
)

// Commands returns the operator's commands and the console as subcommands of a service's own binary, followed by the team's own:
//
//	service.Commands = operator.Commands()
//
// They have the service's migrations and hooks, and their messages name the running binary.
func Commands(own ...Command) []app.Command {
	var list []app.Command
	for _, command := range slices.Concat(builtIn(), own) {
		list = append(list, app.Command{Name: command.Name, Help: command.Help, Run: func(ctx context.Context, call app.Invocation) int {
			program := Program{Name: binaryName(), Services: []app.Service{call.Service}, Commands: own}
			return program.Main(ctx, append([]string{command.Name}, call.Args...), call.Environ, call.Stdin, call.Stdout, call.Stderr)
		}})
	}
	return list
}

func binaryName() string {
	if strings.HasPrefix(os.Args[0], "/proc/") { // /proc/1/exe opens the prompt in an image whose program has an unknown path
		return naming.Kesita
	}
	return strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
}
