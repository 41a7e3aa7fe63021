//go:build infrastructure

package terraform_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestMain(m *testing.M) { os.Exit(postgres.Main(m)) }

// The PostgreSQL major that containers here get is the one that the tests ran on. Azure's runs in test/deployment/infra.
func TestTheServerHasTheMajorThatTheTestsRanOn(t *testing.T) {
	t.Parallel()
	database := fixture.Unmigrated(t)
	var number string
	require.NoError(t, database.Connect(t, database.AdminURL).QueryRow(t.Context(), `show server_version_num`).Scan(&number))
	full, err := strconv.Atoi(number)
	require.NoError(t, err)
	const perMajor = 10000
	major := strconv.Itoa(full / perMajor)
	for name, written := range map[string]string{
		"test/harness/engine/images.go": `/postgres:(\d+)-`,
		"compose.yaml":                  `:-postgres:(\d+)-`,
	} {
		text, err := os.ReadFile(filepath.Join(source, name))
		require.NoError(t, err)
		found := regexp.MustCompile(written).FindSubmatch(text)
		require.NotNil(t, found, "%s names no major", name)
		require.Equal(t, major, string(found[1]), "%s: the tests ran on PostgreSQL %s; install the major that is deployed, or deploy the one that was tested", name, major)
	}
}
