package app

import (
	"fmt"
	"runtime"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/stamp"
)

// version and revision are set by the linker when an image is built, because that build has no git
// repository to read them from:
//
//	-ldflags "-X github.com/kesita/platform/worker/app.version=... -X github.com/kesita/platform/worker/app.revision=..."
//
//nolint:gochecknoglobals // the linker can set nothing but a package variable of type string
var version, revision string

//nolint:gochecknoinits // an adopted application may call coordination.NewContext before any function of this package
func init() { stamp.Version, stamp.Revision = version, revision }

// Build identifies a binary. [ReadBuild] returns that of the running program.
type Build struct {
	// Version is the release, and Revision is the commit. If the binary does not record them, they
	// are "(devel)" and "unknown".
	Version  string `json:"version"`
	Revision string `json:"revision"`
	Go       string `json:"go"`
	// SDK is the release of DBOS, and Catalog is the version of the DBOS tables that this release
	// needs.
	SDK     string `json:"sdk"`
	Catalog int    `json:"catalog"`
}

// ReadBuild describes the running binary. Values that the linker set take precedence over the build
// information that Go records.
func ReadBuild() Build {
	b := Build{Go: runtime.Version(), SDK: journal.SDKVersion(), Catalog: journal.Catalog()}
	b.Version, b.Revision = stamp.Read()
	return b
}

// String returns all fields in one line, as --version prints them.
func (b Build) String() string {
	return fmt.Sprintf("%s (revision %s, %s, DBOS %s, catalog %d)", b.Version, b.Revision, b.Go, b.SDK, b.Catalog)
}
