package index

import (
	"embed"

	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/internal/embedded"
)

//go:embed *.sql
var sqlFiles embed.FS

func sqlText(name string) string { return embedded.Text(sqlFiles, name) }

// queryFile is the name of a file with named queries.
type queryFile string

const (
	queries queryFile = "queries.sql"
	purges  queryFile = "purge.sql"
)

// Get returns the query with this name.
func (f queryFile) Get(name string) string { return sqlfile.Queries(sqlText(string(f))).Get(name) }
