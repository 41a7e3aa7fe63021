//go:build infrastructure

package release_test

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

func TestPromote_SavesOnlyACheckedPlanAndOtherwiseRestoresTheRoot(t *testing.T) {
	t.Parallel()
	p := prepareKubernetes(t)
	write(t, p.Secrets["signing"]["DOCKER_CONFIG_FILE"], p.Kept, "docker/config.json")
	p.Do(t, "kesita release build")
	built, err := release.Read(filepath.Join(p.Root, ".release"))
	require.NoError(t, err)
	report, err := json.Marshal(release.Evidence{
		Platform: release.PlatformKubernetes, Namespace: release.Namespace{Name: "kesita", UID: "of-staging"},
		Digests: built, Passed: map[string]bool{"TheFenceHolds": true}, Revision: "0123456789abcdef-dirty", Finished: time.Now(),
	})
	require.NoError(t, err)
	plan := filepath.Join(p.Root, kubernetesProduction, "plan")
	// This wrapper fails if Terraform inherits the key.
	p.Do(t, `printf '#!/bin/sh\n[ -z "$KESITA_SIGNING_KEY" ] && exec %s "$@"\n' "$(command -v terraform)" >wrapper; chmod +x wrapper; mv wrapper "$KEPT/bin/terraform"`)
	promote := func(change string) (string, error) {
		write(t, string(report), p.Root, ".release/report.json")
		return p.Shell(t, p.Root, spoiling+change+"\n"+`kesita release promote --registry "$REGISTRY" --production `+kubernetesProduction+` "$@"`,
			"REGISTRY="+p.Values["vars.PRODUCTION_REGISTRY"], "KESITA_SIGNING_KEY="+p.Secrets["signing"]["KESITA_SIGNING_KEY"])
	}
	const changed = "git status --porcelain '*.json'"

	for change, says := range map[string]string{
		`edit .release/report.json '.passed.Other = false'`:          "evidence-passed",
		`edit .release/report.json '.namespace.uid = "of-a-laptop"'`: "evidence-staging",
		`rm .release/report.json`:                                    "there is no report",
		`set -- --key="$KESITA_SIGNING_KEY"`:                         "takes the name of a file",
		`export TF_WORKSPACE=other`:                                  "TF_WORKSPACE is not supported",
	} {
		write(t, "the plan of an earlier run", plan)
		said, err := promote(change)
		require.Error(t, err, change)
		require.Contains(t, said, says)
		require.NotContains(t, said, "PRIVATE KEY")
		require.NoFileExists(t, plan, change)
		require.Empty(t, p.Do(t, changed), change)
	}

	said, err := promote("")
	require.NoError(t, err, said)
	require.Contains(t, said, "/product@"+built["product"], "the plan is shown")
	require.Contains(t, said, "0123456789ab-dirty")
	p.Do(t, "git add --all; git commit --message release")
	said, err = promote("")
	require.NoError(t, err, said)
	require.Empty(t, p.Do(t, changed), "a repeated promotion")
	require.Contains(t, p.Do(t, "terraform -chdir="+kubernetesProduction+" show plan"), built["product"])

	said, err = promote(`edit .release/report.json '.finished = "2020-01-01T00:00:00Z"'`)
	require.Error(t, err, "a report that was left over from an earlier release")
	require.Contains(t, said, "--only plan")
	require.Empty(t, p.Do(t, changed))

	said, err = promote(`REGISTRY=$REGISTRY/other`)
	require.NoError(t, err, said)
	require.Contains(t, said, "the plan does not pull product from")
}
