package command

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
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/services"
)

const (
	exitFailedWork  = 1
	exitInterrupted = 130
)

// line is the whole command line.
type line struct {
	Help   helpFlag `short:"h" help:"Show what a command takes."`
	Output string   `short:"o" enum:"text,json" default:"text" help:"text for people, json for scripts: one document on standard output."`
	// Most services have one database, so only docs/scale.md and the errors that need it name this flag.
	Database *int `hidden:"" help:"Only this database of a list, counted from 1."`

	Migrate migrateCommand `cmd:"" help:"Bring a service's database to the current shape. The login is the owner's."`
	Corpus  struct {
		Add    corpusAddCommand    `cmd:"" help:"Index files, folders or web pages, one job a source."`
		Status corpusStatusCommand `cmd:"" help:"Show a job and the documents that it refused."`
		Cancel corpusCancelCommand `cmd:"" help:"End a job. What it has indexed stays."`
		Search corpusSearchCommand `cmd:"" help:"Search the indexed text."`
		Remove corpusRemoveCommand `cmd:"" help:"Take a document, and all below it, out of the index. The login is the owner's."`
	} `cmd:"" help:"Work of the corpus service."`
	Task      taskCommands     `cmd:"" help:"Work of the product service."`
	Document  documentCommands `cmd:"" help:"Documents of the product service, with their revisions."`
	Tenant    tenantCommands   `cmd:"" help:"Tenants of the product service, and who may act for them."`
	Purge     purgeCommand     `cmd:"" help:"Delete all that a tenant has. The login is the owner's."`
	Epoch     epochCommands    `cmd:"" help:"Recovery epochs: after a restore of the product's database or of the control ledger."`
	Executors struct {
		List   executorsCommand `cmd:"" default:"withargs" help:"List the leases of the workers, the most recently renewed first."`
		Revoke revokeCommand    `cmd:"" help:"Take an executor out and have its work moved. The login is the owner's."`
		Adopt  adoptCommand     `cmd:"" help:"Have the next scan move the work of an owner that is no executor. The login is the owner's."`
	} `cmd:"" help:"Leases of the workers."`
	Console    consoleCommand     `cmd:"" help:"Serve pages that show what needs a person now. The login is the reader's."`
	Doctor     doctorCommand      `cmd:"" help:"Prove the fence of a live database and list work that nobody will move."`
	Explain    explainCommand     `cmd:"" help:"Say why a workflow does not move, and what would move it."`
	Workflows  workflowsCommands  `cmd:"" help:"List, cancel and retry workflows."`
	Queues     queuesCommands     `cmd:"" help:"Pause and resume queues. The login is the owner's."`
	Sessions   sessionsCommands   `cmd:"" help:"Sessions of the databases."`
	Log        logCommand         `cmd:"" help:"Show what people changed, the newest first."`
	Shell      shellCommand       `cmd:"" help:"Read commands of kesita, with quotes, variables and pipes: for a container without a shell."`
	Quarantine quarantineCommands `cmd:"" help:"Work that lost its last allowed worker, or that no worker knows."`
	Release    releaseCommands    `cmd:"" help:"Images that are shipped."`
	Version    versionCommand     `cmd:"" help:"Show version, revision, Go, SDK and catalog."`
}

// Main runs one command and returns the exit status. SIGINT and SIGTERM cancel it; a second one ends the process.
func Main(ctx context.Context, args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	s := &session{environ: withPasswords(env.ToMap(environ)), in: stdin, out: stdout, err: stderr}
	ctx = context.WithValue(ctx, sessionKey{}, s)
	var l line
	parser, err := kong.New(&l, kong.Name("kesita"), kong.Writers(stdout, stderr), kong.NoDefaultHelp(),
		kong.Description("The Kesita worker platform. Is something wrong? kesita doctor says what, kesita explain what waits and why. Database URLs come from the environment or, without a password, from flags, and are never shown."),
		kong.Vars{"services": strings.Join(services.Names(), ", ")},
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.Bind(s), kong.BindTo(ctx, (*context.Context)(nil)))
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "kesita:", err)
		return coordination.ExitInternal
	}
	parsed, err := parser.Parse(withExclusions(args))
	if err == nil {
		err = refusePasswords(parsed)
	}
	switch {
	case errors.Is(err, errHelp):
		return coordination.ExitClean
	case err != nil:
		about := "kesita"
		if wrong, is := errors.AsType[*kong.ParseError](err); is {
			about = strings.TrimSpace("kesita " + words(wrong.Context.Path))
		}
		_, _ = fmt.Fprintf(stderr, "kesita: %v\n  hint: %s --help\n", err, about)
		return coordination.ExitUsage
	}
	s.json, s.change, s.number = l.Output == "json", changeSettings(parsed), l.Database
	err = parsed.Run()
	var status exitStatus
	var f fault
	switch what := words(parsed.Path); {
	case err == nil:
		return coordination.ExitClean
	case errors.As(err, &status):
		return int(status)
	case ctx.Err() != nil:
		_, _ = fmt.Fprintln(stderr, "kesita: interrupted")
		return exitInterrupted
	case errors.As(err, &f):
		_, _ = fmt.Fprintf(stderr, "kesita: %s: %s\n", what, paragraphs(err.Error()))
		return f.status
	case s.unsetAPI != "" && pgerr.Of(err) == pgerr.Permission:
		_, _ = fmt.Fprintf(stderr, "kesita: %s: %s\n  hint: this needs the api login: set %s. To end work as an operator: kesita workflows cancel\n",
			what, paragraphs(err.Error()), s.unsetAPI)
		return coordination.ExitPermission
	default:
		text, code := app.Explain("kesita", what, err)
		_, _ = io.WriteString(stderr, text)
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

// fault is an error that has an exit status of its own. That of all others follows from what they are; see app.Explain.
type fault struct {
	error
	status int
}

func (f fault) Unwrap() error { return f.error }

// refused is input that can never be accepted.
func refused(err error) error { return fault{err, coordination.ExitUsage} }

// exitStatus is the outcome of a command that told everything itself.
type exitStatus int

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// session is one run of the command line.
type session struct {
	environ  map[string]string
	in       io.Reader
	out, err io.Writer
	json     bool
	// change is what connections tell the database about this command.
	change map[string]string
	// number is that of --database.
	number *int
	// unsetAPI is the variable of the api login, when the command looked for it and took the reader's.
	unsetAPI string
}

type sessionKey struct{}

// sessionOf returns the session of a command's context, and a silent one for any other.
func sessionOf(ctx context.Context) *session {
	if s, found := ctx.Value(sessionKey{}).(*session); found {
		return s
	}
	return &session{err: io.Discard}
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
