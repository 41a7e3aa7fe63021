package release

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/cmd/kesita/signature"
)

// EvidenceFile is the signed evidence of a release. It is committed beside the File, so that git revert brings both back.
const EvidenceFile = "evidence.json"

// NamespaceFile holds the Namespace of a staging root that has no foundation.auto.tfvars.json. kesita release promote writes it.
const NamespaceFile = "namespace.json"

const evidenceType = "application/vnd.kesita.evidence+json"

// The platforms that a release can be verified on and deployed to.
const (
	PlatformAzure      = "azure"
	PlatformKubernetes = "kubernetes"
)

// Namespace identifies a deployment on Kubernetes. The UID tells it from a namespace of the same
// name in another cluster.
type Namespace struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
}

// Evidence is what make verify saw.
type Evidence struct {
	// Platform is where the tests ran. Empty means PlatformAzure.
	Platform string `json:"platform,omitempty"`
	// Namespace is where the workers ran on Kubernetes, as the cluster reported it.
	Namespace Namespace `json:"namespace,omitzero"`
	// Environment is set only by the first format of evidence, which names an environment's folder
	// but does not record which deployment was tested.
	Environment string `json:"environment,omitempty"`
	// ResourceManager is the address that answered: Azure's, or that of a stand-in. It and Database
	// are empty on Kubernetes.
	ResourceManager string `json:"resource_manager"`
	// Database is the resource ID of the server on which the work was done. Its resource group tells one deployment from another.
	Database string `json:"database"`
	// Digests are those that the platform reported, before and after the tests.
	Digests Digests `json:"digests"`
	// Repositories says where staging pulled each image from, such as registry.example.com/acme/shop. A report may lack it.
	Repositories map[string]string `json:"repositories,omitempty"`
	// NotDeployed names the images that were built with the release, but did not run in staging.
	// Production may not run them.
	NotDeployed []string `json:"not_deployed,omitempty"`
	// Revision is the commit of the suite and the Terraform configuration.
	Revision string `json:"revision"`
	// Passed has every test of the suite; one that failed or did not run is false.
	Passed   map[string]bool `json:"passed"`
	Finished time.Time       `json:"finished"`
}

// Sign signs the report of make verify and writes the EvidenceFile into the folder of a build. It refuses a report of other images than
// those that were built, or with a test that did not pass.
func Sign(report, folder string, key ed25519.PrivateKey) (Verdict, error) {
	v := Verdict{Refusals: []Refusal{}}
	digests, err := Read(folder)
	if err != nil {
		return v, err
	}
	if err := read(&v.Evidence, report); err != nil {
		return v, err
	}
	if v.checkResult(digests); len(v.Refusals) > 0 {
		return v, nil
	}
	sealed, err := signature.Seal(key, evidenceType, v.Evidence)
	if err != nil {
		return v, err
	}
	return v, os.WriteFile(filepath.Join(folder, EvidenceFile), append(sealed, '\n'), 0o644)
}

// deployed returns the images of a release, without those that the evidence names as not deployed.
func (v *Verdict) deployed(digests Digests) Digests {
	digests = maps.Clone(digests)
	for _, name := range v.Evidence.NotDeployed {
		delete(digests, name)
	}
	return digests
}

func (v *Verdict) checkResult(digests Digests) {
	if deployed := v.deployed(digests); len(deployed) == 0 || !maps.Equal(v.Evidence.Digests, deployed) {
		v.refuse("evidence-digests", "the tests ran with %v, and the release is %v", v.Evidence.Digests, digests)
	}
	if len(v.Evidence.Passed) == 0 {
		v.refuse("evidence-passed", "no test ran")
	}
	for _, name := range slices.Sorted(maps.Keys(v.Evidence.Passed)) {
		if !v.Evidence.Passed[name] {
			v.refuse("evidence-passed", "%s failed or did not run", name)
		}
	}
}

