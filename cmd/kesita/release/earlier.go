package release

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/signature"
	"github.com/kesita/platform/internal/variables"
)

// This file is about workers that are kept to finish the work of an earlier version. Their image is not of the release, so it needs
// the evidence of the release that it came with.

// variable is an entry of a container's environment, on either platform.
type variable struct{ Name, Value string }

func marksEarlier(environment []variable) bool {
	return slices.Contains(environment, variable{variables.EarlierVersion, "true"})
}

// keptImage is the image of a worker that is kept.
type keptImage struct{ name, digest string }

// noteKept is checkImages for a kept worker. It does not count as a worker of the release.
func (r review) noteKept(address string, images []string) {
	r.checkSidecars(address, images[1:])
	match := pinned.FindStringSubmatch(images[0])
	if match == nil {
		r.refuse("plan-digests", "%s: image %q is not named by a digest", address, images[0])
		return
	}
	r.kept[address] = keptImage{name: match[1], digest: match[2]}
	r.needWorker[match[1]]++
}

// checkKept requires of each kept image what its own release needed: evidence from staging, and a signature in the registry.
func (v *Verdict) checkKept(ctx context.Context, files [][]byte, gate evidenceGate, registry string, kept map[string]keptImage) {
	for _, address := range slices.Sorted(maps.Keys(kept)) {
		one := kept[address]
		if problem := gate.findEvidence(files, one); problem != "" {
			v.refuse("plan-digests", "%s: the image %s@%s of an earlier version %s", address, one.name, one.digest, problem)
		} else {
			v.checkSigned(ctx, registry, one.name, one.digest, gate.trusted)
		}
	}
}

func (v *Verdict) checkSigned(ctx context.Context, registry, name, digest string, trusted signature.Trusted) {
	if err := image.Verify(ctx, strings.TrimSuffix(registry, "/")+"/"+name+"@"+digest, trusted); err != nil {
		v.refuse("image-signed", "%s: %v", name, err)
	}
}

// findEvidence returns "" if one of the files would promote the image, and otherwise the end of a sentence that says why none does.
func (g evidenceGate) findEvidence(files [][]byte, one keptImage) (problem string) {
	problem = "has no trusted evidence in the git history of " + EvidenceFile + "; fetch the whole history, or name its file with --earlier-evidence"
	for _, sealed := range files {
		var earlier Verdict
		if !earlier.openEvidence(g, sealed) || earlier.Evidence.Digests[one.name] != one.digest {
			continue
		}
		if earlier.checkResult(earlier.Evidence.Digests); len(earlier.Refusals) == 0 {
			return ""
		}
		problem = "has evidence that is refused: " + earlier.Refusals[0].Reason
	}
	return problem
}

// allEvidence returns the files of WithEarlierEvidence, production's EvidenceFile, and each version of it that git has.
func (t Tree) allEvidence(ctx context.Context) (files [][]byte, err error) {
	for _, name := range *cmp.Or(t.earlierEvidence, &[]string{}) {
		sealed, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read earlier evidence: %w", err)
		}
		files = append(files, sealed)
	}
	if sealed, err := os.ReadFile(filepath.Join(t.Production, EvidenceFile)); err == nil {
		files = append(files, sealed)
	}
	return append(files, history(ctx, t.Production, EvidenceFile)...), ctx.Err()
}
