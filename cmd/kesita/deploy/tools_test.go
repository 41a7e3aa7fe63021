//go:build infrastructure

package deploy_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/deployment/release/actions"
)

// The team has promoted once with d8c4b055, and then changes only its go.mod.
func TestOtherTools_TheRootsTheWorkflowAndTheEvidenceOfAnEarlierKesitaStillPromote(t *testing.T) {
	m := newTeam(t)
	old := compat.Release{Commit: "d8c4b0559a6521d4687d166786a79040f72b9ebd"}.Tree(t).Tool(t)
	m.initialize(t, old)
	m.Do(t, `mkdir "$KEPT/root"; touch "$KEPT/root/main.tf"; kesita release key "$KEY" --production "$KEPT/root"
		create_staging one; commit; `+old+` release build --to deploy/staging; report one
		`+old+` release promote --registry "$REGISTRY" --key "$KEY"; commit`)
	first := actions.Read(t, m.Root, "deploy/production/release.auto.tfvars.json")

	compiler, err := exec.LookPath("go")
	require.NoError(t, err)
	actions.Write(t, "#!/bin/sh\n[ \"$1 $2\" = 'tool kesita' ] || exec "+compiler+" \"$@\"\nshift; exec \"$@\"\n", m.Kept, "bin/go")
	m.Values["vars.KESITA_TRUSTED_KEYS"] = actions.Read(t, m.Kept, "root/trusted-keys.pub")
	m.Secrets["promotion"] = map[string]string{"KESITA_SIGNING_KEY": actions.Read(t, m.Kept, "key"), "DOCKER_CONFIG_FILE": "{}"}
	m.Do(t, `echo >>main.go; commit; kesita release build --to deploy/staging; report one; git restore deploy
		mkdir "$KEPT/report"; cp .release/report.json "$KEPT/report"`)
	m.Run(t, "kesita/promotion", "main") // its clone cannot read staging's state
	m.Do(t, "git merge release")
	require.NotEqual(t, first, actions.Read(t, m.Root, "deploy/production/release.auto.tfvars.json"))

	m.Do(t, `git revert --no-edit HEAD; create_staging two; rm deploy/staging/namespace.json; promote --only plan --key "$KEY"`)
	require.Equal(t, first, actions.Read(t, m.Root, "deploy/production/release.auto.tfvars.json"))
	require.Contains(t, actions.Read(t, m.Root, "deploy/staging/namespace.json"), "two")
	require.FileExists(t, m.Root+"/deploy/production/trusted-keys.pub")
}

func TestOtherTools_OpenTofuPromotesAndItsPartialPlanIsRefused(t *testing.T) {
	m := newTeam(t)
	m.initialize(t, "kesita")
	digest, _ := m.stage(t, 2020, "staging")
	said := m.Do(t, `echo 'resource "terraform_data" "other" {}' >deploy/production/other.tf
		create_staging one tofu; report one; kesita release key "$KEY"
		ln -s "$(command -v tofu)" "$(command -v git)" "$KEPT/bin"; PATH=$KEPT/bin promote --key "$KEY"`)
	require.Contains(t, summary(said), digest)
	require.Contains(t, said, "tofu -chdir=deploy/production apply plan")

	said = m.Do(t, "tofu -chdir=deploy/production apply -auto-approve -target terraform_data.other; promote --only plan")
	require.Contains(t, said, "tofu -chdir", "with both programs installed, the lock file decides")
	m.refuses(t, "TF_CLI_ARGS_plan=-target=module.application promote --only plan", "plan-complete")
}
