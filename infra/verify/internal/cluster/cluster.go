// Package cluster is a staging on Kubernetes, as the scenarios see it. It runs kubectl, which knows
// every kind of login and adds no libraries to a team's module.
package cluster

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/root"
	"github.com/kesita/platform/infra/verify/internal/suite"
)

// Staging is the suite.Platform of Kubernetes.
type Staging struct {
	root      *root.Root
	namespace release.Namespace
}

// Open finds the namespace to which a root was applied. It refuses one of the same name in another cluster.
func Open(t *testing.T, applied *root.Root) *Staging {
	s := &Staging{root: applied, namespace: applied.Namespace(t)}
	if s.namespace.UID == "" { // nothing would show that kubectl's default is the wrong cluster
		require.NotEmpty(t, kubeconfig(applied.Environ()), "set KUBE_CONFIG_PATH to staging's kubeconfig")
	}
	found := get[struct{ Metadata metadata }](t, s, "namespace", s.namespace.Name).Metadata
	if s.namespace.UID != "" {
		require.Equal(t, s.namespace.UID, found.UID, "this cluster's namespace %s is not staging: check Context and KUBE_CONFIG_PATH", found.Name)
	}
	s.namespace.UID = found.UID
	return s
}

// Identity implements suite.Platform.
func (s *Staging) Identity() release.Evidence {
	return release.Evidence{Platform: release.PlatformKubernetes, Namespace: s.namespace}
}

// LostWorkerAlert implements suite.Platform.
func (s *Staging) LostWorkerAlert(host string) suite.Alert {
	return suite.Alert{Name: "KesitaExecutorWatchdog", Namespace: s.namespace.Name, Host: host}
}

func (s *Staging) pods(t *testing.T, selector string) []pod {
	return slices.DeleteFunc(list[pod](t, s, "pods", selector), pod.ended)
}

// workers returns the pods of a service, which must have some.
func (s *Staging) workers(t *testing.T, service string) []pod {
	found := s.pods(t, s.root.Apps[service].Selector)
	require.NotEmpty(t, found, "%s has no pod", service)
	return found
}

func (s *Staging) migrations(t *testing.T, service string) []job {
	return list[job](t, s, "jobs", "app.kubernetes.io/component=migration,app.kubernetes.io/instance="+s.root.Apps[service].Name)
}

// consoles returns the pods of this installation's console. The Deployments are named NAME-SERVICE and NAME-console.
func (s *Staging) consoles(t *testing.T) []pod {
	service := s.root.Services()[0]
	prefix := strings.TrimSuffix(s.root.Apps[service].Name, strings.ReplaceAll(service, "_", "-"))
	return s.pods(t, "app.kubernetes.io/instance="+prefix+"console")
}

// Running implements suite.Platform.
func (s *Staging) Running(t *testing.T) release.Digests { return suite.DigestsOf(t, s.Images(t)) }

// Images implements suite.Platform.
func (s *Staging) Images(t *testing.T) []string {
	var images []string
	pods := s.consoles(t)
	for service := range s.root.Apps {
		pods = append(pods, s.workers(t, service)...)
		for _, migration := range s.migrations(t, service) {
			require.Positive(t, migration.Status.Succeeded, "the migration %s has not succeeded", migration.Metadata.Name)
			images = append(images, migration.Spec.Template.Spec.own().Image)
		}
	}
	for _, one := range pods {
		images = append(images, one.Spec.own().Image)
	}
	return images
}

// Replicas implements suite.Platform.
func (s *Staging) Replicas(t *testing.T, service string) (found []suite.Replica) {
	for _, worker := range s.pods(t, s.root.Apps[service].Selector) {
		replica := suite.Replica{Ready: slices.Contains(worker.Status.Conditions, condition{"Ready", "True"})}
		for _, container := range worker.Status.ContainerStatuses {
			replica.Restarts += container.RestartCount
		}
		found = append(found, replica)
	}
	return found
}

// RollOut implements suite.Platform.
func (s *Staging) RollOut(t *testing.T, service string) {
	deployment := "deployment/" + s.root.Apps[service].Name
	s.kubectl(t, "rollout", "restart", deployment)
	s.kubectl(t, "rollout", "status", deployment)
}
