// Package sqlfile reads named queries from an embedded .sql file, and applications do not need it unless they want to keep their own
// SQL that way.
package sqlfile

import "strings"

// Queries is the text of an .sql file in which each query follows a line such as "-- name: renew".
// Embed the file into a variable of this type:
//
//	//go:embed queries.sql
//	var queries sqlfile.Queries
type Queries string

// Get returns the query with this name. The query includes its comments, so pg_stat_activity and
// the server's log show the name.
//
// Get panics if the file has no such query, because that is a programming error. This package's
// test finds such errors anywhere in the repository.
func (q Queries) Get(name string) string {
	const line = "-- name: "
	begin := strings.Index(string(q), line+name+"\n")
	if begin < 0 {
		panic("sqlfile: no query is named " + name)
	}
	query := string(q[begin:])
	if next := strings.Index(query, "\n"+line); next >= 0 {
		query = query[:next]
	}
	return query
}
