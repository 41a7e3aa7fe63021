package release

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
)

// Replacement says what a plan does to the workers of one image.
type Replacement struct {
	Name string `json:"name"`
	// Running and Planned are the digests before and after the apply. Each is empty if there is no worker then.
	Running string `json:"running"`
	Planned string `json:"planned"`
	// RunningRevision is the commit in the evidence of the running image. Unrecorded says that the repository has no such evidence,
	// as after an urgent fix, or in a clone that lacks a colleague's release.
	RunningRevision string `json:"running_revision"`
	Unrecorded      bool   `json:"unrecorded"`
	// Older says that the planned image is known to be older than the running one.
	Older bool `json:"older"`
}

// workload is an app or a Deployment.
type workload interface {
	isWorker() bool
	isKept() bool
	images() []string
}

// noteRunning records the image that a worker has before the apply.
func (r review) noteRunning(c change) {
	var before workload
	if c.Type == app {
		if resource, _ := decode[azureResource](c.Change.Before); resource != nil {
			before = resource
		}
	} else if kubernetesKind(c.Type) == deployment {
		if object, _ := decode[kubernetesObject](c.Change.Before); object != nil && r.isOurs(object) {
			before = object
		}
	}
	if before == nil || !before.isWorker() || before.isKept() {
		return
	}
	// After an apply that stopped halfway, the workers of an image differ. The one that will change matters.
	if match := pinned.FindStringSubmatch(before.images()[0]); match != nil && (r.running[match[1]] == "" || match[2] != r.digests[match[1]]) {
		r.running[match[1]] = match[2]
	}
}

// replacements compares the workers before and after the apply. evidence has the files of earlier releases.
func (r review) replacements(ctx context.Context, registry string, gate evidenceGate, evidence [][]byte) (all []Replacement) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.running)), maps.Keys(r.workers))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		one := Replacement{Name: name, Running: r.running[name]}
		if r.workers[name] > 0 {
			one.Planned = r.digests[name]
		}
		running, recorded := gate.firstEvidence(evidence, name, one.Running)
		one.RunningRevision, one.Unrecorded = running.Revision, one.Running != "" && !recorded
		if one.Running != "" && one.Planned != "" && one.Running != one.Planned {
			// The registry also knows the releases that this clone lacks, but not every image says when it was built.
			before, after := created(ctx, registry, name, one.Running), created(ctx, registry, name, one.Planned)
			if before.IsZero() || after.IsZero() || before.Equal(after) {
				planned, _ := gate.firstEvidence(evidence, name, one.Planned)
				before, after = running.Finished, planned.Finished
			}
			one.Older = after.Before(before)
		}
		all = append(all, one)
	}
	return all
}

// firstEvidence returns the oldest trusted evidence of an image.
func (g evidenceGate) firstEvidence(files [][]byte, name, digest string) (first Evidence, found bool) {
	for _, sealed := range files {
		var v Verdict
		if digest != "" && v.openEvidence(g, sealed) && v.Evidence.Digests[name] == digest && (!found || v.Evidence.Finished.Before(first.Finished)) {
			first, found = v.Evidence, true
		}
	}
	return first, found
}

func created(ctx context.Context, registry, name, digest string) time.Time {
	image, err := oci.Open(ctx, strings.TrimSuffix(registry, "/")+"/"+name+"@"+digest)
	if err != nil {
		return time.Time{}
	}
	return image.Created()
}
