// Package deploy has the commands that take an application to production: kesita init and kesita release. Both kesita programs offer
// them. A service's own binary does not, so that it links neither the registry client nor the Terraform libraries.
package deploy

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/kesita/platform/worker/operator"
)

// workFolder is where a build and the report of its verification are by default.
const workFolder = ".release"

// Commands returns the commands init and release.
func Commands() []operator.Command {
	return []operator.Command{
		{Group: "Releases", Name: "init", Grammar: initCommand{}, Help: "Write the Terraform roots, the staging test and the GitHub workflow that deploy this module to Kubernetes."},
		{Group: "Releases", Name: "release", Grammar: releaseCommands{}, Help: "Build images, and promote them from staging to production."},
	}
}

type releaseCommands struct {
	Build   releaseBuildCommand   `cmd:"" help:"Make images of a source tree: the same tree gives the same digests."`
	Promote releasePromoteCommand `cmd:"" help:"Sign and push a verified build, plan production, check the rules, and save the plan."`
	Push    releasePushCommand    `cmd:"" help:"Bring built images to a registry, by digest, with the login of this machine."`
	Sign    releaseSignCommand    `cmd:"" help:"Sign the report of the staging test with KESITA_SIGNING_KEY, as the evidence of a build."`
	Check   releaseCheckCommand   `cmd:"" help:"Say whether production's release may be applied: its evidence, its images and its plan. KESITA_TRUSTED_KEYS has the public keys."`
}

// step reports progress, in lines that also suit the log of a CI job.
func step(s *operator.Session, format string, arguments ...any) {
	_, _ = fmt.Fprintf(s.Stderr, "release: "+format+"\n", arguments...)
}

// requireRoot refuses a folder that is not a Terraform root. flag is the flag that names it.
func requireRoot(flag, folder string) error {
	files, _ := os.ReadDir(folder) // a folder that cannot be read has no files
	for _, file := range files {
		for _, pattern := range []string{"*.tf", "*.tf.json"} {
			if matches, _ := filepath.Match(pattern, file.Name()); matches {
				return nil
			}
		}
	}
	return operator.Refused(fmt.Errorf("%s has no Terraform files; name the root with %s, or create it with kesita init", folder, flag))
}
