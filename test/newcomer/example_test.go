//go:build integration

package newcomer_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

//go:generate go -C ../../examples/invoices mod tidy
func TestExample_ModuleIsTidy(t *testing.T) {
	t.Parallel()
	output, err := shell(example, "go mod tidy -diff").CombinedOutput()
	require.NoError(t, err, "stale: run go generate ./test/newcomer\n%s", output)
}

func TestExample_PassesItsOwnTests(t *testing.T) {
	t.Parallel()
	require.Regexp(t, `ok\s+example.com/invoices`, run(t, example, "go test -count=1 ./..."))
}

func TestExample_LinksTheDevelopmentCommandOnlyOutsideProduction(t *testing.T) {
	t.Parallel()
	development, production := run(t, example, "go list -deps ."), run(t, example, "go list -tags production -deps .")
	for _, name := range []string{platform + "/worker/dev\n", platform + "/internal/postgres\n", "embedded-postgres"} {
		require.Contains(t, development, name)
		require.NotContains(t, production, name)
	}
}

func TestExample_LinksNeitherProductNorCorpus(t *testing.T) {
	t.Parallel()
	require.NotRegexp(t, platform+`/(worker/(product|corpus|services|document)|cmd|test)\b`, run(t, example, "go list -deps ./..."))
}

//go:generate go -C ../../examples/shop mod tidy
func TestAdoptedExample_ModuleIsTidy(t *testing.T) {
	t.Parallel()
	output, err := shell(root+"/examples/shop", "go mod tidy -diff").CombinedOutput()
	require.NoError(t, err, "stale: run go generate ./test/newcomer\n%s", output)
}
