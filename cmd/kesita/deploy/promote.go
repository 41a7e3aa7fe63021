package deploy

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/cmd/kesita/signature"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/operator"
)

// planFile is the name of the checked plan in production's root.
const planFile = "plan"

type releasePromoteCommand struct {
	Registry   string `required:"" placeholder:"HOST" help:"Production's registry, with its path if it has one. Log in to it first."`
	Key        string `type:"path" placeholder:"FILE" help:"The private signing key. Default: the text in KESITA_SIGNING_KEY."`
	From       string `default:".release" placeholder:"DIR" help:"Folder that release build wrote. Default: .release."`
	Report     string `default:".release/report.json" placeholder:"FILE" help:"What the staging test wrote. Default: .release/report.json."`
	Staging    string `placeholder:"DIR" help:"Terraform root of staging's workers. Default: that of production, with staging in place of production."`
	Production string `default:"deploy/production" placeholder:"DIR" help:"Terraform root of production's workers. Default: deploy/production."`
	Only       string `enum:",sign,plan" default:"" placeholder:"sign|plan" help:"sign: sign and push the build, and write it into production's root, without Terraform. plan: plan and check the release that the root already names, as for a rollback."`

	EarlierEvidence []string `type:"path" placeholder:"FILE" help:"The evidence.json of a release whose image is kept for an earlier version. Default: it is looked for in git's history."`
}

// Help implements kong's help.
func (releasePromoteCommand) Help() string {
	return "The command applies nothing, and is safe to repeat. If it fails, production's root names the same release as before, and has no saved plan. " +
		"It trusts the public keys in KESITA_TRUSTED_KEYS or, without that variable, the signing key. See docs/release.md."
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
	key, trusted, err := c.keys(s)
	if err != nil {
		return operator.Refused(err)
	}
	restore, err := backUp(c.Production, release.File, release.EvidenceFile)
	if err != nil {
		return operator.Refused(err)
	}
	var done promotion
	if c.Only != "plan" {
		done.Verdict, err = c.sign(ctx, s, key)
	}
	if c.Only != "sign" && err == nil && len(done.Refusals) == 0 {
		done, err = c.plan(ctx, s, trusted)
	}
	if err != nil || len(done.Refusals) > 0 {
		// A plain terraform apply would deploy a refused release that stayed in the root.
		return concludeRelease(s, done.Verdict, errors.Join(err, restore()))
	}
	if err := s.Print(done); err != nil || done.Plan == "" {
		return err
	}
	step(s, "read the plan, and apply it with: terraform -chdir=%s apply %s", c.Production, planFile)
	return nil
}

// keys returns the signing key, which is nil if it is not needed, and the keys whose signatures count.
func (c releasePromoteCommand) keys(s *operator.Session) (key ed25519.PrivateKey, trusted signature.Trusted, err error) {
	if text := s.Getenv(variables.TrustedKeys); text != "" {
		if trusted, err = signature.ParseTrusted(text); err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", variables.TrustedKeys, err)
		}
		if c.Only == "plan" {
			return nil, trusted, nil
		}
	}
	text := []byte(s.Getenv(variables.SigningKey))
	switch {
	case strings.Contains(c.Key, "PRIVATE KEY"): // the error of ReadFile would print it
		return nil, nil, fmt.Errorf("--key takes the name of a file; put the key's text into %s", variables.SigningKey)
	case c.Key != "":
		text, err = os.ReadFile(c.Key)
	case len(text) == 0 && c.Only == "plan":
		return nil, nil, fmt.Errorf("no key to check the signatures with: set %s, or name the signing key with --key", variables.TrustedKeys)
	}
	if err == nil {
		key, err = signature.ParseKey(string(text))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the signing key from --key or %s: %w", variables.SigningKey, err)
	}
	if public, is := key.Public().(ed25519.PublicKey); is && trusted == nil {
		trusted = signature.Trusted{public}
	}
	return key, trusted, nil
}

