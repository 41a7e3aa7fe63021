package release_test

import (
	"crypto/ed25519"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

// promoteWithSeed signs a report that shop has run, for a build of shop and seed, and checks a plan. It returns the broken rules.
func promoteWithSeed(t *testing.T, notDeployed []string, changes ...object) (rules []string) {
	root := t.TempDir()
	for name, content := range map[string]any{
		"plan.json":                      object{"complete": true, "resource_changes": append(changes, app("shop"), alert())},
		"foundation.auto.tfvars.json":    object{"foundation": object{"database": object{"resource_id": "/server"}}},
		"modules/operations/alerts.json": object{"live_replicas": object{}},
		"report.json": release.Evidence{
			ResourceManager: "https://management.azure.com", Database: "/server",
			Digests: release.Digests{"shop": digest()}, NotDeployed: notDeployed, Passed: map[string]bool{"Works": true},
		},
	} {
		text, err := json.Marshal(content)
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), text, 0o600))
	}
	require.NoError(t, release.Digests{"shop": digest(), "seed": digest()}.Write(root))
	verdict, err := release.Sign(filepath.Join(root, "report.json"), root, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	require.NoError(t, err)
	if len(verdict.Refusals) == 0 {
		tree := release.Tree{Root: root, Staging: root, Production: root}
		verdict, err = tree.Check(t.Context(), "no registry", []string{filepath.Join(root, "plan.json")}, trusting(0))
		require.NoError(t, err)
	}
	for _, refusal := range verdict.Refusals {
		if refusal.Rule != "image-signed" {
			rules = append(rules, refusal.Rule)
		}
	}
	return slices.Compact(rules)
}

func TestNotDeployed_AnImageMayBeBuiltButNotRunInProduction(t *testing.T) {
	t.Parallel()
	seed := []string{"seed"}
	require.Empty(t, promoteWithSeed(t, seed))
	require.Equal(t, []string{"evidence-digests"}, promoteWithSeed(t, nil), "the report is of a build without seed")
	require.Equal(t, []string{"plan-replicas"}, promoteWithSeed(t, seed, deletedWorker("seed")), "production would lose a service")
	for _, use := range []object{app("seed"), job("seed"), kept("kubernetes_cron_job_v1", running("seed"))} {
		require.Equal(t, []string{"plan-digests"}, promoteWithSeed(t, seed, use), use["type"])
	}
}
