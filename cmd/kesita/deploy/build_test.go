//go:build integration

package deploy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/release/actions"
)

func TestBuild_TakesAnyGitTag(t *testing.T) {
	m := newTeam(t)
	for _, tag := range []string{"api/v1.2.0", "web@1.2.0+5"} {
		require.Contains(t, m.Do(t, "git tag "+tag+"; kesita release build; git tag --delete "+tag+" >/dev/null"), "as version "+tag)
	}
}

func TestBuild_SaysHowItDiffersFromGoBuild(t *testing.T) {
	m := newTeam(t)
	actions.Write(t, "package main\n\nimport \"C\"\n", m.Root, "native.go")
	said := m.Do(t, "GOFLAGS=-tags=paid kesita release build")
	require.Contains(t, said, "holds only the program")
	require.Contains(t, said, "GOFLAGS is ignored")
	require.Contains(t, said, "the files that use cgo are left out of example.com/shop")
}

func TestBuild_CompilesTheWorkspaceAndNamesItsCommit(t *testing.T) {
	m := newTeam(t)
	for file, text := range map[string]string{
		"go.work":      "go 1.26.0\nuse ./desk\nuse ./tax\n",
		"desk/go.mod":  "module example.com/desk\ngo 1.26.0\n",
		"desk/main.go": "package main\n\nimport \"example.com/tax\"\n\nfunc main() { println(tax.Rate) }\n",
		"tax/go.mod":   "module example.com/tax\ngo 1.26.0\n",
	} {
		actions.Write(t, text, m.Root, file)
	}
	m.Do(t, "commit")
	actions.Write(t, "package tax\n\nconst Rate = \"the rate of the workspace\"\n", m.Root, "tax/tax.go")
	commit := m.Do(t, "commit; git rev-parse HEAD")
	require.Contains(t, m.Do(t, "cd desk; touch evidence.json; commit; kesita release build"), commit)
	built, err := release.Read(m.Root + "/desk/.release")
	require.NoError(t, err)
	program, err := image.Program(m.Root+"/desk/.release", "desk", built["desk"])
	require.NoError(t, err)
	require.Contains(t, string(program), "the rate of the workspace")

	require.Contains(t, m.Do(t, "kesita release build"), "does not list this module")
}
