package deploy

import (
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
	"github.com/kesita/platform/worker/operator"
)

type releaseStageCommand struct {
	Image   string   `arg:"" help:"The pushed image, as REGISTRY/NAME:TAG or REGISTRY/NAME@sha256:HEX. Log in to the registry first."`
	To      string   `default:"deploy/staging" placeholder:"DIR" help:"The Terraform root. Default: deploy/staging."`
	Command []string `sep:"none" placeholder:"WORD" help:"What starts the program without a subcommand, in place of ENTRYPOINT and CMD. Repeat it for each word."`
	Arg     []string `sep:"none" placeholder:"WORD" help:"An argument of the worker, in place of those in the image. May be repeated."`
}

// Help implements kong's help.
func (releaseStageCommand) Help() string {
	return "The command reads the image, and writes its digest, its command and its user into the root's release.auto.tfvars.json. " +
		"Images of other names stay in that file. It applies nothing. See docs/release.md."
}

var azureModule = regexp.MustCompile(`/(infra/workers|modules/worker_service)\b`)

// Run implements kong's command.
func (c releaseStageCommand) Run(ctx context.Context, s *operator.Session) error {
	if err := requireRoot("--to", c.To); err != nil {
		return err
	}
	warnOfOtherPins(s, ".", c.To)
	images, err := readImages(c.To)
	if err != nil {
		return operator.Refused(err)
	}
	pushed, err := oci.Open(ctx, c.Image)
	if err != nil {
		return operator.Refused(err)
	}
	step(s, "read %s", pushed.At)
	given := oci.Start{Command: c.Command, Args: c.Arg}
	if slices.ContainsFunc(expressions(c.To, "module", "", "source"), azureModule.MatchString) {
		given.User = oci.OwnUser
	}
	found, err := pushed.Inspect(given)
	if err != nil {
		return operator.Refused(fmt.Errorf("%s cannot be deployed: %w", c.Image, err))
	}
	for _, warning := range append(found.Warnings, c.mismatches(pushed.At.Context(), found.Architectures)...) {
		step(s, "warning: %s", warning)
	}
	done := stagedImage{path.Base(pushed.At.RepositoryStr()), found.Architectures, releasedImage{pushed.At.DigestStr(), found.Start}}
	images[done.Name] = done.releasedImage
	if err := images.write(c.To); err != nil {
		return operator.Refused(err)
	}
	warnIfUnverified(s, c.To, images.digests())
	// A team's own tag may move on to its next build.
	if err := pushed.CopyTo(ctx, pushed.At.Context()); err != nil {
		step(s, "warning: keep the image's tag, because it did not get one that protects it from the registry's clean-up: %v", err)
	}
	return s.Print(done)
}

// mismatches compares an image with what the root's modules say. Either would otherwise show only as a pod that does not start.
func (c releaseStageCommand) mismatches(repository name.Repository, architectures []string) (warnings []string) {
	pulled := literals(expressions(c.To, "module", "", "image"))
	if len(pulled) > 0 && !slices.ContainsFunc(pulled, func(text string) bool {
		parsed, err := name.NewRepository(text)
		return err == nil && parsed.Name() == repository.Name()
	}) {
		warnings = append(warnings, fmt.Sprintf("%s pulls %s; unless that is a mirror, write image = %q and release = var.release there", c.To, pulled[0], repository))
	}
	if wanted := append(literals(expressions(c.To, "module", "", "architecture")), "amd64")[0]; !slices.Contains(architectures, wanted) {
		warnings = append(warnings, fmt.Sprintf("the image runs only on %s nodes; for others, build it with --platform linux/%s", strings.Join(architectures, " or "), wanted))
	}
	return warnings
}

// literals returns the values of those expressions that are plain strings.
func literals(expressions []string) (values []string) {
	for _, text := range expressions {
		if value, err := strconv.Unquote(text); err == nil && !strings.Contains(value, "{") {
			values = append(values, value)
		}
	}
	return values
}

// stagedImage is what stage prints.
type stagedImage struct {
	Name          string   `json:"name"`
	Architectures []string `json:"architectures"`
	releasedImage
}

func (i stagedImage) WriteText(out io.Writer) {
	_, _ = fmt.Fprintf(out, "%s\t%s\narchitectures\t%s\nprogram\t%q\nworker's arguments\t%q\n",
		i.Name, i.Digest, operator.Printable(strings.Join(i.Architectures, ", ")), i.Command, i.Args)
	if i.User != 0 {
		_, _ = fmt.Fprintf(out, "user\t%d\n", i.User)
	}
}
