package deploy

import (
	"context"
	"path/filepath"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/worker/operator"
)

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
	root := c.Production
	if root == "" {
		if root = filepath.Join(c.Source, "environments/kubernetes/production"); !exists(filepath.Join(root, trustedFile)) {
			root = filepath.Join(c.Source, "environments/production/workers")
		}
	}
	trusted, _, err := trustedKeys(ctx, s, root)
	if err != nil {
		return operator.Refused(err)
	}
	tree := release.Tree{
		Root: c.Source, Staging: c.Staging, Production: c.Production,
		AcceptUnlocatedEvidence: c.AcceptUnlocatedEvidence,
	}.WithEarlierEvidence(c.EarlierEvidence...)
	verdict, err := tree.Check(ctx, c.Registry, c.Plan, trusted)
	return concludeRelease(s, verdict, err)
}
