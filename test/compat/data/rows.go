// Package data proves that what a release stored opens with the checkout's programs, and that both can share a database.
// It is not meant for services.
package data

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat/installation"
)

// Snapshot is every row of every table of some databases.
type Snapshot struct {
	server *installation.Server
	tables []table
}

type table struct {
	database, name string
	// query returns each row as text, in the columns that the table had when the snapshot was taken.
	query string
	rows  []string
}

// TakeSnapshot reads the tables of the databases. No worker may be running. It leaves out three things that are no user's data:
//
//   - the table that notes the schema's version;
//   - the reservations of schemas before version 9, which counted for a few seconds;
//   - the column that identifies a lease's server, which a migration converts. The rolling upgrade shows that the lease stays valid.
func TakeSnapshot(t testing.TB, server *installation.Server, databases ...string) Snapshot {
	t.Helper()
	s := Snapshot{server: server}
	for _, database := range databases {
		names, err := server.Query(database, `select oid::regclass::text from pg_class
			where relkind = 'r' and relnamespace::regnamespace::text not in ('pg_catalog', 'information_schema')
			  and oid::regclass::text not in ('workflow_coordination.application', 'workflow_coordination.reservation')`)
		require.NoError(t, err)
		require.NotEmpty(t, names)
		for _, name := range names {
			columns := server.Text(database, `select coalesce(string_agg(quote_ident(attname), ', ' order by attnum), '') from pg_attribute
				where attrelid = $1::regclass and attnum > 0 and not attisdropped
				  and (attrelid::regclass::text, attname::text) <> ('workflow_coordination.executor', 'timeline')`, name)
			query := fmt.Sprintf("select row(%s)::text from %s", columns, name)
			rows, err := server.Query(database, query)
			require.NoError(t, err)
			s.tables = append(s.tables, table{database, name, query, rows})
		}
	}
	return s
}

// Forget takes the row with this first column out of a table's snapshot, because a migration may change it.
func (s Snapshot) Forget(name, key string) {
	for i, one := range s.tables {
		if one.name == name {
			s.tables[i].rows = slices.DeleteFunc(one.rows, func(row string) bool { return strings.HasPrefix(row, "("+key+",") })
		}
	}
}

// Losses returns a line for each table that no longer has all rows of the snapshot, unchanged. New rows and columns are no loss.
// The test's log gets an example of each.
func (s Snapshot) Losses(t testing.TB) []string {
	t.Helper()
	var losses []string
	for _, before := range s.tables {
		if len(before.rows) == 0 {
			continue
		}
		now, err := s.server.Query(before.database, before.query)
		if err != nil {
			t.Logf("%s: %v", before.database, err)
			losses = append(losses, fmt.Sprintf("%s: %s or one of its columns is gone", before.database, before.name))
			continue
		}
		for _, row := range before.rows {
			found := slices.Index(now, row)
			if found < 0 {
				t.Logf("%s: %s no longer returns %.300s", before.database, before.query, row)
				losses = append(losses, fmt.Sprintf("%s: rows of %s are lost or changed", before.database, before.name))
				break
			}
			now = slices.Delete(now, found, found+1)
		}
	}
	return losses
}
