package lease

const queries queryFile = "sql/queries.sql"

// Source returns the SQL that defines the coordination schema's tables, the fence and the lease
// functions, in the order in which it must be executed. journal.Build installs it.
func Source() []string {
	return []string{
		sqlText("sql/tables.sql"),
		sqlText("sql/earlier_guards.sql"),
		sqlText("sql/fence.sql"),
		sqlText("sql/unguarded.sql"),
		sqlText("sql/sessions.sql"),
		sqlText("sql/lease.sql"),
		sqlText("sql/rejoin.sql"),
		sqlText("sql/silence.sql"),
	}
}
