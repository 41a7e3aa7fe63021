package lease

import (
	_ "embed" // the SQL

	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed sql/tables.sql
var tablesSQL string

//go:embed sql/earlier_guards.sql
var earlierGuardsSQL string

//go:embed sql/sessions.sql
var sessionsSQL string

//go:embed sql/fence.sql
var fenceSQL string

//go:embed sql/unguarded.sql
var unguardedSQL string

//go:embed sql/lease.sql
var leaseSQL string

//go:embed sql/rejoin.sql
var rejoinSQL string

//go:embed sql/silence.sql
var silenceSQL string

//go:embed sql/queries.sql
var queries sqlfile.Queries

// Source returns the SQL that defines the coordination schema's tables, the fence and the lease
// functions, in the order in which it must be executed. journal.Build installs it.
func Source() []string {
	return []string{tablesSQL, earlierGuardsSQL, fenceSQL, unguardedSQL, sessionsSQL, leaseSQL, rejoinSQL, silenceSQL}
}
