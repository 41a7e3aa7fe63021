// Package deploy has the commands that take an application to production: kesita init and kesita release. It is exported only because both
// kesita programs offer them.
// A service's own binary does not, so that it links neither the registry client nor the Terraform libraries.
package deploy

import (
	"fmt"

	"github.com/kesita/platform/worker/operator"
)

// workFolder is where a build and the report of its verification are by default.
const workFolder = ".release"

// Commands returns the commands init and release.
func Commands() []operator.Command {
	return []operator.Command{
		{Group: "Releases", Name: "init", Grammar: initCommand{}, Help: "Write the Terraform roots, the staging test and the GitHub workflow that deploy this module to Kubernetes."},
		{Group: "Releases", Name: "release", Grammar: releaseCommands{}, Help: "Take an image to staging, and promote it to production."},
	}
}

type releaseCommands struct {
	Stage   releaseStageCommand   `cmd:"" help:"Make an image that you have pushed the release of staging."`
	Build   releaseBuildCommand   `cmd:"" help:"Make images that hold only a pure Go program, without a container engine."`
	Key     releaseKeyCommand     `cmd:"" help:"Create a signing key, or take yours, and add it to production's trusted keys."`
	Promote releasePromoteCommand `cmd:"" help:"Sign the images that passed in staging, plan production, check the rules, and save the plan."`
	Push    releasePushCommand    `cmd:"" help:"Bring built images to a registry, by digest, with the login of this machine."`
	Sign    releaseSignCommand    `cmd:"" help:"Sign the report of the staging test with KESITA_SIGNING_KEY, as the evidence of a build."`
	Check   releaseCheckCommand   `cmd:"" help:"Say whether production's release may be applied: its evidence, its images and its plan."`
}

// step reports progress, in lines that also suit the log of a CI job.
func step(s *operator.Session, format string, arguments ...any) {
	_, _ = fmt.Fprintf(s.Stderr, "release: "+format+"\n", arguments...)
}
