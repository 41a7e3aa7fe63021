// Package compat holds what the compatibility checks share: the list of releases, their source trees and their programs.
// Each check is a package below this one. README.md describes them. It is not meant for services.
package compat

import (
	"bytes"
	_ "embed"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

//go:embed releases.yaml
var releasesFile []byte

// Check names one comparison between a release and the checkout.
type Check string

// The checks that releases.yaml may name.
const (
	API        Check = "api"
	Guide      Check = "guide"
	Commands   Check = "commands"
	Settings   Check = "settings"
	Output     Check = "output"
	Terraform  Check = "terraform"
	Addresses  Check = "addresses"
	Migrations Check = "migrations"
	Data       Check = "data"
	Rolling    Check = "rolling"
	// Adopted is Data and Rolling for a plain DBOS application whose database the release adopted.
	Adopted Check = "adopted"
	// Formats is the services' part of Data, for a commit between two releases. It applies only where it is named.
	Formats Check = "formats"
	// Schema installs the SQL of a commit that is older than the services' programs. It applies only where it is named.
	Schema Check = "schema"
)

func allChecks() []Check {
	return []Check{API, Guide, Commands, Settings, Output, Terraform, Addresses, Migrations, Data, Rolling, Adopted, Formats, Schema}
}

// Release is one entry of releases.yaml.
type Release struct {
	Commit string
	// Checks are the checks that apply to this release. Empty means all but Formats and Schema.
	Checks []Check
	// Except are checks of something that the release did not have yet.
	Except []Check
	// Nightly are checks that run only with FORMATS=1, because they are slow and add little to those of a newer release.
	Nightly []Check
	// Accepted maps a difference that a check reports to the reason why it breaks no user.
	Accepted map[Check]map[string]string
}

// Name is the short form of the commit.
func (r Release) Name() string { return r.Commit[:7] }

// Thorough reports whether the checks that only make check runs are wanted too.
func Thorough() bool { return os.Getenv("FORMATS") != "" }

func (r Release) applies(check Check, thorough bool) bool {
	switch {
	case slices.Contains(r.Except, check), slices.Contains(r.Nightly, check) && !thorough:
		return false
	case len(r.Checks) > 0:
		return slices.Contains(r.Checks, check)
	}
	return check != Formats && check != Schema
}

// Releases returns the releases to which a check applies, the newest first. It fails the test if there is none.
func Releases(t testing.TB, check Check) []Release {
	t.Helper()
	all, err := parseReleases(releasesFile)
	require.NoError(t, err, "releases.yaml")
	all = slices.DeleteFunc(all, func(r Release) bool { return !r.applies(check, Thorough()) })
	require.NotEmpty(t, all, "releases.yaml has no release for the check %s", check)
	return all
}

// ForEach runs test as a parallel subtest for each release to which the check applies.
func ForEach(t *testing.T, check Check, test func(t *testing.T, r Release)) {
	t.Helper()
	for _, r := range Releases(t, check) {
		t.Run(r.Name(), func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

func parseReleases(text []byte) ([]Release, error) {
	var all []Release
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&all); err != nil {
		return nil, err
	}
	hash := regexp.MustCompile(`^[0-9a-f]{40}$`)
	for _, r := range all {
		if !hash.MatchString(r.Commit) {
			return nil, fmt.Errorf("commit %q is not a full hash", r.Commit)
		}
		for _, check := range slices.Concat(r.Checks, r.Except, r.Nightly, slices.Collect(maps.Keys(r.Accepted))) {
			if !slices.Contains(allChecks(), check) {
				return nil, fmt.Errorf("release %s names the unknown check %q: use one of %v", r.Name(), check, allChecks())
			}
		}
	}
	return all, nil
}

// Refuse fails the test for each break that releases.yaml does not accept, and for each accepted one that no longer occurs.
func (r Release) Refuse(t testing.TB, check Check, breaks []string) {
	t.Helper()
	for _, line := range r.unaccepted(check, breaks) {
		t.Errorf("since %s: %s", r.Name(), line)
	}
}

func (r Release) unaccepted(check Check, breaks []string) []string {
	accepted := r.Accepted[check]
	lines := slices.DeleteFunc(slices.Clone(breaks), func(line string) bool { return accepted[line] != "" })
	for line := range accepted {
		if !slices.Contains(breaks, line) {
			lines = append(lines, "releases.yaml accepts a difference that no longer occurs: "+line)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}
