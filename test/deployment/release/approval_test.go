//go:build infrastructure

package release_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

// notingTerraform notes which plan it is asked to apply in which commit.
const notingTerraform = `#!/bin/sh
cd "${1#-chdir=}"
[ "$2" != apply ] || echo "$(cat plan) $(git log -1 --format=%s)" >"$KEPT/applied"
`

// planningKesita saves the run's ID as the plan of a promotion.
const planningKesita = `#!/bin/sh
[ "$2" != promote ] || echo "$GITHUB_RUN_ID" >"$WORKERS/plan"
`

// This is about which plan reaches Terraform. The rehearsals on both platforms apply real ones.
func TestApproval_AppliesOnlyAPlanThatProductionsWorkflowSavedOnMain(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, release.PlatformKubernetes, "kubernetes")
	write(t, notingTerraform, p.Kept, "bin/terraform")
	write(t, "", p.Root, kubernetesProduction, "main.tf")
	require.NoError(t, os.Remove(filepath.Join(p.Kept, "bin/kesita")))
	write(t, planningKesita, p.Kept, "bin/kesita")
	p.Begin(t)
	applied := filepath.Join(p.Kept, "applied")
	refused := func(id, reason string) {
		t.Helper()
		_, said, err := p.Approve(t, id)
		require.Error(t, err, said)
		require.Contains(t, said, reason)
		require.NoFileExists(t, applied)
	}

	first := p.Plan(t)
	p.Do(t, "git commit --allow-empty --message second")
	p.Plan(t)
	_, said, err := p.Approve(t, first)
	require.NoError(t, err, said)
	require.Equal(t, first+" first\n", read(t, applied), "the approved plan is applied in its own commit")
	require.NoError(t, os.Remove(applied))

	refused("3f2a9c", "is the number")
	refused("../"+first, "is the number")
	refused("999", "cannot be read")

	const foreign = "is not a successful run of this workflow on main"
	p.Run(t, "review/check", "main")
	refused(p.LastRun(), foreign)

	p.Do(t, "git branch other")
	p.Run(t, "production/plan", "other")
	refused(p.LastRun(), foreign)

	p.Do(t, "git commit --allow-empty --message dropped")
	dropped := p.Plan(t)
	p.Do(t, "git reset --hard HEAD~1")
	refused(dropped, foreign)

	// The rules of a branch do not apply to a tag, and git prefers a tag to a branch of the same name.
	p.Do(t, "git tag origin/main ORIG_HEAD")
	refused(dropped, foreign)

	write(t, planningKesita+"exit 1\n", p.Kept, "bin/kesita")
	_, _, err = p.Try(t, "production/plan", "main")
	require.Error(t, err)
	refused(p.LastRun(), foreign)

	p.Do(t, "echo changed >"+kubernetesProduction+"/main.tf; git commit --all --message changed")
	refused(first, "Main has changed")
}
