// Package reviewed lists the releases of DBOS Go that Kesita has been reviewed with.
package reviewed

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Release is a release of DBOS Go.
type Release struct {
	Version string
	// Catalog is the number of its last migration, and Migrations is the Digest of all of them.
	Catalog    int
	Migrations string
}

// Releases returns the reviewed releases, oldest first. docs/internals.md says how to admit another.
func Releases() []Release {
	return []Release{
		{"v1.4.0", 113, "bfbc1b8a43a81d5e"},
		{"v1.5.0", 121, "ddb9434a1af35a5a"},
		{"v1.6.0", 123, "0174bd42ce2a9740"},
		{"v1.7.0", 123, "16fbc09f2f958cbe"},
		{"v1.8.0", 125, "92d1e75df0d08900"},
		{"v1.9.0", 130, "1c2f71ffe8f7d918"},
	}
}

// Digest identifies the statements with which a release creates its catalog.
func Digest(statements []string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(statements, "\n"))))
}

// Versions returns the version of each release.
func Versions() (versions []string) {
	for _, r := range Releases() {
		versions = append(versions, r.Version)
	}
	return versions
}

// FirstWith returns the version of the first release that has this catalog, or "" if none has.
func FirstWith(catalog int) string {
	for _, r := range Releases() {
		if r.Catalog == catalog {
			return r.Version
		}
	}
	return ""
}
