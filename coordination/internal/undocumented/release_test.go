package undocumented_test

import (
	"reflect"
	"runtime/debug"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/undocumented"
)

func TestCheckBuild_AcceptsOnlyReviewedReleases(t *testing.T) {
	t.Parallel()
	require.NoError(t, undocumented.CheckRelease())
	const sdk = "github.com/dbos-inc/dbos-transact-golang"
	with := func(version string, replace *debug.Module) *debug.BuildInfo {
		return &debug.BuildInfo{Path: "shop", Deps: []*debug.Module{{Path: sdk, Version: version, Replace: replace}}}
	}
	test, vendored := &debug.BuildInfo{Path: "shop.test"}, "vendor/"+sdk+"/dbos/dbos.go"
	for name, c := range map[string]struct {
		build           *debug.BuildInfo
		source, refusal string
	}{
		"Vendored":                 {with("v1.7.0", nil), vendored, ""},
		"PatchRelease":             {with("v1.4.1", nil), "", "v1.4.1 was not reviewed"},
		"Commit":                   {with("v1.9.1-0.20261201000000-0123456789ab", nil), "", "was not reviewed"},
		"Workspace":                {with("(devel)", nil), "", "was not reviewed"},
		"ReplacedByAFolder":        {with("v1.4.0", &debug.Module{Path: "../sdk", Version: "(devel)"}), "", "replaced by ../sdk"},
		"ReplacedByAFork":          {with("v1.4.0", &debug.Module{Path: "example.com/sdk", Version: "v1.4.0"}), "", "replaced by example.com/sdk"},
		"PinnedToAReviewedRelease": {with("v1.999.0", &debug.Module{Path: sdk, Version: "v1.9.0"}), "", ""},
		"NoInformationButAPath":    {nil, sdk + "@v1.5.0/dbos/dbos.go", ""},
		"NoInformation":            {nil, vendored, "does not say"},
		"VendoredTest":             {test, vendored, ""},
		"TestOfAnotherRelease":     {test, "/cache/" + sdk + "@v1.999.0/dbos/dbos.go", "v1.999.0 was not reviewed"},
	} {
		if err := undocumented.CheckBuild(c.build, c.source); c.refusal == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, c.refusal, name)
		}
	}
}

func TestAutoUpgrades_ReadsTheSettingWhereTheSDKHasOne(t *testing.T) {
	t.Parallel()
	type entry struct{ autoUpgrade *bool }
	require.True(t, undocumented.AutoUpgrades(entry{new(true)}))
	require.True(t, undocumented.AutoUpgrades(struct{ AutoUpgrade bool }{true}))
	for _, off := range []any{entry{}, entry{new(false)}, dbos.Config{}, dbos.WorkflowRegistryEntry{}} {
		require.False(t, undocumented.AutoUpgrades(off))
	}
	_, inConfig := reflect.TypeFor[dbos.Config]().FieldByName("AutoUpgrade")
	field, _ := reflect.TypeFor[dbos.WorkflowRegistryEntry]().FieldByName("autoUpgrade")
	require.Equal(t, inConfig, field.Type == reflect.TypeFor[*bool]())
}
