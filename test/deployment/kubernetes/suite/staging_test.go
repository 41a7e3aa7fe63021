//go:build infrastructure

package suite_test

import (
	"bytes"
	"maps"
	"net"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	provider "github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// staging is a site that runs environments/kubernetes/staging.
type staging struct {
	*site
	*scenario.Staging
}

// deployStaging applies staging to a namespace that surround has made. product is the role of the image that the product service runs.
func (s *site) deployStaging(t *testing.T, product string) *staging {
	s.apply(t, stagingRoot, s.releaseWith(product), s.bundledServices(nil))
	return s.open(t, s.document())
}

// bundledServices returns the foundation's services for product and corpus. policy is product's network_policy, or nil.
func (s *site) bundledServices(policy map[string]any) map[string]any {
	return map[string]any{
		"product": map[string]any{"network_policy": policy, "secrets": map[string]any{"PROVIDER_URL": map[string]string{"name": "endpoints", "key": "provider"}}},
		"corpus":  map[string]any{"environment_variables": map[string]string{"WEB_HOSTS": net.JoinHostPort(s.addresses["provider"], "8080")}},
	}
}

// document returns the URL of a document that the site's corpus may read.
func (s *site) document() string { return s.url("provider") + provider.PathDocuments + "lamp.txt" }

func (c *kubernetes) releaseWith(product string) release.Digests {
	return release.Digests{"product": c.digests[product], "corpus": c.digests["corpus"], "kesita": c.digests["kesita"]}
}

// open connects to the site's databases. source is a document that its corpus may read.
func (s *site) open(t *testing.T, source string) *staging {
	shared := &scenario.Staging{Platform: s, Options: s.options, Services: slices.Sorted(maps.Keys(s.apps)), Source: source}
	shared.Open(t, func(service, login string) string { return s.locate(t, service, login) })
	return &staging{s, shared}
}

// victim returns a ready worker of the product that is not on the fixtures' node.
func (s *staging) victim(t *testing.T) (found pod) {
	scenario.Await(t, "a worker runs on another node than the fixtures", func() bool {
		s.AwaitReady(t)
		workers := s.workers(t, "product")
		at := slices.IndexFunc(workers, func(p pod) bool { return p.Spec.NodeName != s.home })
		if at < 0 {
			s.call(t, http.MethodDelete, workers[0].path()) // the scheduler spreads its replacement
			return false
		}
		found = workers[at]
		return true
	})
	return found
}

// interrupt calls fault while a worker is in the middle of tasks. It then requires that other workers complete those tasks, that
// no task is lost, and that the provider has executed each task once.
func (s *staging) interrupt(t *testing.T, victim pod, fault func()) {
	executed := s.executions(t)
	var tasks, interrupted []string
	var executor string
	scenario.Await(t, "the victim is in the middle of a task", func() bool {
		s.call(t, http.MethodPost, s.fixture("provider", provider.PathHold))
		before, batch := s.executions(t), s.Submit(t)
		tasks = append(tasks, batch...)
		scenario.Await(t, "the provider holds answers back", func() bool { return s.executions(t) > before })
		executor = scenario.Ask[string](t, s.Staging, `select executor_id::text from workflow_coordination.executor
			where host = $1 order by registered_at desc limit 1`, victim.Metadata.Name)
		interrupted = scenario.Ask[[]string](t, s.Staging, `select array(select workflow_uuid from dbos.workflow_status
			where workflow_uuid = any($1) and status = 'PENDING' and executor_id = $2)`, batch, executor)
		if len(interrupted) == 0 { // its peer has taken all that may run at a time
			s.call(t, http.MethodDelete, s.fixture("provider", provider.PathHold))
			s.RequireOnce(t, batch)
		}
		return len(interrupted) > 0
	})
	fault()
	s.call(t, http.MethodDelete, s.fixture("provider", provider.PathHold))
	s.RequireOnce(t, tasks)
	require.Len(t, interrupted, scenario.Ask[int](t, s.Staging, `select count(*) from dbos.workflow_status
		where workflow_uuid = any($1) and executor_id <> $2`, interrupted, executor), "tasks that another executor completed")
	require.Equal(t, executed+len(tasks), s.executions(t), "executions in the provider's journal")
}

// executions returns how many summaries the provider has made, not counting the answers that it repeated for a known key.
func (s *staging) executions(t *testing.T) (total int) {
	counts, err := provider.CountJournal(bytes.NewReader(s.call(t, http.MethodGet, s.fixture("provider", provider.PathJournal))))
	require.NoError(t, err)
	for _, count := range counts {
		total += count.Executed
	}
	return total
}

// strike makes the agent on a pod's node kill, freeze or disconnect the pod's container.
func (s *site) strike(t *testing.T, victim pod, action string) {
	var agent pod
	scenario.Await(t, "the node's agent is ready", func() bool {
		for _, agent = range s.pods(t, s.agents, "") {
			if agent.Spec.NodeName == victim.Spec.NodeName && agent.ready() {
				return true
			}
		}
		return false
	})
	s.call(t, http.MethodPost, agent.path()+":8080/proxy/"+action+"/"+victim.containerID())
}
