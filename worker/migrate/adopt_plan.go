package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
)

// adoptionPlan is what an adoption will do.
type adoptionPlan struct {
	report AdoptionReport
	record lease.Adoption
}

// plan reads and checks everything that the adoption depends on. It changes nothing.
func (a *adopter) plan(ctx context.Context) (adoptionPlan, error) {
	earlier, err := a.earlier(ctx)
	if err != nil {
		return adoptionPlan{}, err
	}
	if !a.mayCreate {
		return adoptionPlan{}, refuse(fmt.Sprintf("the login %s may not create a schema in the database %s", a.login, a.database),
			"use the database's owner or a superuser, or grant CREATE on the database")
	}
	p := adoptionPlan{report: AdoptionReport{Application: a.Application, Database: a.database, Login: a.login, DryRun: a.DryRun, Repeated: earlier != nil}}
	p.record = *cmp.Or(earlier, &lease.Adoption{Schemas: []string{"public"}})
	p.record.Schemas = slices.Compact(slices.Sorted(slices.Values(append(p.record.Schemas, a.Schemas...))))
	p.record.Tables = slices.Compact(slices.Sorted(slices.Values(append(p.record.Tables, a.Tables...))))
	for _, part := range []func(context.Context, *adoptionPlan) error{a.planGuards, a.planWork, a.planLogins, a.watchSessions} {
		if err := part(ctx, &p); err != nil {
			return adoptionPlan{}, err
		}
	}
	if a.DryRun {
		return p, nil
	}
	if err := a.refuseRunning(p.report, p.report.Pending()); err != nil {
		return adoptionPlan{}, err
	}
	return p, nil
}

// planWork reads the journal, and refuses one that does not belong to this application.
func (a *adopter) planWork(ctx context.Context, p *adoptionPlan) error {
	var executors []string
	if p.report.Repeated {
		if err := a.conn.QueryRow(ctx, adoptQueries.Get("executors")).Scan(&executors); err != nil {
			return fmt.Errorf("read the executors: %w", err)
		}
	}
	found, err := journal.ReadExisting(ctx, a.conn, a.Application, executors)
	if err != nil {
		return err
	}
	if found.Catalog == 0 && len(found.OtherSchemas) > 0 {
		return refuse(fmt.Sprintf("the journal is in the schema %s, but Kesita's SQL works only with the schema %s", found.OtherSchemas[0], journal.Schema),
			"an application that sets dbos.Config.DatabaseSchema cannot be adopted")
	}
	others := slices.DeleteFunc(append([]string{}, found.Applications...), func(name string) bool { return name == a.Application })
	if !p.report.Repeated && len(others) > 0 && len(others) == len(found.Applications) {
		return refuse(fmt.Sprintf("the journal knows no application %q, only %s", a.Application, strings.Join(others, ", ")),
			"give the AppName of the application's dbos.Config")
	}
	if !p.report.Repeated {
		p.record.Version = found.Latest
	}
	r := &p.report
	r.CatalogBefore, r.CatalogAfter = found.Catalog, max(found.Catalog, journal.Catalog())
	r.Work, r.Granted, r.OtherApplications = append([]journal.VersionWork{}, found.Work...), append([]string{}, found.Writers...), others
	// Once a worker has registered, the former version is cleared only if some of its workflows are
	// being taken over.
	due := func(w journal.VersionWork) bool {
		return w.Version == p.record.Version && (len(executors) == 0 || w.Pending > 0)
	}
	if !a.KeepVersion && journal.IsBuildHash(p.record.Version) && slices.ContainsFunc(found.Work, due) {
		r.ClearedVersion = p.record.Version
	}
	return nil
}

// planLogins finds the logins whose frozen workers only a peer with the same login could take over.
func (a *adopter) planLogins(ctx context.Context, p *adoptionPlan) error {
	if err := a.conn.QueryRow(ctx, adoptQueries.Get("unstoppable"), p.report.Granted).Scan(&p.report.Unstoppable); err != nil {
		return fmt.Errorf("read the rights of the workers' logins: %w", err)
	}
	return nil
}

// watchSessions looks for processes that run on plain DBOS. It samples the sessions for a while, so
// that those of a process that has just ended can disappear, and those of a client can become idle.
func (a *adopter) watchSessions(ctx context.Context, p *adoptionPlan) error {
	for looks := timing.AdoptionWatch / timing.MigrationPoll; ; looks-- {
		sessions, err := journal.PlainSessions(ctx, a.conn, a.Application, timing.AdoptionRecent)
		p.report.Sessions = append([]journal.PlainSession{}, sessions...)
		if err != nil || len(sessions) == 0 || looks == 0 {
			return err
		}
		if !pause(ctx, timing.MigrationPoll) {
			return context.Cause(ctx)
		}
	}
}
