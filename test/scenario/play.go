package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"
)

// showCommands prints commands that work as they stand, after the one that reads the environment file.
func (s *screen) showCommands(ctx context.Context, run *scenario, environment string) error {
	workers, err := run.platform.workers(ctx)
	if err != nil {
		return err
	}
	document := run.documents[slices.IndexFunc(run.documents, func(d document) bool { return d.fault == "" })]
	source := document.path
	if !run.place.files {
		source = run.address(document)
	}
	first, last := workers[0], workers[len(workers)-1]
	s.heading("To play with it")
	for _, c := range [][2]string{
		{"the console, in a browser", run.place.console},
		{"in another shell, first", ". " + quoted(environment)},
		{"submit a text", "export TENANT_KEY=$(kesita tenant grant " + tenant + " me); kesita task submit --tenant " + tenant + " --wait " + quoted(document.path)},
		{"index one of the documents", "kesita corpus add --wait " + quoted(source)},
		{"search", "kesita corpus search light"},
		{"look at the leases", "kesita executors"},
		{"is all well?", "kesita doctor"},
		{"kill " + last.name, last.killCommand},
		{"freeze " + first.name + " past its lease", first.freezeCommand},
		{"is it ready?", first.askCommand},
		{"watch its log", first.followCommand},
	} {
		s.command(c[0], c[1])
	}
	return nil
}

func (s *screen) command(label, line string) {
	fmt.Fprintf(s.out, "  %s\n    %s\n", text.Faint.Sprint(label), line)
}

// browse shows a page in the browser that BROWSER names, or in that of a person at a terminal. Without one, the printed address must do.
func browse(url string) {
	program := os.Getenv("BROWSER")
	if program == "" && term.IsTerminal(int(os.Stdout.Fd())) {
		program = map[string]string{"darwin": "open", "linux": "xdg-open"}[runtime.GOOS]
	}
	command := exec.Command(program, url)
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C ends the demo, not the browser
	go func() { _ = command.Run() }()
}

// writeEnvironment writes what a shell needs for the commands: the command line, and the databases with the login that each
// kind of command takes. It holds passwords: only its owner can read it.
func writeEnvironment(path string, databases map[string]map[string]string) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	var lines strings.Builder
	for _, service := range slices.Sorted(maps.Keys(databases)) {
		for kind, login := range map[string]string{"": "reader", "API_": "api", "WORKER_": "worker", "OPERATOR_": "owner"} {
			fmt.Fprintf(&lines, "export %s_%sDATABASE_URL=%s\n", strings.ToUpper(service), kind, quoted(databases[service][login]))
		}
	}
	fmt.Fprintf(&lines, "kesita() { %s kesita \"$@\"; }\n", quoted(program))
	if err := os.WriteFile(path, []byte(lines.String()), 0o600); err != nil {
		return fmt.Errorf("write environment: %w", err)
	}
	return nil
}

// quoted is a word as a shell takes it.
func quoted(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
