//go:build integration

package newcomer_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	readme     = root + "/README.md"
	guide      = root + "/docs/add-a-service.md"
	migrations = root + "/docs/migrations.md"
	adoption   = root + "/docs/existing-dbos-application.md"
)

// fileBlock is a block of Go or SQL. The word after the language names its file in the example.
var fileBlock = regexp.MustCompile("(?s)```(go|sql) ?(\\S*)\n(.*?)```\n")

//go:generate env UPDATE_PAGES=1 go test -tags=integration -run TestGuide_ShowsTheFilesOfTheExample .
func TestGuide_ShowsTheFilesOfTheExample(t *testing.T) {
	t.Parallel()
	written := read(t, guide)
	require.Regexp(t, fileBlock, written)
	current := fileBlock.ReplaceAllStringFunc(written, func(block string) string {
		found := fileBlock.FindStringSubmatch(block)
		require.NotEmpty(t, found[2], "the guide has a block that is no file of the example:\n%s", block)
		return "```" + found[1] + " " + found[2] + "\n" + read(t, filepath.Join(example, found[2])) + "```\n"
	})
	if os.Getenv("UPDATE_PAGES") != "" {
		write(t, guide, current)
		return
	}
	require.Equal(t, current, written, "stale: run go generate ./test/newcomer")
}

// linked returns a file of the example to which a page at the top of the repository links.
func linked(t *testing.T, page, file string) string {
	t.Helper()
	require.Contains(t, read(t, page), "](examples/invoices/"+file+")")
	return read(t, filepath.Join(example, file))
}

// commands returns the lines of the page's shell blocks that have this label, without comments.
func commands(t *testing.T, page, label string) []string {
	t.Helper()
	var lines []string
	for _, block := range regexp.MustCompile("(?s)```sh "+label+"\n(.*?)```").FindAllStringSubmatch(read(t, page), -1) {
		for line := range strings.Lines(block[1]) {
			command, _, _ := strings.Cut(line, " # ")
			lines = append(lines, strings.TrimSpace(command))
		}
	}
	require.NotEmpty(t, lines, "%s has no block %q", page, label)
	return lines
}
