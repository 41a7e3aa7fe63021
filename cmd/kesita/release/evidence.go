package release

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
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
	// StagingChecked says that the signer has found the tested deployment to be staging. Such evidence outlives that deployment.
	StagingChecked bool `json:"staging_checked,omitempty"`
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
	v, sealed, err := Tree{}.Sign(v.Evidence, digests, key)
	if err != nil || len(v.Refusals) > 0 {
		return v, err
	}
	return v, os.WriteFile(filepath.Join(folder, EvidenceFile), sealed, 0o644)
}

// Sign returns the content of the EvidenceFile for a report, unless the report is of other digests, has a test that did not pass, or
// comes from another deployment than the root Staging names. If that root names none, the last rule is left to Check.
func (t Tree) Sign(report Evidence, digests Digests, key ed25519.PrivateKey) (v Verdict, sealed []byte, err error) {
	v = Verdict{Evidence: report, Refusals: []Refusal{}}
	v.Evidence.StagingChecked = false // a report cannot vouch for itself
	v.checkResult(digests)
	if present, err := t.presentStaging(); t.Staging != "" && !errors.Is(err, fs.ErrNotExist) {
		if err != nil {
			return v, nil, err
		}
		v.checkStaging(present)
		v.Evidence.StagingChecked = len(v.Refusals) == 0
	}
	if len(v.Refusals) > 0 {
		return v, nil, nil
	}
	sealed, err = signature.Seal(key, evidenceType, v.Evidence)
	return v, append(sealed, '\n'), err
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
		v.refuse("evidence-digests", "the tests ran with %s, and the release is %s", v.Evidence.Digests.list(), digests.list())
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

// evidenceGate is what evidence must satisfy, whichever images it is about.
type evidenceGate struct {
	platform        string
	stagings        []staging
	trusted         signature.Trusted
	acceptUnlocated bool
}

// SignedByOthers says whether production's root has evidence that none of the keys has signed.
func (t Tree) SignedByOthers(keys signature.Trusted) bool {
	sealed, err := os.ReadFile(filepath.Join(t.Production, EvidenceFile))
	return !errors.Is(err, fs.ErrNotExist) && !new(Verdict).openEvidence(evidenceGate{trusted: keys}, sealed)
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
	case !v.Evidence.StagingChecked:
		v.checkStaging(gate.stagings...)
	}
	return true
}
