package deploy

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/cmd/kesita/signature"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/operator"
)

func signingKey(s *operator.Session) (ed25519.PrivateKey, error) {
	key, err := signature.ParseKey(s.Getenv(variables.SigningKey))
	if err != nil {
		return nil, operator.Refused(fmt.Errorf("read %s: %w", variables.SigningKey, err))
	}
	return key, nil
}

type releaseSignCommand struct {
	From   string `required:"" type:"path" placeholder:"DIR" help:"Folder that release build wrote. It gets evidence.json."`
	Report string `default:".release/report.json" type:"path" placeholder:"FILE" help:"What the staging test wrote. Default: .release/report.json."`
}

// Run implements kong's command.
func (c releaseSignCommand) Run(s *operator.Session) error {
	key, err := signingKey(s)
	if err != nil {
		return err
	}
	verdict, err := release.Sign(c.Report, c.From, key)
	return concludeRelease(s, verdict, err)
}

type releaseCheckCommand struct {
	Source   string   `default:"." type:"path" placeholder:"DIR" help:"Root of the source tree. Default: here."`
	Plan     []string `required:"" placeholder:"FILE" help:"Production's plan, from terraform show -json: that of the workers, and once more for that of the foundation if it changes."`
	Registry string   `required:"" placeholder:"HOST" help:"Production's registry, with its path if it has one; az acr login or docker login comes before."`

	Production string `type:"path" placeholder:"DIR" help:"Terraform folder of production's workers. Default: environments/production/workers in the source tree, or environments/kubernetes/production for a plan that deploys to Kubernetes."`
	Staging    string `type:"path" placeholder:"DIR" help:"Terraform folder of staging's workers. Default: environments/staging/workers in the source tree, or environments/kubernetes/staging for a plan that deploys to Kubernetes."`

	EarlierEvidence []string `type:"path" placeholder:"FILE" help:"The evidence.json of a release whose image is kept for an earlier version. Default: it is looked for in git's history."`

	AcceptUnlocatedEvidence bool `help:"Accept signed evidence of kesita release verify for Azure, although it does not record where the tests ran."`
}

// Run implements kong's command.
func (c releaseCheckCommand) Run(ctx context.Context, s *operator.Session) error {
	trusted, err := signature.ParseTrusted(s.Getenv(variables.TrustedKeys))
	if err != nil {
		return operator.Refused(fmt.Errorf("read %s: %w", variables.TrustedKeys, err))
	}
	tree := release.Tree{
		Root: c.Source, Staging: c.Staging, Production: c.Production,
		AcceptUnlocatedEvidence: c.AcceptUnlocatedEvidence,
	}.WithEarlierEvidence(c.EarlierEvidence...)
	verdict, err := tree.Check(ctx, c.Registry, c.Plan, trusted)
	return concludeRelease(s, verdict, err)
}

// concludeRelease shows a verdict, and ends with 1 if it has refusals.
func concludeRelease(s *operator.Session, v release.Verdict, err error) error {
	if err != nil {
		return operator.Refused(err)
	}
	if err := s.Print(releaseVerdict(v)); err != nil || len(v.Refusals) == 0 {
		return err
	}
	return operator.ExitStatus(operator.ExitFailedWork)
}

type releaseVerdict release.Verdict

func (v releaseVerdict) WriteText(out io.Writer) {
	for _, one := range v.Refusals {
		_, _ = fmt.Fprintf(out, "refused\t%s\t%s\n", one.Rule, operator.Printable(one.Reason))
	}
	if len(v.Refusals) > 0 {
		_, _ = fmt.Fprintln(out, "What to do about each: docs/release.md#rules")
		return
	}
	e := v.Evidence
	_, _ = fmt.Fprintf(out, "passed\t%d tests of %s, at %s\n", len(e.Passed), operator.Printable(shortRevision(e.Revision)), e.Finished.Format(time.RFC3339))
	switch {
	case e.Platform == release.PlatformKubernetes:
		_, _ = fmt.Fprintf(out, "against\tKubernetes\nnamespace\t%s (%s)\n", operator.Printable(e.Namespace.Name), operator.Printable(e.Namespace.UID))
	case e.Environment != "":
		_, _ = fmt.Fprintln(out, "against\tnot recorded")
	default:
		_, _ = fmt.Fprintf(out, "against\t%s\ndatabase\t%s\n", operator.Printable(e.ResourceManager), operator.Printable(e.Database))
	}
	for _, name := range slices.Sorted(maps.Keys(e.Digests)) {
		_, _ = fmt.Fprintf(out, "%s\t%s\n", name, e.Digests[name])
	}
}

// shortRevision abbreviates a commit's hash, and keeps the mark of uncommitted changes.
func shortRevision(revision string) string {
	commit := strings.TrimSuffix(revision, "-dirty")
	return fmt.Sprintf("%.12s%s", commit, revision[len(commit):])
}
