// Package stamp identifies the running binary.
package stamp

import (
	"cmp"
	"runtime/debug"
)

// Version and Revision are what the linker has set in package worker/app, if the program links that.
//
//nolint:gochecknoglobals // constant once main begins
var (
	Version  string
	Revision string
)

// Read returns the release and the commit. The linker's values take precedence over those that Go records.
func Read() (version, revision string) {
	if info, found := debug.ReadBuildInfo(); found {
		version = info.Main.Version
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				revision = setting.Value
			}
		}
	}
	return cmp.Or(Version, version, "(devel)"), cmp.Or(Revision, revision, "unknown")
}
