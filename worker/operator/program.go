package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"
	"github.com/caarlos0/env/v11"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/internal/provision"
)

// Program is a command line with the operator's commands.
type Program struct {
	// Name is what the user types to start the program. Messages and remedies repeat it.
	Name string
	// Services are those whose migrations and hooks the program has. Their names give the variables of their databases, such as
	// SHOP_DATABASE_URL.
	Services []app.Service
	// Commands are offered beside the operator's.
	Commands []Command
	// AnyService is for a program that serves other services too. When none of the variables that it would read is set, it takes the
	// databases of all variables that look like a service's, such as SHOP_DATABASE_URL.
	AnyService bool

	// migrateApplication is the argument of HandleCommands.
	migrateApplication func(ctx context.Context, databaseURL string) error
}

// globalFlags are the flags of every command.
type globalFlags struct {
	Help    helpFlag `short:"h" help:"Show a command's arguments and flags."`
	Output  string   `short:"o" enum:"text,json" default:"text" help:"Output format: text, or json for one JSON document on standard output."`
	Service string   `default:"all" placeholder:"NAME" help:"Work only on this service. A service has the name of its schema. Default: all services whose database URL is set."`
	// Most services have one database, so only docs/scale.md and the errors that need it name this flag.
	Database *int `hidden:"" help:"Only this database of a list, counted from 1."`
}

// Main runs one command and returns the exit status. SIGINT and SIGTERM cancel it; a second one ends the process.
func (p Program) Main(ctx context.Context, args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	s := &Session{program: p, environ: provision.WithPasswords(env.ToMap(environ)), Stdin: stdin, Stdout: stdout, Stderr: stderr}
	ctx = context.WithValue(ctx, sessionKey{}, s)
	options := []kong.Option{
		kong.Name(p.Name), kong.Writers(stdout, stderr), kong.NoDefaultHelp(),
		kong.Description("If something is wrong, start with ${program} doctor. To find out why a workflow is waiting, run ${program} explain. " +
			"Database URLs are read from the environment, or from flags if they contain no password. They are never printed."),
		kong.Vars{"program": p.Name},
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.Bind(s), kong.BindTo(ctx, (*context.Context)(nil)),
	}
	for _, command := range append(builtIn(), p.Commands...) {
		options = append(options, command.option())
		if command.Rewrite != nil {
			args = command.Rewrite(args)
		}
	}
	var flags globalFlags
	parser, err := kong.New(&flags, options...)
	if err != nil {
		_, _ = fmt.Fprintf(stderr, "%s: %v\n", p.Name, err)
		return coordination.ExitInternal
	}
	parsed, err := parser.Parse(args)
	if err == nil {
		err = refusePasswords(parsed)
	}
	switch {
	case errors.Is(err, errHelp):
		return coordination.ExitClean
	case err != nil:
		about := p.Name
		if wrong, is := errors.AsType[*kong.ParseError](err); is {
			about = strings.TrimSpace(p.Name + " " + words(wrong.Context.Path))
		}
		_, _ = fmt.Fprintf(stderr, "%s: %s\n  hint: %s --help\n", p.Name, s.rename(err.Error()), about)
		return coordination.ExitUsage
	}
	s.json, s.change, s.number = flags.Output == "json", changeSettings(parsed), flags.Database
	if err = s.chooseService(flags.Service); err == nil {
		err = parsed.Run()
	}
	return s.conclude(ctx, words(parsed.Path), err)
}

// conclude reports the error of a command, and returns its exit status.
func (s *Session) conclude(ctx context.Context, what string, err error) int {
	var status ExitStatus
	var f fault
	switch {
	case err == nil:
		return coordination.ExitClean
	case errors.As(err, &status):
		return int(status)
	case ctx.Err() != nil:
		_, _ = fmt.Fprintf(s.Stderr, "%s: interrupted\n", s.Name())
		return exitInterrupted
	case errors.As(err, &f):
		_, _ = fmt.Fprintf(s.Stderr, "%s: %s: %s\n", s.Name(), what, s.rename(Paragraphs(err.Error())))
		return f.status
	case errors.Is(err, journal.ErrRequest):
		return s.conclude(ctx, what, Refused(err))
	case s.unsetAPI != "" && pgerr.Of(err) == pgerr.Permission:
		_, _ = fmt.Fprintf(s.Stderr, "%[1]s: %s: %s\n  hint: this needs the api login: set %s. To end work as an operator: %[1]s workflows cancel\n",
			s.Name(), what, Paragraphs(err.Error()), s.unsetAPI)
		return coordination.ExitPermission
	default:
		text, code := app.Explain(s.Name(), what, err)
		_, _ = io.WriteString(s.Stderr, s.rename(Paragraphs(text)))
		for _, name := range provision.PasswordsWithLineBreak(s.environ) {
			_, _ = fmt.Fprintf(s.Stderr, "  note: %s %s\n", name, provision.LineBreakProblem)
		}
		return code
	}
}

// words are the names of the commands on a line, as far as it was understood.
func words(path []*kong.Path) string {
	var names []string
	for _, part := range path {
		if part.Command != nil {
			names = append(names, part.Command.Name)
		}
	}
	return strings.Join(names, " ")
}

// errHelp ends parsing after the help was shown.
var errHelp = errors.New("help was asked for")

type helpFlag bool

// BeforeReset implements kong's hook: help is shown whatever else is missing.
func (helpFlag) BeforeReset(ctx *kong.Context) error {
	if err := ctx.PrintUsage(false); err != nil {
		return err
	}
	return errHelp
}
