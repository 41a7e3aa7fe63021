package deploy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/cmd/kesita/signature"
	"github.com/kesita/platform/internal/tfprogram"
	"github.com/kesita/platform/worker/operator"
)

// planFile is the name of the checked plan in production's root.
const planFile = "plan"

type releasePromoteCommand struct {
	Registry   string `required:"" placeholder:"HOST" help:"Production's registry, with its path if it has one. Log in to it first."`
	Key        string `type:"path" placeholder:"FILE" help:"The private signing key. Default: the text in KESITA_SIGNING_KEY."`
	From       string `default:".release" placeholder:"DIR" help:"Folder that release build wrote, to promote only that build. Default: .release if it has the tested images, and else staging's registry."`
	Report     string `default:".release/report.json" placeholder:"FILE" help:"What the staging test wrote. Default: .release/report.json."`
	Staging    string `placeholder:"DIR" help:"Terraform root of staging's workers. Default: that of production, with staging in place of production."`
	Production string `default:"deploy/production" placeholder:"DIR" help:"Terraform root of production's workers. Default: deploy/production."`
	Only       string `enum:",sign,plan" default:"" placeholder:"sign|plan" help:"sign: sign and push the images, and write them into production's root, without Terraform. plan: plan and check the release that the root already names, as for a rollback."`

	StagingRegistry string   `placeholder:"HOST" help:"The registry to copy the images from, with its path if it has one. Default: the one that staging pulled from."`
	EarlierEvidence []string `type:"path" placeholder:"FILE" help:"The evidence.json of a release whose image is kept for an earlier version. Default: it is looked for in git's history."`
}

// Help implements kong's help.
func (releasePromoteCommand) Help() string {
	return "The command applies nothing, and is safe to repeat. If it fails, production's root names the same release as before, and has no saved plan. " +
		"It trusts the public keys in trusted-keys.pub of production's root, unless KESITA_TRUSTED_KEYS names others. See docs/release.md."
}

// Run implements kong's command.
func (c releasePromoteCommand) Run(ctx context.Context, s *operator.Session) error {
	// A closed terminal must also let Terraform release its lock, and the root be restored.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	if err := requireRoot("--production", c.Production); err != nil {
		return err
	}
	// Nobody must take the plan of an earlier run for the result of this one.
	if err := removeIfPresent(filepath.Join(c.Production, planFile)); err != nil {
		return operator.Refused(err)
	}
	if at := strings.LastIndex(c.Production, "production"); c.Staging == "" && at >= 0 {
		c.Staging = c.Production[:at] + strings.Replace(c.Production[at:], "production", "staging", 1)
	} else if c.Staging == "" && c.Only != "sign" {
		return operator.Refused(errors.New("name staging's Terraform root with --staging"))
	}
	keys, err := c.keys(ctx, s)
	if err != nil {
		return operator.Refused(err)
	}
	restore, err := backUp(c.Production, release.File, release.EvidenceFile)
	if err != nil {
		return operator.Refused(err)
	}
	var done promotion
	if c.Only != "plan" {
		done.Verdict, err = c.sign(ctx, s, keys.signing)
	}
	if c.Only != "sign" && err == nil && len(done.Refusals) == 0 {
		done, err = c.plan(ctx, s, keys.trusted)
	}
	if err != nil || len(done.Refusals) > 0 {
		// A plain terraform apply would deploy a refused release that stayed in the root.
		return concludeRelease(s, done.Verdict, errors.Join(err, restore()))
	}
	return c.finish(s, done, keys)
}

func (c releasePromoteCommand) finish(s *operator.Session, done promotion, keys promotionKeys) error {
	if keys.unlisted {
		if _, err := trust(c.Production, keys.trusted[0]); err != nil {
			return err
		}
		step(s, "only the keys in %s count from now on; commit that file by itself, so that no rollback reverts it", filepath.Join(c.Production, trustedFile))
	}
	if err := s.Print(done); err != nil || done.Plan == "" {
		return err
	}
	step(s, "read the plan, and apply it with: %s -chdir=%s apply %s", tfprogram.For(c.Production, c.Staging), c.Production, planFile)
	return nil
}

// plan plans production and checks the rules. The plan appears in production's root only once it has passed.
func (c releasePromoteCommand) plan(ctx context.Context, s *operator.Session, trusted signature.Trusted) (done promotion, err error) {
	if !exists(filepath.Join(c.Production, release.File)) {
		return done, fmt.Errorf("%s names no release yet; promote one first", c.Production)
	}
	if !signedEvidence(c.Production).StagingChecked && !exists(filepath.Join(c.Staging, release.NamespaceFile)) {
		if err := c.recordStagingNamespace(ctx, s); err != nil {
			step(s, "warning: %v", err) // git may still know, and otherwise the check refuses
		}
	}
	warnOfOtherPins(s, ".", c.Production)
	temporary, err := os.MkdirTemp("", "kesita-plan-")
	if err != nil {
		return done, err
	}
	defer func() { _ = os.RemoveAll(temporary) }() // the result does not depend on it
	unchecked, asJSON := filepath.Join(temporary, planFile), filepath.Join(temporary, "plan.json")

	step(s, "plan %s; if its state is locked, this waits for up to %s", c.Production, lockTimeout)
	text, document, err := planRoot(ctx, tfprogram.For(c.Production, c.Staging), c.Production, unchecked, s.Stderr)
	if err != nil {
		return done, err
	}
	if err := os.WriteFile(asJSON, document, 0o600); err != nil {
		return done, err
	}
	tree := release.Tree{Root: ".", Staging: c.Staging, Production: c.Production}.WithEarlierEvidence(c.EarlierEvidence...)
	if done.Verdict, err = tree.Check(ctx, c.Registry, []string{asJSON}, trusted); err != nil || len(done.Refusals) > 0 {
		return done, err
	}
	for name, digest := range done.Evidence.Digests {
		image := "/" + name + "@" + digest
		if bytes.Contains(document, []byte(image)) && !bytes.Contains(document, []byte(strings.TrimSuffix(c.Registry, "/")+image)) {
			step(s, "warning: the plan does not pull %s from %s; unless its registry mirrors that one, the apply will fail", name, c.Registry)
		}
	}
	saved, err := os.ReadFile(unchecked)
	if err != nil {
		return done, err
	}
	done.Plan, done.Changes = filepath.Join(c.Production, planFile), text
	return done, os.WriteFile(done.Plan, saved, 0o600)
}

// promotion is what promote prints.
type promotion struct {
	release.Verdict
	// Plan is the file of the saved plan, and Changes is Terraform's text of it. Both are empty after --only sign.
	Plan    string `json:"plan"`
	Changes string `json:"changes"`
}

func (p promotion) WriteText(out io.Writer) {
	_, _ = io.WriteString(out, p.Changes)
	releaseVerdict(p.Verdict).WriteText(out)
}
