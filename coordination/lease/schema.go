package lease

import (
	_ "embed" // the SQL

	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed sql/tables.sql
var tablesSQL string

//go:embed sql/fence.sql
var fenceSQL string

//go:embed sql/lease.sql
var leaseSQL string

//go:embed sql/queries.sql
var queries sqlfile.Queries

// Source returns the tables of the coordination schema and the functions of leases and fence, in order. journal.Build installs them.
func Source() []string { return []string{tablesSQL, fenceSQL, leaseSQL} }
