package sqlfile_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/sqlfile"
)

const file sqlfile.Queries = `-- About orders.

-- name: add
-- Takes no lock.
insert into orders values ($1);

-- name: address
select address from orders
`

func TestAQueryGoesFromItsNameToTheNextOne(t *testing.T) {
	t.Parallel()
	require.Equal(t, "-- name: add\n-- Takes no lock.\ninsert into orders values ($1);\n", file.Get("add"))
	require.Equal(t, "-- name: address\nselect address from orders\n", file.Get("address"))
	require.Panics(t, func() { file.Get("addr") })
}

var (
	embedded = regexp.MustCompile(`//go:embed (\S+)\nvar (\w+) sqlfile\.Queries`)
	inFolder = regexp.MustCompile(`(\w+) +queryFile = "(\S+)"`)
	named    = regexp.MustCompile(`(?m)^-- name: (.+)$`)
)

// The compiler cannot tell whether Get will find a name, so this reads every package that embeds queries.
func TestTheCodeAsksForExactlyTheQueriesThatItsFilesHave(t *testing.T) {
	t.Parallel()
	repository, folders := os.DirFS("../.."), map[string]string{}
	require.NoError(t, fs.WalkDir(repository, ".", func(name string, _ fs.DirEntry, err error) error {
		if err == nil && path.Ext(name) == ".go" && path.Dir(name) != "coordination/sqlfile" {
			text, err := fs.ReadFile(repository, name)
			folders[path.Dir(name)] += string(text)
			return err
		}
		return err
	}))
	for folder, code := range folders {
		files := map[string]string{}
		for _, found := range embedded.FindAllStringSubmatch(code, -1) {
			files[found[2]] = found[1]
		}
		for _, found := range inFolder.FindAllStringSubmatch(code, -1) {
			files[found[1]] = found[2]
		}
		for variable, name := range files {
			text, err := fs.ReadFile(repository, path.Join(folder, name))
			require.NoError(t, err)
			if regexp.MustCompile(`\b` + variable + `\.Get\([^"]`).MatchString(code) {
				continue // the names are data, and tests run each
			}
			asked := names(regexp.MustCompile(`\b`+variable+`\.Get\("(.+?)"\)`), code)
			require.Equal(t, slices.Compact(asked), names(named, string(text)), "%s/%s", folder, name)
		}
	}
}

func names(pattern *regexp.Regexp, text string) []string {
	var list []string
	for _, found := range pattern.FindAllStringSubmatch(text, -1) {
		list = append(list, found[1])
	}
	slices.Sort(list)
	return list
}
