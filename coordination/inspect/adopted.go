package inspect

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
)

// oneLoginAdvice is the beginning of Report.Advice.
const oneLoginAdvice = "this database has one login, and the fence applies to the sessions that carry an executor's ID. That is enough for takeovers. " +
	"With separate logins, the database would also refuse writes through a pool that was opened without Kesita, " +
	"and people could look at workflows without being able to read or change their data. " +
	"See \"One login\" in SECURITY.md."

// guardsAdvice is for a database that still has the triggers of an earlier release.
const guardsAdvice = "%d tables have triggers that only workers of earlier releases need, and that slow each write down. " +
	"When those workers are gone, kesita adopt removes the triggers."

// dumpAdvice and publicationAdvice name the steps that an adoption adds to PostgreSQL's own tools.
const (
	dumpAdvice        = "A pg_dump that includes the schema dbos must also include the schema workflow_coordination."
	publicationAdvice = "The publication %s includes the tables of workflow_coordination, and its subscribers stop until they have them: " +
		"restore pg_dump --schema-only --schema workflow_coordination there, and the table transaction_completion of the schema dbos if it is missing, " +
		"then run ALTER SUBSCRIPTION ... REFRESH PUBLICATION."
)

// readAdvice composes Report.Advice for an adopted database.
func (e *examination) readAdvice(ctx context.Context, tx pgx.Tx) error {
	if e.adoption == nil {
		return nil
	}
	var publications []string
	if err := tx.QueryRow(ctx, queries.Get("publications")).Scan(&publications); err != nil {
		return fmt.Errorf("list publications: %w", err)
	}
	var guarded int
	if err := tx.QueryRow(ctx, queries.Get("guarded")).Scan(&guarded); err != nil {
		return fmt.Errorf("count guarded tables: %w", err)
	}
	e.advice = oneLoginAdvice + " " + dumpAdvice
	if guarded > 0 {
		e.advice += " " + fmt.Sprintf(guardsAdvice, guarded)
	}
	for _, name := range publications {
		e.advice += " " + fmt.Sprintf(publicationAdvice, name)
	}
	return nil
}

// readUnfencedPools reports the workers that write the application's tables, if at all, only through
// pools that Kesita does not know.
func (e *examination) readUnfencedPools(ctx context.Context, tx pgx.Tx) error {
	if e.adoption == nil {
		return nil
	}
	var executors []string
	if err := tx.QueryRow(ctx, queries.Get("without_fenced_pool"), journal.Schema).Scan(&executors); err != nil {
		return fmt.Errorf("list workers without a fenced pool: %w", err)
	}
	for _, executor := range executors {
		e.add(Finding{
			Check: Fence, Severity: Warning, Object: executor,
			Detail: "this worker has no fenced pool, so its writes to the application's tables are not refused when it has lost its lease",
			Remedy: "open the application's pools with coordination.NewEarlyPool or coordination.NewPool; see docs/existing-dbos-application.md",
		})
	}
	return nil
}

// readUnendableLogins reports the logins of live workers whose sessions only a peer with the same login could end.
func (e *examination) readUnendableLogins(ctx context.Context, tx pgx.Tx) error {
	if e.adoption == nil {
		return nil
	}
	var logins []string
	if err := tx.QueryRow(ctx, queries.Get("unendable_logins")).Scan(&logins); err != nil {
		return fmt.Errorf("list logins whose sessions cannot be ended: %w", err)
	}
	for _, login := range logins {
		e.add(Finding{
			Check: UnendableSession, Severity: Warning, Object: login,
			Detail: "a peer with another login could not end the sessions of this one, so it could not take over a frozen worker",
			Remedy: "unless all workers have this login, grant pg_signal_backend to the owner of workflow_coordination",
		})
	}
	return nil
}

// adapted returns a check with the texts that fit this database. An adopted database needs
// different ones, because it has no Kesita migration and no separate logins.
func (e *examination) adapted(c check) check {
	if e.adoption == nil {
		return c
	}
	again := fill("kesita adopt --application {argument} --yes", e.target.application)
	texts := map[Check]check{
		Fence:              {ok: "a revocation ended an open transaction, and no session was admitted without a valid lease", remedy: "repair the fence: " + again},
		GuardFunction:      {ok: "the functions of the fence are those that the adoption installed", remedy: "find out who changed {}, then: " + again},
		UnguardedTable:     {ok: "does not apply: this database fences sessions, whatever they write", remedy: again},
		CoordinationSchema: {ok: c.ok, remedy: "with the newest release of this program: " + again},
		WorkerRights:       {ok: "does not apply: this database has one login", remedy: c.remedy},
		LegacyRights:       {ok: "does not apply: this database has one login", remedy: c.remedy},
		ForeignOwner:       {ok: c.ok, remedy: "stop the processes that still run on plain DBOS, then: " + again},
	}
	if own, differs := texts[c.id]; differs {
		c.ok, c.remedy = own.ok, own.remedy
	}
	return c
}
