//go:build integration

package deploy_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/release/actions"
)

func TestPromote_CopiesAnImageOfTheTeamAndItsEvidenceOutlivesStaging(t *testing.T) {
	m := newTeam(t)
	m.initialize(t, "kesita")
	first, _ := m.stage(t, 2020, "staging")
	said := m.Do(t, `create_staging one; report one; kesita release key "$KEY"; promote --key "$KEY"`)
	require.Contains(t, summary(said), "no worker of shop after the apply shop@"+first)
	require.Contains(t, said, `"/app/shop"`, "the plan has the image's command")
	m.Do(t, "cmp deploy/{staging,production}/release.auto.tfvars.json; rm deploy/staging/namespace.json; commit")

	m.Do(t, "create_staging two")
	second, _ := m.stage(t, 2021, "staging")
	m.refuses(t, `promote --key "$KEY"`, "the tests ran with shop@"+first)
	m.refuses(t, `report one; promote --key "$KEY"`, "evidence-staging")
	said = m.Do(t, `report two; echo 'module "application" { earlier_versions = { v1 = { digest = "`+first+`" } } }' >>deploy/production/override.tf
		promote --key "$KEY"; commit`)
	require.Contains(t, summary(said), second)
	require.Contains(t, said, "/shop@"+first, "the kept image has its evidence from the first staging")

	said = m.Do(t, "git revert --no-edit HEAD; rm -r deploy/staging; promote --only plan")
	require.Contains(t, summary(said), first, "a rollback needs neither staging nor a key")
}

func TestPromote_SaysWhatProductionRunsAndWhatReplacesIt(t *testing.T) {
	m := newTeam(t)
	m.initialize(t, "kesita")
	release := func(year int) string {
		digest, _ := m.stage(t, year, "staging")
		m.Do(t, `report one; promote --only sign --key "$KEY"; commit`)
		return digest
	}
	m.Do(t, `kesita release key "$KEY"; echo '{"name": "shop-staging", "uid": "one"}' >deploy/staging/namespace.json`)
	older, planned := release(2020), release(2021)
	m.Do(t, "sleep 1") // reports have whole seconds
	undated := release(1970)
	ofColleague := release(2022)
	m.Do(t, `git reset --hard HEAD~; git revert --no-edit HEAD; promote --only plan; terraform -chdir=deploy/production show -json plan >"$KEPT/plan"`)
	against := func(running string) string {
		return summary(m.Do(t, `jq '.resource_changes[].change |= (.before = (.after | tojson | split("`+planned+`") | join("`+running+`") | fromjson))' "$KEPT/plan" >"$KEPT/later"
			kesita release check --plan "$KEPT/later" --registry "$REGISTRY" --staging deploy/staging --production deploy/production`))
	}
	require.Equal(t, "shop@"+planned+", tested at commit abc after the apply unchanged", against(planned))
	require.Equal(t, "shop@"+older+", tested at commit abc after the apply shop@"+planned+", tested at commit abc", against(older))
	require.Regexp(t, `OLDER.*roll back\.$`, against(undated))
	require.Regexp(t, `OLDER.*Have you pulled\?$`, against(ofColleague))
}

func TestPromote_TrustsOnlyTheKeysOfTheRepository(t *testing.T) {
	m := newTeam(t)
	m.initialize(t, "kesita")
	m.stage(t, 2020, "staging")
	m.Do(t, `report one; kesita release key "$KEY"; kesita release key "$KEY.new"; rm deploy/production/trusted-keys.pub`)
	info, err := os.Stat(m.Kept + "/key")
	require.NoError(t, err)
	require.EqualValues(t, 0o600, info.Mode().Perm())
	const withFirst, withNew = `promote --only sign --key "$KEY"`, `promote --only sign --key "$KEY.new"`

	require.Contains(t, m.Do(t, withFirst), "commit that file")
	m.refuses(t, withNew, "is not trusted")
	m.Do(t, "rm deploy/production/trusted-keys.pub")
	m.refuses(t, withNew, "is not trusted")
	m.refuses(t, "promote --only plan", "kesita release key")

	require.Contains(t, m.Do(t, `kesita release key "$KEY.new"`), "another key has signed")
	onlyNew := actions.Read(t, m.Root, "deploy/production/trusted-keys.pub")
	m.Do(t, `kesita release key "$KEY"; `+withNew+"; "+withFirst)
	m.refuses(t, `export KESITA_TRUSTED_KEYS="`+onlyNew+`"; `+withFirst, "KESITA_TRUSTED_KEYS does not list it")
	m.refuses(t, "kesita release key main.go", "no private Ed25519 key")
}

func TestPromote_BelievesNoReportThatVouchesForItself(t *testing.T) {
	m := newTeam(t)
	m.initialize(t, "kesita")
	m.stage(t, 2020, "staging")
	m.Do(t, `kesita release key "$KEY"; report of-a-laptop; jq '.staging_checked = true' .release/report.json >edited
		promote --only sign --report edited --key "$KEY"; create_staging one`)
	m.refuses(t, "promote --only plan", "evidence-staging")
}

func TestStage_WarnsOfAnUrgentFixAndRefusesARootThatWouldDropTheCommand(t *testing.T) {
	m := newTeam(t)
	m.initialize(t, "kesita")
	m.stage(t, 2020, "staging")
	m.Do(t, `kesita release key "$KEY"; report one; promote --only sign --key "$KEY"`)
	_, said := m.stage(t, 2021, "production")
	require.Contains(t, said, "an image without evidence")
	require.Contains(t, said, "unless that is a mirror")

	actions.Write(t, `variable "release" { type = object({ images = map(object({ digest = string })) }) }`, m.Root, "deploy/staging/main.tf")
	m.refuses(t, `kesita release stage "$STAGING_REGISTRY/shop:latest" --command /app/shop`, "cannot hold the image's command")
	m.refuses(t, `kesita release stage "$STAGING_REGISTRY/shop:absent"`, "MANIFEST_UNKNOWN")
	m.refuses(t, `kesita release stage "$STAGING_REGISTRY/shop"`, "write REGISTRY/NAME:TAG")
}
