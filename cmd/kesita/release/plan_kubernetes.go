package release

import (
	"slices"
	"strconv"
	"strings"
)

// The kinds of Kubernetes objects that rules are about, as kubernetesKind returns them.
const (
	deployment       = "deployment"
	migrationJob     = "job"
	disruptionBudget = "pod_disruption_budget"
	configMap        = "config_map"
	manifest         = "manifest"
)

// kubernetesKind returns the type of a resource without the provider's prefix and the API's version,
// or "" for a resource of another provider.
func kubernetesKind(resourceType string) string {
	if kind, ok := strings.CutPrefix(resourceType, "kubernetes_"); ok {
		return strings.TrimSuffix(kind, "_v1")
	}
	return ""
}

// kubernetesObject is a Deployment, a Job or a PodDisruptionBudget. What the plan does not know yet is
// zero here, and so satisfies no rule.
type kubernetesObject struct {
	Metadata [1]struct{ Namespace, Name string }
	Spec     [1]struct {
		Replicas string
		Strategy [1]struct {
			Type    string
			Rolling [1]struct {
				MaxUnavailable string `json:"max_unavailable"`
			} `json:"rolling_update"`
		}
		Template [1]podTemplate

		MaxUnavailable string `json:"max_unavailable"`
		MinAvailable   string `json:"min_available"`
		Selector       [1]struct {
			Labels map[string]string `json:"match_labels"`
		}
	}
}

type podTemplate struct {
	Metadata [1]struct{ Labels map[string]string }
	Spec     [1]struct {
		Container []podContainer
		Init      []podContainer `json:"init_container"`
	}
}

type podContainer struct {
	Image     string
	Args      []string
	Env       []variable
	Startup   podProbe `json:"startup_probe"`
	Liveness  podProbe `json:"liveness_probe"`
	Readiness podProbe `json:"readiness_probe"`
}

type podProbe [1]struct {
	HTTP [1]struct{ Path string } `json:"http_get"`
}

func (o *kubernetesObject) pod() podTemplate { return o.Spec[0].Template[0] }

func (o *kubernetesObject) isWorker() bool {
	containers := o.pod().Spec[0].Container
	return len(containers) > 0 && runsService(containers[0].Image, containers[0].Args)
}

// isKept says whether a worker only finishes the work of an earlier version.
func (o *kubernetesObject) isKept() bool { return marksEarlier(o.pod().Spec[0].Container[0].Env) }

func (o *kubernetesObject) isConsole() bool {
	containers := o.pod().Spec[0].Container
	return len(containers) > 0 && slices.Index(containers[0].Args, "console") == 0 && count(o.Spec[0].Replicas, 0) > 0
}

// images returns those of all containers, or none if the main container is not known.
func (o *kubernetesObject) images() (images []string) {
	if spec := o.pod().Spec[0]; len(spec.Container) > 0 {
		for _, one := range slices.Concat(spec.Container, spec.Init) {
			images = append(images, one.Image)
		}
	}
	return images
}

// kubernetesReview collects the workers, their budgets and their autoscalers, which can come in any order.
type kubernetesReview struct {
	review
	deployments []addressed
	budgets     []*kubernetesObject
	// scaled is the minimum of each Deployment that has an autoscaler.
	scaled     map[deploymentName]string
	hasConsole bool
}

type addressed struct {
	address string
	*kubernetesObject
}

func (r *kubernetesReview) change(c change) error {
	kind := kubernetesKind(c.Type)
	switch {
	case r.platform != PlatformKubernetes && kind != deployment:
		return nil
	case kind == "namespace" && c.deletes():
		r.refuse("plan-replicas", "%s would be deleted, with everything in it", c.Address)
		return nil
	case kind == manifest || kind == configMap:
		names, err := plannedAlerts(c)
		for _, name := range names {
			r.alerts[name]++
		}
		if err == nil && kind == manifest {
			err = r.manifest(c)
		}
		return err
	case kind != deployment && kind != migrationJob && kind != disruptionBudget:
		return nil
	}
	return r.workload(c, kind)
}

// workload reviews a Deployment, a Job or a PodDisruptionBudget.
func (r *kubernetesReview) workload(c change, kind string) error {
	after, err := decode[kubernetesObject](c.Change.After)
	switch {
	case err != nil:
		return err
	case after == nil && kind == deployment:
		return r.deletedDeployment(c)
	case after == nil: // the checks after the last change say whether it is needed
	case kind == disruptionBudget:
		r.budgets = append(r.budgets, after)
	case !r.isOurs(after):
		r.checkForeign(c.Address, after)
	case r.platform != PlatformKubernetes:
		r.refuse("evidence-staging", "%s runs the release on Kubernetes beside Container Apps: check the plan of each platform by itself", c.Address)
	case kind == deployment && after.isWorker() && after.isKept():
		r.noteKept(c.Address, after.images())
		r.worker(c, after)
	case kind == deployment && after.isWorker():
		r.workers[r.checkImages(c.Address, after.images())]++
		r.worker(c, after)
	default:
		main := firstOf(after.pod().Spec[0].Container)
		r.noteHelper(c.Address, after.images(), main.Args, main.Env)
		r.hasConsole = r.hasConsole || kind == deployment && after.isConsole()
	}
	return nil
}

