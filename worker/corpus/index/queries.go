package index

import (
	"embed"

	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed *.sql
var sqlFiles embed.FS

// sqlText panics if there is no such file, because that is a programming error.
func sqlText(name string) string {
	content, err := sqlFiles.ReadFile(name)
	if err != nil {
		panic(err)
	}
	return string(content)
}

// queryFile is the name of a file with named queries.
type queryFile string

const (
	queries queryFile = "queries.sql"
	purges  queryFile = "purge.sql"
)

// Get returns the query with this name.
func (f queryFile) Get(name string) string { return sqlfile.Queries(sqlText(string(f))).Get(name) }
