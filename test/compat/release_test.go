//go:build integration

package compat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleases_AMistakeInTheFileIsRefused(t *testing.T) {
	t.Parallel()
	entry := "- commit: " + strings.Repeat("a", 40) + "\n"
	for text, want := range map[string]string{
		"- commit: main\n":                   "not a full hash",
		entry + "  checks: [apis]\n":         `unknown check "apis"`,
		entry + "  accepted: {go: {a: b}}\n": `unknown check "go"`,
		entry + "  check: [api]\n":           "field check not found",
	} {
		_, err := parseReleases([]byte(text))
		require.ErrorContains(t, err, want)
	}
}

func TestReleases_OnlyADifferenceWithAReasonIsAccepted(t *testing.T) {
	t.Parallel()
	r := Release{Accepted: map[Check]map[string]string{
		API:  {"explained": "a reason", "unexplained": "", "repaired": "a reason"},
		Data: {"of another check": "a reason"},
	}}
	require.Equal(t,
		[]string{"of another check", "releases.yaml accepts a difference that no longer occurs: repaired", "unexplained"},
		r.unaccepted(API, []string{"explained", "unexplained", "of another check"}))
}

func TestReleases_AShallowCloneIsToldHowToGetThem(t *testing.T) {
	t.Parallel()
	clone := t.TempDir()
	_, err := Run(t.Context(), clone, "git", "clone", "--quiet", "--bare", "--depth=1", "file://"+Checkout(t).Dir, ".")
	require.NoError(t, err)
	releases := Releases(t, Data)
	require.ErrorContains(t, RequireCommit(t.Context(), clone, releases[len(releases)-1].Commit), "git fetch --unshallow")
}

func TestANightlyCheckRunsOnlyInAThoroughRun(t *testing.T) {
	t.Parallel()
	r := Release{Except: []Check{Adopted}, Nightly: []Check{Rolling}}
	require.False(t, r.applies(Rolling, false))
	require.True(t, r.applies(Rolling, true))
	require.True(t, r.applies(Data, false))
	require.False(t, r.applies(Adopted, true))
	require.False(t, r.applies(Formats, true), "it applies only where it is named")
}
