package inspect

import (
	"context"
	"errors"
	"regexp"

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
	if err := e.compareFunctions(ctx, tx, Error, lease.Source()); err != nil {
		return err
	}
	return e.compareFunctions(ctx, tx, Warning, journal.Source())
}

// definition is a function in our SQL, with its body. All of them are quoted with $$.
var definition = regexp.MustCompile(`(?s)create or replace function workflow_coordination\.(\w+)\(.*?\$\$(.*?)\$\$`)

// compareFunctions compares the bodies of the functions with their source. It is what can be known without a worker's login: a guard
// that was replaced by one that lets everything pass.
func (e *examination) compareFunctions(ctx context.Context, tx pgx.Tx, severity Severity, sources []string) error {
	rows, err := tx.Query(ctx, queries.Get("functions"))
	if err != nil {
		return err
	}
	found := map[string]string{}
	var name, body string
	if _, err = pgx.ForEachRow(rows, []any{&name, &body}, func() error { found[name] = body; return nil }); err != nil {
		return err
	}
	for _, source := range sources {
		for _, d := range definition.FindAllStringSubmatch(source, -1) {
			f := Finding{Check: GuardFunction, Severity: severity, Object: "workflow_coordination." + d[1]}
			body, exists := found[d[1]]
			switch {
			case !exists:
				f.Detail = "the function is missing"
			case body != d[2]:
				f.Detail = "its body is not the one of this release: it was changed by hand"
			default:
				continue
			}
			e.add(f)
		}
	}
	return nil
}
