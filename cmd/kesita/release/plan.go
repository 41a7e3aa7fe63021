package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/kesita/platform/internal/variables"
)

// tool is the image of the command line, which is never a worker and may be in a release that does not use it.
const tool = "kesita"

var pinned = regexp.MustCompile(`/([^/@:]+)(?::[^/@]+)?@(sha256:[0-9a-f]{64})$`)

// change is one resource of a plan, changed or not.
type change struct {
	Address, Mode, Type string
	Reason              string `json:"action_reason"`
	Change              struct {
		Actions       []string
		Before, After json.RawMessage
	}
}

// deletes says whether the resource is deleted or replaced.
func (c change) deletes() bool { return slices.Contains(c.Change.Actions, "delete") }

// interrupts says whether the resource is deleted or replaced although it worked. A tainted one never did.
func (c change) interrupts() bool { return c.deletes() && c.Reason != "replace_because_tainted" }

// decode reads one side of a change. It returns nil if the resource does not exist on that side.
func decode[T any](side json.RawMessage) (resource *T, err error) {
	if len(side) > 0 {
		err = json.Unmarshal(side, &resource)
	}
	return resource, err
}

// firstOf returns the main container, or a zero one if the plan does not know it.
func firstOf[Container any](containers []Container) (first Container) {
	if len(containers) > 0 {
		first = containers[0]
	}
	return first
}

// plan is a file that terraform show -json wrote.
type plan struct {
	file     string
	Format   string `json:"format_version"`
	Complete *bool
	Errored  bool
	Changes  []change `json:"resource_changes"`
	Prior    struct {
		Values struct {
			Root stateModule `json:"root_module"`
		}
	} `json:"prior_state"`
}

// stateModule has the resources that a module has before the apply.
type stateModule struct {
	Resources []struct{ Address, Mode string }
	Children  []stateModule `json:"child_modules"`
}

// isComplete says whether a plan was made without -target. OpenTofu does not record that, but such a plan leaves out some resources of the state.
func (p plan) isComplete() bool {
	if p.Complete != nil {
		return *p.Complete
	}
	return p.Format != "" && len(p.Changes) > 0 && p.covers(p.Prior.Values.Root)
}

func (p plan) covers(module stateModule) bool {
	for _, resource := range module.Resources {
		if resource.Mode == "managed" && !slices.ContainsFunc(p.Changes, func(c change) bool { return c.Address == resource.Address }) {
			return false
		}
	}
	return !slices.ContainsFunc(module.Children, func(child stateModule) bool { return !p.covers(child) })
}

func readPlans(files []string) ([]plan, error) {
	plans := make([]plan, len(files))
	for i, file := range files {
		plans[i].file = file
		if err := read(&plans[i], file); err != nil {
			return nil, fmt.Errorf("%w; terraform show -json writes a plan as JSON", err)
		}
	}
	return plans, nil
}

// platformOf says where plans deploy to. It is Kubernetes if they have a Deployment and no Container
// App, so the plan of a database server on Azure can be checked beside that of workers on Kubernetes.
func platformOf(plans []plan) string {
	platform := PlatformAzure
	for _, p := range plans {
		for _, c := range p.Changes {
			switch {
			case c.Mode != "managed":
			case c.Type == app:
				return PlatformAzure
			case kubernetesKind(c.Type) == deployment:
				platform = PlatformKubernetes
			}
		}
	}
	return platform
}

// imageName is the last element of an image's repository, or "" if the image is not named by a digest.
func imageName(image string) string {
	if match := pinned.FindStringSubmatch(image); match != nil {
		return match[1]
	}
	return ""
}

// review is one pass through the plans.
type review struct {
	*Verdict
	platform string
	digests  Digests
	// workers counts the services' apps or Deployments by their image. needWorker counts the workers that the plan removes or only keeps
	// for earlier work, and the replay checks.
	workers, needWorker map[string]int
	// running are the images that the workers have before the apply.
	running Digests
	// kept are the images of the workers that are kept for earlier work, by their address.
	kept map[string]keptImage
	// alerts counts rules by their name in the catalogue.
	alerts map[string]int
}

