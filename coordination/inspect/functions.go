package inspect

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
)

// compareSchema checks that the installed SQL is that of this release, or a newer version that
// supports it.
func (e *examination) compareSchema(ctx context.Context, tx pgx.Tx) error {
	this := journal.ThisBuild()
	err := this.Verify(ctx, tx, e.target.application)
	switch {
	case errors.Is(err, journal.ErrSchemaOld), errors.Is(err, journal.ErrSchemaNew):
		e.add(Finding{Check: CoordinationSchema, Severity: Error, Object: e.target.application, Detail: err.Error()})
		return nil
	case errors.Is(err, journal.ErrFenceChanged) && e.target.schemaVersion > this.Version:
		e.add(Finding{Check: GuardFunction, Severity: Error, Object: "workflow_coordination", Detail: err.Error()})
		return nil
	case e.target.schemaVersion > this.Version, err != nil && !errors.Is(err, journal.ErrFenceChanged):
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

// compareFunctions compares the bodies of the installed functions with their source. Without a
// worker's login, this is the only way to detect a guard that was replaced by one that admits every
// write.
func (e *examination) compareFunctions(found map[string]string, severity Severity, sources []string) {
	definitions := functionBodies(sources)
	for _, name := range slices.Sorted(maps.Keys(definitions)) {
		f := Finding{Check: GuardFunction, Severity: severity, Object: "workflow_coordination." + name}
		body, exists := found[name]
		switch {
		case !exists:
			f.Detail = "the function is missing"
		case !slices.Contains(definitions[name], body):
			f.Detail = "its body differs from that of this release, so it was changed by hand"
		default:
			continue
		}
		e.add(f)
	}
}

// functionBodies returns the bodies that sources define for each function. An overloaded function has several.
func functionBodies(sources []string) map[string][]string {
	bodies := map[string][]string{}
	for _, source := range sources {
		// A regular expression over all our SQL took a third of the time of a console refresh.
		for _, definition := range strings.Split(source, "create or replace function workflow_coordination.")[1:] {
			name, rest, _ := strings.Cut(definition, "(")
			_, rest, _ = strings.Cut(rest, "$$") // every body is quoted with $$
			body, _, _ := strings.Cut(rest, "$$")
			bodies[name] = append(bodies[name], body)
		}
	}
	return bodies
}
