//go:build integration

package deploy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/release/actions"
)

// The programs only say their names here. make guide runs the script against a cluster.
func TestInit_TheScriptForPrometheusRunsTheProgramThatInitializedTheRoot(t *testing.T) {
	m := newTeam(t)
	m.Do(t, `kesita init --adopted shop --workflow w --queue q --context none --registry "$REGISTRY" --prometheus http://localhost --database-host db --connections 400`)
	for _, program := range []string{"terraform", "tofu", "kubectl"} {
		actions.Write(t, "#!/bin/sh\necho "+program+"\n", m.Kept, "bin/"+program)
	}
	for program, inLock := range map[string]string{"terraform": "terraform", "tofu": "opentofu"} {
		actions.Write(t, inLock, m.Root, "deploy/staging/.terraform.lock.hcl")
		m.Do(t, `sh deploy/staging/prometheus.sh "$KEPT"`)
		require.Equal(t, program+"\n", actions.Read(t, m.Kept, "kesita-shop-staging-shop.scrape.yml"))
	}
}
