package inspect

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
)

// compareSchema: the SQL in the database is that of this release, or a newer one that serves it.
func (e *examination) compareSchema(ctx context.Context, tx pgx.Tx) error {
	this := journal.ThisBuild()
	err := this.Verify(ctx, tx, e.place.application)
	switch {
	case errors.Is(err, journal.ErrSchemaOld), errors.Is(err, journal.ErrSchemaNew):
		e.add(Finding{Check: CoordinationSchema, Severity: Error, Object: e.place.application, Detail: err.Error()})
		return nil
	case errors.Is(err, journal.ErrFenceChanged) && e.place.schemaVersion > this.Version:
		e.add(Finding{Check: GuardFunction, Severity: Error, Object: "workflow_coordination", Detail: err.Error()})
		return nil
	case e.place.schemaVersion > this.Version, err != nil && !errors.Is(err, journal.ErrFenceChanged):
		return err
	}
	rows, err := tx.Query(ctx, queries.Get("functions"))
	if err != nil {
		return err
	}
	found := map[string]string{}
	var name, body string
	if _, err = pgx.ForEachRow(rows, []any{&name, &body}, func() error { found[name] = body; return nil }); err != nil {
		return err
	}
	e.compareFunctions(found, Error, lease.Source())
	e.compareFunctions(found, Warning, journal.Source())
	return nil
}

// compareFunctions compares the bodies of the functions with their source. It is what can be known without a worker's login: a guard
// that was replaced by one that lets everything pass.
func (e *examination) compareFunctions(found map[string]string, severity Severity, sources []string) {
	for _, source := range sources {
		// No regular expression: over all our SQL it took a third of the console's reading.
		for _, definition := range strings.Split(source, "create or replace function workflow_coordination.")[1:] {
			name, rest, _ := strings.Cut(definition, "(")
			_, rest, _ = strings.Cut(rest, "$$") // all bodies are quoted so
			wanted, _, _ := strings.Cut(rest, "$$")
			f := Finding{Check: GuardFunction, Severity: severity, Object: "workflow_coordination." + name}
			body, exists := found[name]
			switch {
			case !exists:
				f.Detail = "the function is missing"
			case body != wanted:
				f.Detail = "its body is not the one of this release: it was changed by hand"
			default:
				continue
			}
			e.add(f)
		}
	}
}
