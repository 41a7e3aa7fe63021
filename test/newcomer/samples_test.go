//go:build integration

package newcomer_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each sample becomes the body of a function, in a package that declares what the samples take for granted.
func TestAdoption_TheSamplesCompile(t *testing.T) {
	t.Parallel()
	dir := copyTracked(t, root+"/examples/shop")
	program := read(t, "testdata/samples.go.txt")
	sample, removed := regexp.MustCompile("(?s)```(?:go|diff)\n(.*?)```"), regexp.MustCompile(`(?m)^(-.*|\+)`)
	declaration := regexp.MustCompile(`(?m)^ ?(\w+)(?:, err)? :=.*`)
	for _, page := range []string{readme, adoption} {
		blocks := sample.FindAllStringSubmatch(read(t, page), -1)
		require.NotEmpty(t, blocks, page)
		for _, block := range blocks {
			body := declaration.ReplaceAllString(removed.ReplaceAllString(block[1], ""), "$0\n_, _ = $1, err")
			body = strings.ReplaceAll(body, `return "", `, "return ") // a sample may be a part of a workflow
			if !strings.Contains(body, "\nreturn ") {
				body += "return err\n"
			}
			program += fmt.Sprintf("\nfunc _() (err error) {\n%s}\n", body)
		}
	}
	write(t, filepath.Join(dir, "samples/samples.go"), program)
	run(t, dir, "go mod edit -replace "+platform+"='"+absolute(t, root)+"' && go build ./samples")
}
