package undocumented

import (
	"fmt"
	"reflect"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/internal/reviewed"
)

const sdkModule = "github.com/dbos-inc/dbos-transact-golang"

var cachedRelease = regexp.MustCompile(regexp.QuoteMeta(sdkModule) + `@([^/]+)/`)

// CheckRelease returns an error unless the linked SDK is a release that was reviewed. Another one
// may have the same tables and still break what this package relies on.
func CheckRelease() error {
	build, _ := debug.ReadBuildInfo() // nil if there is none
	function := runtime.FuncForPC(reflect.ValueOf(dbos.NewContext).Pointer())
	source, _ := function.FileLine(function.Entry())
	return CheckBuild(build, source)
}

// CheckBuild is CheckRelease for a binary with this build information, which may be nil, in which a
// file of the SDK has the path source.
//
// The list of modules decides, also for a vendored build. Without it, the path may show the release.
// A test binary that reveals no release is accepted, because the program itself will be checked.
func CheckBuild(build *debug.BuildInfo, source string) error {
	if build == nil {
		build = &debug.BuildInfo{}
	}
	var release string
	if i := slices.IndexFunc(build.Deps, func(m *debug.Module) bool { return m.Path == sdkModule }); i >= 0 {
		module := build.Deps[i]
		if module.Replace != nil {
			module = module.Replace
		}
		if module.Path != sdkModule {
			return fmt.Errorf("DBOS Go is replaced by %s, which was not reviewed", module.Path)
		}
		release = module.Version
	} else if match := cachedRelease.FindStringSubmatch(source); match != nil {
		release = match[1]
	}
	switch {
	case slices.Contains(reviewed.Versions(), release), release == "" && strings.HasSuffix(build.Path, ".test"):
		return nil
	case release == "":
		return fmt.Errorf("this binary does not say which release of %s it contains", sdkModule)
	}
	return fmt.Errorf("DBOS Go %s was not reviewed, only %s", release, strings.Join(reviewed.Versions(), ", "))
}