// staging is what staging's foundation.auto.tfvars.json says about the identity of that deployment.
type staging struct {
	Namespace Namespace
	Database  struct {
		ID string `json:"resource_id"`
	}
}

// evidenceGate is what evidence must satisfy, whichever images it is about.
type evidenceGate struct {
	platform        string
	staging         staging
	trusted         signature.Trusted
	acceptUnlocated bool
}

func (t Tree) gate(platform string, trusted signature.Trusted) (evidenceGate, error) {
	var file struct{ Foundation staging }
	err := read(&file, t.Staging, "foundation.auto.tfvars.json")
	if _, missing := os.Stat(filepath.Join(t.Staging, NamespaceFile)); missing == nil && errors.Is(err, fs.ErrNotExist) {
		err = read(&file.Foundation.Namespace, t.Staging, NamespaceFile)
	}
	if err != nil {
		return evidenceGate{}, fmt.Errorf("find out which deployment is staging: %w", err)
	}
	return evidenceGate{platform, file.Foundation, trusted, t.AcceptUnlocatedEvidence}, nil
}

// checkEvidence requires signed evidence that the digests passed in staging.
func (v *Verdict) checkEvidence(tree Tree, gate evidenceGate, digests Digests) {
	sealed, err := os.ReadFile(filepath.Join(tree.Production, EvidenceFile))
	if err != nil {
		v.refuse("evidence-signed", "%s: %v", EvidenceFile, err)
	} else if v.openEvidence(gate, sealed) {
		v.checkResult(digests)
	}
}

// openEvidence reads a file of either format, and refuses it unless it comes from staging. It reports whether a trusted key signed it.
func (v *Verdict) openEvidence(gate evidenceGate, sealed []byte) (signed bool) {
	var err error
	first, isFirst := parseFirstFormat(sealed)
	if isFirst {
		v.Evidence, err = first.open(gate.trusted)
	} else {
		err = gate.trusted.Open(sealed, evidenceType, &v.Evidence)
	}
	if err != nil {
		v.refuse("evidence-signed", "%s: %v", EvidenceFile, err)
		return false
	}
	switch tested := cmp.Or(v.Evidence.Platform, PlatformAzure); {
	case tested != gate.platform:
		v.refuse("evidence-staging", "the tests ran on %s, and the plan deploys to %s", tested, gate.platform)
	case isFirst:
		v.checkFirstFormatStaging(gate.acceptUnlocated)
	case gate.platform == PlatformKubernetes:
		v.checkKubernetesStaging(gate.staging.Namespace)
	default:
		v.checkAzureStaging(gate.staging.Database.ID)
	}
	return true
}

func (v *Verdict) checkAzureStaging(database string) {
	azure := []string{"https://management.azure.com", "https://management.usgovcloudapi.net", "https://management.chinacloudapi.cn"}
	switch e := v.Evidence; {
	case !slices.Contains(azure, strings.TrimSuffix(e.ResourceManager, "/")):
		v.refuse("evidence-staging", "the tests ran against %q, which is not Azure", e.ResourceManager)
	case database == "" || group(e.Database) != group(database):
		v.refuse("evidence-staging", "the tests ran on %q, and staging is %q", e.Database, group(database))
	}
}

func (v *Verdict) checkKubernetesStaging(namespace Namespace) {
	switch tested := v.Evidence.Namespace; {
	case namespace.UID == "":
		v.refuse("evidence-staging", "staging's foundation.auto.tfvars.json has no namespace.uid, which identifies its cluster")
	case tested != namespace:
		v.refuse("evidence-staging", "the tests ran in the namespace %q with the UID %q, and staging is %q with the UID %q",
			tested.Name, tested.UID, namespace.Name, namespace.UID)
	}
}

// group is the subscription and resource group of a resource ID. A restore makes a new server in the same group.
func group(id string) string {
	before, _, _ := strings.Cut(strings.ToLower(id), "/providers/")
	return before
}
