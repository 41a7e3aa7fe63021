package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// readFaults adds a finding for each hole in the fence that the SQL function faults() reports.
func (e *examination) readFaults(ctx context.Context, tx pgx.Tx) error {
	rows, err := tx.Query(ctx, queries.Get("faults"))
	if err != nil {
		return err
	}
	var kind, object, detail string
	var exempt []string
	var tolerated []Finding
	_, err = pgx.ForEachRow(rows, []any{&kind, &object, &detail}, func() error {
		f := Finding{Check: WorkerRights, Severity: Error, Object: object, Detail: strings.ReplaceAll(kind, "_", " ") + ": " + detail}
		switch kind {
		case string(UnguardedTable), string(PreparedTransaction):
			f.Check = Check(kind)
		case "worker_missing":
			f.Severity, f.Remedy = Warning, "none: if a login of this name is created again, it is fenced again"
		case "exempt_table", "open_partition", "public_table":
			e.unfenced = append(e.unfenced, object)
			if kind == "exempt_table" {
				exempt = append(exempt, object)
			} else {
				tolerated = append(tolerated, toleratedFault(kind, f))
			}
			return nil
		}
		e.add(f)
		return nil
	})
	tolerated = slices.CompactFunc(tolerated, func(a, b Finding) bool { return a.Object == b.Object })
	for _, f := range tolerated[:min(len(tolerated), maxFindings)] {
		e.add(f)
	}
	if more := len(tolerated) - maxFindings; more > 0 {
		e.addMore(UnguardedTable, Warning, int64(more))
	}
	if len(exempt) > 0 {
		e.advice = fmt.Sprintf("these tables are exempt, so writes to them are not fenced: %s.", strings.Join(slices.Compact(exempt), ", "))
	}
	return err
}

// toleratedFault turns f into the warning about a table that stops no migration and no start.
func toleratedFault(kind string, f Finding) Finding {
	remedy := "writes through its parent are fenced, and need no privilege on it; revoke the worker's privileges on it, " +
		"or as its owner revoke TRIGGER and run: select workflow_coordination.guard_table('{}')"
	if kind == "public_table" {
		remedy = "if its writes need no fence, run as the service's owner: select workflow_coordination.exempt_table('{}'); " +
			"otherwise have an administrator revoke PUBLIC's privileges on it"
	}
	f.Check, f.Severity, f.Remedy = UnguardedTable, Warning, fill(remedy, f.Object)
	return f
}
