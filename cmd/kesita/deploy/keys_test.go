//go:build integration

package deploy_test

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

const emptyRoot = "mkdir -p deploy/production; touch deploy/production/main.tf; commit"

func TestKey_CreatesNoPrivateKeyThatGitWouldCommit(t *testing.T) {
	m := newTeam(t)
	m.Do(t, emptyRoot)
	m.refuses(t, "kesita release key deploy/signing.key", "outside your repository")
	require.NoFileExists(t, m.Root+"/deploy/signing.key")
	m.Do(t, "echo '*.key' >>.gitignore; kesita release key deploy/signing.key")
}

// A team that had no list commits it together with a release.
func TestKey_ARollbackThatHasRevertedTheListSaysHowToRestoreIt(t *testing.T) {
	m := newTeam(t)
	m.Do(t, emptyRoot+`; kesita release key "$KEY"; commit; git revert --no-edit HEAD`)
	said, err := m.Shell(t, m.Root, "promote --only plan")
	require.Error(t, err)
	remedy := regexp.MustCompile(`git restore .*`).FindString(said)
	require.NotEmpty(t, remedy, said)
	m.Do(t, remedy)
	require.FileExists(t, m.Root+"/deploy/production/trusted-keys.pub")
}