// isOurs says whether the modules made a workload, or it runs an image of the release. A plan may have
// others, such as a proxy.
func (r review) isOurs(o *kubernetesObject) bool {
	return o.pod().Metadata[0].Labels["app.kubernetes.io/part-of"] == "kesita" ||
		slices.ContainsFunc(o.images(), func(image string) bool { return r.digests[imageName(image)] != "" })
}

// checkForeign requires digests of a workload that is not of the release. With a tag, it could be a
// worker that evades the rules.
func (r *kubernetesReview) checkForeign(address string, o *kubernetesObject) {
	images := o.images()
	if r.platform == PlatformKubernetes && (len(images) == 0 || slices.ContainsFunc(images, func(image string) bool { return imageName(image) == "" })) {
		r.refuse("plan-digests", "%s: not all of its images %q are named by a digest", address, images)
	}
}

func (r *kubernetesReview) deletedDeployment(c change) error {
	before, err := decode[kubernetesObject](c.Change.Before)
	if err == nil && before != nil && before.isWorker() {
		r.needWorker[imageName(before.images()[0])]++
	}
	return err
}

func (r *kubernetesReview) worker(c change, after *kubernetesObject) {
	r.deployments = append(r.deployments, addressed{c.Address, after})
	// A kept Deployment has a generated name, so its replacement can start first.
	if c.interrupts() && (!after.isKept() || c.Change.Actions[0] != "create") {
		r.refuse("plan-replicas", "%s would be replaced, and have no replica meanwhile", c.Address)
	}
	first := after.pod().Spec[0].Container[0]
	r.checkProbes(c.Address, first.Startup[0].HTTP[0].Path, first.Liveness[0].HTTP[0].Path, first.Readiness[0].HTTP[0].Path)
}

// checkReplicas refuses a worker that could have fewer than two replicas. With an autoscaler, its minimum counts.
func (r *kubernetesReview) checkReplicas() {
	for _, worker := range r.deployments {
		spec := &worker.Spec[0]
		if least, scaled := r.scaled[deploymentName{worker.Metadata[0].Namespace, worker.Metadata[0].Name}]; scaled {
			spec.Replicas = least
		}
		replicas, strategy := count(spec.Replicas, 0), spec.Strategy[0]
		switch unavailable := count(strategy.Rolling[0].MaxUnavailable, replicas); {
		case replicas < 2:
			r.refuse("plan-replicas", "%s would have %q replicas", worker.address, spec.Replicas)
		case strategy.Type != "RollingUpdate" || unavailable < 0 || replicas-unavailable < 2:
			r.refuse("plan-replicas", "%s could have fewer than two replicas during a rollout", worker.address)
		}
	}
}

// checkBudgets refuses a worker whose replicas a drain could all evict at once.
func (r *kubernetesReview) checkBudgets() {
	for _, worker := range r.deployments {
		if !slices.ContainsFunc(r.budgets, worker.isProtectedBy) {
			r.refuse("plan-replicas", "%s would have no disruption budget that keeps a replica running", worker.address)
		}
	}
}

// checkConsole refuses a plan whose alerts could not fire for lack of their metrics.
func (r *kubernetesReview) checkConsole() {
	if r.platform == PlatformKubernetes && !r.hasConsole {
		r.refuse("plan-alerts", "no console would run, and most alert rules read its metrics")
	}
}

func (o *kubernetesObject) isProtectedBy(budget *kubernetesObject) bool {
	spec, labels := budget.Spec[0], o.pod().Metadata[0].Labels
	for name, value := range spec.Selector[0].Labels {
		if labels[name] != value {
			return false
		}
	}
	replicas := count(o.Spec[0].Replicas, 0)
	unavailable := count(spec.MaxUnavailable, replicas)
	keepsOne := count(spec.MinAvailable, replicas) > 0 || unavailable >= 0 && unavailable < max(replicas, 2)
	return keepsOne && len(spec.Selector[0].Labels) > 0 && budget.Metadata[0].Namespace == o.Metadata[0].Namespace
}

// count reads a number of pods, or a percentage of total, which it rounds up. It returns -1 for a value
// that is missing or not known.
func count(text string, total int) int {
	digits, percentage := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	switch {
	case err != nil:
		return -1
	case percentage:
		return (n*total + 99) / 100
	}
	return n
}