// checkPlans leaves the images of earlier versions to its caller.
func (v *Verdict) checkPlans(tree Tree, platform string, digests Digests, plans []plan) (review, error) {
	r := review{
		Verdict: v, platform: platform, digests: digests, kept: map[string]keptImage{},
		workers: map[string]int{}, needWorker: map[string]int{}, running: Digests{}, alerts: map[string]int{},
	}
	cluster := &kubernetesReview{review: r, scaled: map[deploymentName]string{}}
	for _, p := range plans {
		if !p.isComplete() || p.Errored {
			v.refuse("plan-complete", "%s is no plan of a whole configuration", p.file)
		}
		for _, c := range p.Changes {
			if c.deletes() && holdsData(c.Type) {
				v.refuse("plan-database", "%s would be deleted", c.Address)
			}
			if c.Mode != "managed" {
				continue
			}
			r.checkNotDeployed(c)
			r.noteRunning(c)
			if err := errors.Join(r.azureChange(c), cluster.change(c)); err != nil {
				return r, fmt.Errorf("read %s in %s: %w", c.Address, p.file, err)
			}
		}
	}
	cluster.checkReplicas()
	cluster.checkBudgets()
	cluster.checkConsole()
	r.checkImagesRun()
	return r, r.checkAlerts(tree)
}

// holdsData says whether a type of resource is a PostgreSQL server or database. Workers on Kubernetes
// may use one of any provider.
func holdsData(resourceType string) bool {
	return slices.Contains([]string{
		"azurerm_postgresql_flexible_server", "azurerm_postgresql_flexible_server_database",
		"aws_db_instance", "aws_rds_cluster", "google_sql_database_instance", "google_sql_database",
		"google_alloydb_cluster", "postgresql_database",
	}, resourceType)
}

// checkNotDeployed refuses a resource of any type that names an image which staging did not run.
func (r review) checkNotDeployed(c change) {
	for _, name := range r.Evidence.NotDeployed {
		reference := regexp.MustCompile(`/` + regexp.QuoteMeta(name) + `(:[^/@"]+)?@sha256:`)
		if reference.Match(c.Change.After) {
			r.refuse("plan-digests", "%s: the image %s was built, but did not run in staging", c.Address, name)
		}
	}
}

// checkImages requires that all images are named by digests, and that the first is of the release.
// Sidecars may come from elsewhere. It returns the name of the first image.
func (r review) checkImages(address string, images []string) string {
	if len(images) == 0 {
		r.refuse("plan-digests", "%s: its containers are not known", address)
		return ""
	}
	if name := imageName(images[0]); name != "" && r.digests[name] == "" {
		r.refuse("plan-digests", "%s: image %s is not of the release", address, images[0])
	}
	r.checkSidecars(address, images)
	return imageName(images[0])
}

// checkSidecars requires that images are named by digests, and by those of the release if it has their names.
func (r review) checkSidecars(address string, images []string) {
	for _, image := range images {
		match := pinned.FindStringSubmatch(image)
		if match == nil {
			r.refuse("plan-digests", "%s: image %q is not named by a digest", address, image)
			continue
		}
		if wanted, ours := r.digests[match[1]]; ours && match[2] != wanted {
			r.refuse("plan-digests", "%s: image %s is not of the release", address, image)
		}
	}
}

// runsService says whether a long-running container is a worker. The image alone cannot tell,
// because a service's own image may also run the console.
func runsService(image string, args []string) bool {
	return slices.Index(args, "console") != 0 && imageName(image) != tool
}

// noteHelper checks the images of a job or a console. The replay check runs a worker's image, so that worker must be in the plan too.
func (r review) noteHelper(address string, images, args []string, environment []variable) {
	name := r.checkImages(address, images)
	if slices.Index(args, "replay") == 0 || slices.Contains(environment, variable{variables.ReplayMode, string(variables.Gate)}) {
		r.needWorker[name]++
	}
}

// checkProbes takes the paths of a worker's three probes. That of a probe which is missing, or does
// not use HTTP, is empty.
func (r review) checkProbes(address, startup, liveness, readiness string) {
	paths := slices.Compact(slices.Sorted(slices.Values([]string{startup, liveness, readiness})))
	if len(paths) < 3 || paths[0] == "" {
		r.refuse("plan-probes", "%s needs a startup, a liveness and a readiness probe over HTTP, each with its own path", address)
	}
}

// checkImagesRun refuses plans that take away the workers of an image of the release, or that have no worker at all. The release may
// have other images too, such as that of a service which so far runs only in staging.
func (r review) checkImagesRun() {
	for _, name := range slices.Sorted(maps.Keys(r.digests)) {
		if name != tool && r.workers[name] == 0 && (r.needWorker[name] > 0 || len(r.workers) == 0) {
			r.refuse("plan-replicas", "no app would run %s", name)
		}
	}
}