// sign signs the report and the images that it is about, pushes those, and makes them the release of production's root.
func (c releasePromoteCommand) sign(ctx context.Context, s *operator.Session, key ed25519.PrivateKey) (release.Verdict, error) {
	built, err := readBuild(c.From)
	if err != nil {
		return release.Verdict{}, err
	}
	if !exists(c.Report) {
		return release.Verdict{}, fmt.Errorf("there is no report %s; the staging test writes it (docs/verify.md)", c.Report)
	}
	verdict, err := release.Sign(c.Report, c.From, key)
	if err != nil || len(verdict.Refusals) > 0 {
		return verdict, err
	}
	if verdict.Evidence.Finished.Before(testedAt(c.Production)) {
		return verdict, fmt.Errorf("%s is older than the evidence in %s, so production would return to an earlier build. "+
			"To plan the release that it names now, add --only plan", c.Report, c.Production)
	}
	tested := verdict.Evidence.Digests
	for name := range built.Images {
		if tested[name] == "" {
			delete(built.Images, name)
		}
	}
	if _, err := built.push(ctx, s, c.From, c.Registry, key); err != nil {
		return verdict, err
	}
	evidence, err := os.ReadFile(filepath.Join(c.From, release.EvidenceFile))
	if err != nil {
		return verdict, err
	}
	return verdict, errors.Join(tested.Write(c.Production), os.WriteFile(filepath.Join(c.Production, release.EvidenceFile), evidence, 0o644))
}

// testedAt returns when the tests of a root's release finished, or zero if it has no evidence that says so. It checks no
// signature, because the time can only cause a refusal.
func testedAt(root string) time.Time {
	var envelope struct {
		Payload []byte `json:"payload"`
	}
	var evidence release.Evidence
	sealed, err := os.ReadFile(filepath.Join(root, release.EvidenceFile))
	if err != nil || json.Unmarshal(sealed, &envelope) != nil || json.Unmarshal(envelope.Payload, &evidence) != nil {
		return time.Time{}
	}
	return evidence.Finished
}

// plan plans production and checks the rules. The plan appears in production's root only once it has passed.
func (c releasePromoteCommand) plan(ctx context.Context, s *operator.Session, trusted signature.Trusted) (done promotion, err error) {
	if !exists(filepath.Join(c.Production, release.File)) {
		return done, fmt.Errorf("%s names no release yet; promote a build first", c.Production)
	}
	if err := c.recordStagingNamespace(ctx, s); err != nil {
		return done, err
	}
	warnOfOtherPins(s, ".", c.Production)
	temporary, err := os.MkdirTemp("", "kesita-plan-")
	if err != nil {
		return done, err
	}
	defer func() { _ = os.RemoveAll(temporary) }() // the result does not depend on it
	unchecked, asJSON := filepath.Join(temporary, planFile), filepath.Join(temporary, "plan.json")

	step(s, "plan %s; if its state is locked, this waits for up to %s", c.Production, lockTimeout)
	text, document, err := planRoot(ctx, c.Production, unchecked, s.Stderr)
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
		if image := strings.TrimSuffix(c.Registry, "/") + "/" + name + "@" + digest; !bytes.Contains(document, []byte(image)) {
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

// recordStagingNamespace copies the identity of a namespace that Terraform has created from staging's state into its root. Later
// promotions then need no access to staging.
func (c releasePromoteCommand) recordStagingNamespace(ctx context.Context, s *operator.Session) error {
	file := filepath.Join(c.Staging, release.NamespaceFile)
	if exists(file) || exists(filepath.Join(c.Staging, "foundation.auto.tfvars.json")) {
		return nil
	}
	if err := requireRoot("--staging", c.Staging); err != nil {
		return err
	}
	namespace, err := readNamespace(ctx, c.Staging)
	if err != nil {
		return fmt.Errorf("%s is missing, and staging's state does not say which namespace it has: %w", file, err)
	}
	text, err := json.MarshalIndent(namespace, "", "  ")
	if err != nil {
		return err
	}
	step(s, "only tests in the namespace %s count from now on; commit %s", namespace.Name, file)
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

func readNamespace(ctx context.Context, folder string) (namespace release.Namespace, err error) {
	terraform, err := initRoot(ctx, folder)
	if err != nil {
		return namespace, err
	}
	outputs, err := terraform.Output(ctx)
	if err != nil {
		return namespace, err
	}
	if json.Unmarshal(outputs["namespace"].Value, &namespace) != nil || namespace.UID == "" {
		return namespace, errors.New(`apply staging with an output "namespace" that has its name and uid`)
	}
	return namespace, nil
}

// backUp returns a function that gives files of a folder their present content again, and removes those that do not exist now.
func backUp(folder string, names ...string) (restore func() error, err error) {
	contents := map[string][]byte{}
	for _, name := range names {
		file := filepath.Join(folder, name)
		if contents[file], err = os.ReadFile(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return func() (err error) {
		for file, content := range contents {
			if content == nil {
				err = errors.Join(err, removeIfPresent(file))
			} else {
				err = errors.Join(err, os.WriteFile(file, content, 0o644))
			}
		}
		return err
	}, nil
}

func removeIfPresent(file string) error {
	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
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
