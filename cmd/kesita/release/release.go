// Package release decides for kesita release check whether a release may go to production, and applications do not need it. It reads
// files and a registry, and changes nothing: git has the history, Terraform plans and applies, and the workflows in .github say when.
// See docs/release.md.
package release

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/signature"
)

// File says which images run. It is in the workers' folder of each environment, and in the folder of a build.
const File = "release.auto.tfvars.json"

// Digests are the images of a release, by the name of their program.
type Digests map[string]string

// Read reads the File of a folder.
func Read(folder string) (Digests, error) {
	var file struct {
		Release struct {
			Images map[string]struct{ Digest string }
		}
	}
	err := read(&file, folder, File)
	digests := Digests{}
	for name, one := range file.Release.Images {
		digests[name] = one.Digest
	}
	return digests, err
}

// Write writes the File of a folder.
func (d Digests) Write(folder string) error {
	images := map[string]any{}
	for name, digest := range d {
		images[name] = map[string]any{"digest": digest}
	}
	text, err := json.MarshalIndent(map[string]any{"release": map[string]any{"images": images}}, "", "  ")
	if err != nil {
		return fmt.Errorf("write the release: %w", err)
	}
	return os.WriteFile(filepath.Join(folder, File), append(text, '\n'), 0o644)
}

func (d Digests) list() string {
	var images []string
	for _, name := range slices.Sorted(maps.Keys(d)) {
		images = append(images, name+"@"+d[name])
	}
	return cmp.Or(strings.Join(images, ", "), "no image")
}

// Verdict is what Check found. A release without refusals may be applied.
type Verdict struct {
	// Evidence is empty unless a trusted key signed it.
	Evidence Evidence  `json:"evidence"`
	Refusals []Refusal `json:"refusals"`
	// Replacements are set by a Check without refusals.
	Replacements []Replacement `json:"replacements,omitempty"`
}

// Refusal is one breach of a rule of docs/release.md.
type Refusal struct {
	Rule   string `json:"rule"`
	Reason string `json:"reason"`
}

func (v *Verdict) refuse(rule, format string, arguments ...any) {
	v.Refusals = append(v.Refusals, Refusal{rule, fmt.Sprintf(format, arguments...)})
}

// Tree says where a repository keeps its Terraform configurations.
type Tree struct {
	// Root is the root of the repository.
	Root string
	// Staging and Production are the folders that call infra/workers or infra/kubernetes. They default
	// to environments/NAME/workers below Root, and to environments/kubernetes/NAME if the plans
	// deploy to Kubernetes.
	Staging, Production string
	// AcceptUnlocatedEvidence lets evidence of the first format promote a release on Azure, although
	// it does not record where the tests ran. By default they ran against the simulation of Azure.
	// The evidence must still be signed by a trusted key, and satisfy all other rules.
	AcceptUnlocatedEvidence bool
	// earlierEvidence is a pointer, so that trees can be compared.
	earlierEvidence *[]string
}

// WithEarlierEvidence returns the tree with files that hold the evidence of images which are kept for
// earlier versions. They are needed only where git has no history of production's EvidenceFile.
func (t Tree) WithEarlierEvidence(files ...string) Tree {
	t.earlierEvidence = &files
	return t
}

// Check is Tree.Check for a repository with the default folders.
func Check(ctx context.Context, root, registry string, plans []string, trusted signature.Trusted) (Verdict, error) {
	return Tree{Root: root}.Check(ctx, registry, plans, trusted)
}

// Check judges the release that the tree names for production: its evidence, its images in production's registry, and plans, which are
// files that terraform show -json wrote. The plans decide the platform, and only evidence from that platform's staging
// counts. An error says that a file of the tree or a plan cannot be read. A repository without a copy of the modules must have run
// terraform init in Production, because the list of alerts comes from them.
func (t Tree) Check(ctx context.Context, registry string, plans []string, trusted signature.Trusted) (Verdict, error) {
	v := Verdict{Refusals: []Refusal{}}
	planned, err := readPlans(plans)
	if err != nil {
		return v, err
	}
	platform := platformOf(planned)
	t.Staging = cmp.Or(t.Staging, t.defaultFolder(platform, "staging"))
	t.Production = cmp.Or(t.Production, t.defaultFolder(platform, "production"))
	digests, err := Read(t.Production)
	if err != nil {
		return v, err
	}
	stagings, err := t.allStagings(ctx)
	if err != nil {
		return v, err
	}
	gate := evidenceGate{platform, stagings, trusted, t.AcceptUnlocatedEvidence}
	v.checkEvidence(t, gate, digests)
	for _, name := range slices.Sorted(maps.Keys(v.deployed(digests))) {
		v.checkSigned(ctx, registry, name, digests[name], trusted)
	}
	reviewed, err := v.checkPlans(t, platform, digests, planned)
	if err != nil {
		return v, err
	}
	earlier, err := t.allEvidence(ctx)
	if err != nil {
		return v, err
	}
	if v.checkKept(ctx, earlier, gate, registry, reviewed.kept); len(v.Refusals) == 0 {
		v.Replacements = reviewed.replacements(ctx, registry, gate, earlier)
	}
	return v, nil
}

func (t Tree) defaultFolder(platform, environment string) string {
	if platform == PlatformKubernetes {
		return filepath.Join(t.Root, "environments", "kubernetes", environment)
	}
	return filepath.Join(t.Root, "environments", environment, "workers")
}

// alertModule returns the folder of the module with a platform's alerts: the one that terraform init
// installed for production, else the repository's own.
func (t Tree) alertModule(platform string) string {
	name := "modules/operations"
	if platform == PlatformKubernetes {
		name = "modules/kubernetes_alerts"
	}
	var installed struct{ Modules []struct{ Dir string } }
	_ = read(&installed, t.Production, ".terraform", "modules", "modules.json") // there is none before terraform init
	for _, module := range installed.Modules {
		if strings.HasSuffix(module.Dir, name) {
			return filepath.Join(t.Production, module.Dir)
		}
	}
	return filepath.Join(t.Root, name)
}

func read(value any, path ...string) error {
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, value); err != nil {
		return fmt.Errorf("read %s: %w", filepath.Join(path...), err)
	}
	return nil
}
