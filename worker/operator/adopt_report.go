package operator

import (
	"fmt"
	"io"
	"strings"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/reviewed"
	"github.com/kesita/platform/worker/migrate"
)

// adopted is what adopt prints.
type adopted struct {
	migrate.AdoptionReport
	GuardStatement string `json:"guard_statement"`
}

// outline writes paragraphs and lists. Its arguments may come from the database, so each line is made printable.
type outline struct{ out io.Writer }

func (o outline) line(format string, values ...any) {
	_, _ = fmt.Fprintln(o.out, Printable(fmt.Sprintf(format, values...)))
}

func (o outline) paragraph(format string, values ...any) {
	_, _ = fmt.Fprintln(o.out)
	o.line(format, values...)
}

// item writes one item of a list, if it applies.
func (o outline) item(applies bool, format string, values ...any) {
	if applies {
		o.line("  - "+format, values...)
	}
}

// some joins the first names of a list; the JSON output has all.
func some(names []string) string {
	const shown = 30
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

func (a adopted) WriteText(out io.Writer) {
	o := outline{out}
	if a.DryRun {
		o.line("Plan to adopt %s in the database %s, as %s:", a.Application, a.Database, a.Login)
	} else {
		o.line("Adopted %s in the database %s, as %s. These steps are done:", a.Application, a.Database, a.Login)
	}
	o.item(a.CatalogBefore == 0, "create the journal of DBOS (catalog %d)", a.CatalogAfter)
	o.item(a.CatalogBefore > 0 && a.CatalogBefore < a.CatalogAfter, "upgrade the journal from catalog %d to %d, with the SDK's own migrations", a.CatalogBefore, a.CatalogAfter)
	o.item(reviewed.FirstWith(a.CatalogAfter) == "", "keep the journal at catalog %d, which was not reviewed; each start will warn of it", a.CatalogAfter)
	o.item(!a.Repeated, "create the schema workflow_coordination, and put its triggers on the journal")
	o.item(a.Repeated, "bring the schema workflow_coordination up to date; the database was adopted before")
	o.item(a.GuardedBefore > len(a.StillGuarded), "remove the triggers that only earlier releases need, from %d tables", a.GuardedBefore-len(a.StillGuarded))
	o.item(len(a.Granted) > 0, "let these roles, which may write the journal, be workers: %s", some(a.Granted))
	o.item(a.Pending() > 0, "return the pending workflows of former executors to their queues: %d", a.Pending())
	var unnamed int64
	for _, w := range a.Work {
		unnamed += w.Unnamed
	}
	o.item(unnamed > 0, "record %s as the application of unfinished workflows that have none: %d", a.Application, unnamed)
	o.item(a.ClearedVersion != "", "give the unfinished workflows of the build %.12s to the next binary that starts (--keep-version prevents this)", a.ClearedVersion)
	o.line("No right is revoked and no history is deleted. Only the pools that were opened through Kesita are fenced, for all tables.")
	a.writeCaveats(o)
	a.writeProcesses(o)
	if a.DryRun {
		o.paragraph("Nothing was changed. Add --yes to do it.")
	}
}

func (a adopted) writeCaveats(o outline) {
	if len(a.StillGuarded) > 0 {
		o.paragraph("These tables keep the triggers of an earlier release, which slow their writes down: %s.", some(a.StillGuarded))
		o.line("The reason: %s.", a.GuardsKept)
	}
	if len(a.Unstoppable) > 0 {
		o.paragraph("A peer with another login could not end the sessions of a frozen worker of these logins: %s.", some(a.Unstoppable))
		o.line("Unless all workers use the same login, grant pg_signal_backend to the journal's owner.")
	}
	if len(a.OtherApplications) > 0 {
		o.paragraph("Other applications share this journal, and their workflows are left alone: %s.", some(a.OtherApplications))
	}
	for _, w := range a.Work {
		if w.Version != "" && w.Version != a.ClearedVersion && (!a.Repeated || w.Pending > 0) {
			o.paragraph("Unfinished workflows of version %s: %d. Only a process with this ApplicationVersion continues them.", w.Version, w.Workflows)
		}
	}
}

func (a adopted) writeProcesses(o outline) {
	running := a.Running()
	switch {
	case len(running) > 0:
		o.paragraph("A process on plain DBOS still seems to run: %s.", sessionsOf(running))
	case len(a.Sessions) > 0:
		o.paragraph("These sessions use plain DBOS and look like clients, which may keep running: %s.", sessionsOf(a.Sessions))
	default:
		o.paragraph("No process on plain DBOS was seen, but not every one can be recognised.")
	}
	if a.DryRun {
		o.line("Stop all old processes before you add --yes. They are not fenced, so a workflow that one of them still runs would run twice.")
		return
	}
	o.line("All old processes must be stopped before you start one with Kesita. If one ran until now or later, stop it and repeat this command,")
	o.line("so that the workflows which it left pending continue too.")
}

func sessionsOf(list []journal.PlainSession) string {
	var names []string
	for _, s := range list {
		names = append(names, strings.TrimSuffix(fmt.Sprintf("session %d of %s from %s", s.PID, s.Login, s.Host), " from "))
	}
	return some(names)
}

// undone is what adopt --undo prints.
type undone struct{ migrate.UndoReport }

func (u undone) WriteText(out io.Writer) {
	o := outline{out}
	switch {
	case !u.Adopted:
		o.line("The database %s is not adopted, so there is nothing to undo.", u.Database)
		return
	case u.DryRun:
		o.line("Plan to return %s in the database %s to plain DBOS:", u.Application, u.Database)
	default:
		o.line("Returned %s in the database %s to plain DBOS. These steps are done:", u.Application, u.Database)
	}
	o.item(len(u.Claimed) > 0, "return the pending workflows of Kesita's executors to their queues: %d", len(u.Claimed))
	o.item(len(u.SetAside) > 0, "return held and parked workflows to their queues: %d", len(u.SetAside))
	o.item(u.ClearedVersion != "", "give the unfinished workflows of the build %.12s to the next binary that starts (--keep-version prevents this)", u.ClearedVersion)
	o.item(len(u.PausedQueues) > 0, "end the pause of these queues: %s", some(u.PausedQueues))
	o.item(len(u.Unguarded) > 0, "remove the guard from these tables: %s", some(u.Unguarded))
	o.item(true, "remove the canaries, the triggers on the journal, and the schema workflow_coordination with its history of takeovers")
	if len(u.Quarantined) > 0 {
		o.paragraph("These workflows were quarantined, and stay stopped because they may crash the application: %s.", some(u.Quarantined))
		o.line("dbos.ResumeWorkflow continues one from its last checkpoint.")
	}
	if !u.DryRun {
		o.paragraph("Start the application with dbos.NewContext. If its migrations call guard_table, remove those calls.")
		return
	}
	o.paragraph("Stop all processes that use Kesita before you add --yes.")
	if len(u.Connected) > 0 {
		o.line("These executors are connected: %s.", some(u.Connected))
	}
	o.paragraph("Nothing was changed. Add --yes to do it.")
}
