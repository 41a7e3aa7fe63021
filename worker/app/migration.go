package app

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"

	"github.com/caarlos0/env/v11"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/internal/provision"
)

const migrationHelp = `usage: %[1]s migrate [flags]

Brings the database to the current shape. It can be repeated, also while workers run.

environment:
  DATABASE_URL
      the database with its owner's login, or a list of databases with spaces between them;
      when unset, %[2]s_OPERATOR_DATABASE_URL or %[2]s_DATABASE_URL
  ADMIN_DATABASE_URL
      optional: as this role, first create the database and the logins, and set their passwords
  ADMIN_DATABASE_PASSWORD
      the administrator's password, if it is not in the URL
  %[2]s_WORKER_PASSWORD, %[2]s_API_PASSWORD, %[2]s_READER_PASSWORD
      required with ADMIN_DATABASE_URL; the owner's password is that of DATABASE_URL, or PGPASSWORD
  ENTRA_WORKER_PRINCIPAL_ID, ENTRA_ADMIN_LOGIN, ENTRA_ADMIN_CLIENT_ID
      optional, with ADMIN_DATABASE_URL on Azure: bind the workers' login to their managed identity
`

// migration is one invocation of the migrate command.
type migration struct {
	Invocation
	shared   provision.Migration
	ownerURL string
	// number selects one database of a list, counted from 1. 0 selects all.
	number uint
}

func runMigration(ctx context.Context, call Invocation) int {
	m := migration{Invocation: call, shared: provision.Migration{
		Environ: provision.WithPasswords(env.ToMap(call.Environ)),
		Warn:    func(text string) { fmt.Fprintf(call.Stderr, "%s: %s\n", call.Service.Application, text) },
	}}
	if provision.GivenUp(m.shared.Environ) {
		m.shared.Warn(provision.GivenUpNotice)
		return coordination.ExitClean
	}
	switch err := m.parseFlags(); {
	case errors.Is(err, flag.ErrHelp):
		return coordination.ExitClean
	case err != nil:
		return coordination.ExitUsage
	}
	if err := m.run(ctx); err != nil {
		text, code := Explain(call.Service.Application, "migrate", err)
		_, _ = io.WriteString(call.Stderr, text)
		return code
	}
	return coordination.ExitClean
}

// parseFlags parses the command's flags. If it returns an error, it has already printed it.
func (m *migration) parseFlags() error {
	schema := m.Service.Schema
	flags := flag.NewFlagSet(m.Service.Application+" migrate", flag.ContinueOnError)
	flags.SetOutput(m.Stderr)
	flags.Usage = func() {
		fmt.Fprintf(m.Stderr, migrationHelp, m.Service.Application, strings.ToUpper(schema))
		writeVariables(m.Stderr, libraryVariables(variables.ByMigration))
		fmt.Fprintln(m.Stderr, "\nflags:")
		flags.PrintDefaults()
	}
	logins := m.shared.LoginsOf(schema)
	flags.StringVar(&m.shared.Logins.Worker, "worker-login", logins.Worker, "login of the workers")
	flags.StringVar(&m.shared.Logins.API, "api-login", logins.API, "login of the API")
	flags.StringVar(&m.shared.Logins.Reader, "reader-login", logins.Reader, "login of those who only look")
	flags.StringVar(&m.ownerURL, "database-url", "", "replaces DATABASE_URL; it must not contain a password")
	flags.StringVar(&m.shared.AdminFlag, "admin-url", "", "replaces ADMIN_DATABASE_URL; it must not contain a password")
	flags.UintVar(&m.number, "database", 0, "migrate only this database of a list, counted from 1")
	flags.IntVar(&m.shared.APIConnections, "api-connections", provision.APIConnections, "connection limit of the API's login, 0 for none; needs the administrator")
	flags.IntVar(&m.shared.ReaderConnections, "reader-connections", provision.ReaderConnections, "the same for the reader's login")
	flags.BoolVar(&m.shared.RevokeLegacyRights, "revoke-legacy-rights", false, "take from API and reader the access to all tables that the first release gave them; see docs/upgrade.md")
	err := flags.Parse(m.Args)
	switch {
	case err != nil:
		return err
	case flags.NArg() > 0:
		err = errors.New("it takes no arguments")
	case min(m.shared.APIConnections, m.shared.ReaderConnections) < 0:
		err = errors.New("a connection limit cannot be negative")
	case provision.HasPassword(m.ownerURL) || provision.HasPassword(m.shared.AdminFlag):
		err = errors.New("a flag holds a password, which every process of this machine can read: use its variable, PGPASSWORD or ~/.pgpass")
	default:
		return nil
	}
	fmt.Fprintf(m.Stderr, "%s: %v\n", flags.Name(), err)
	return err
}

func (m *migration) run(ctx context.Context) error {
	schema := m.Service.Schema
	choice := provision.OwnMigrateOrder(schema).Resolve(m.ownerURL, m.shared.Environ)
	m.shared.Announce(provision.ServiceChoice{Service: schema, Choice: choice})
	owners, faults := databasesOf(choice)
	admins, more := databasesOf(m.shared.Admins())
	switch faults = append(faults, more...); {
	case len(owners) == 0:
		faults = append(faults, SettingFault{Variable: "DATABASE_URL", Problem: "is not set", Instead: formats()["database"].accepts})
	case len(admins) > 0 && len(admins) < len(owners):
		faults = append(faults, SettingFault{Variable: "ADMIN_DATABASE_URL", Problem: "lists fewer URLs than there are databases"})
	case m.number > uint(len(owners)):
		faults = append(faults, SettingFault{Variable: "--database", Problem: fmt.Sprint("is greater than the number of databases, ", len(owners))})
	}
	if len(faults) > 0 {
		return faults
	}
	service, err := m.Service.Database()
	if err != nil {
		return err
	}
	for i, owner := range owners {
		if m.number != 0 && m.number != uint(i+1) {
			continue
		}
		admin, which := "", ""
		if len(admins) > 0 {
			admin = admins[i]
		}
		if len(owners) > 1 {
			which = fmt.Sprintf("database %d: ", i+1)
		}
		result, err := m.shared.Run(ctx, service, owner, admin)
		if err != nil {
			return fmt.Errorf("%s%w", which, err)
		}
		fmt.Fprintf(m.Stdout, "%s: %s%d new migrations, now at version %d\n", m.Service.Application, which, len(result.Applied), result.Version)
	}
	return nil
}

// databasesOf splits a list into URLs, and checks them.
func databasesOf(choice provision.Choice) (urls []string, faults SettingFaults) {
	if choice.List == "" {
		return nil, nil
	}
	urls = provision.SplitURLs(choice.List)
	for _, url := range urls {
		if problem := checkDatabase(url); problem != "" {
			source := cmp.Or(choice.Variable, "the URL of a flag")
			faults = append(faults, faultOf(source, problem, formats()["database"].accepts))
		}
	}
	return urls, faults
}
