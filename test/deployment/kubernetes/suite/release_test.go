//go:build infrastructure

package suite_test

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	provider "github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

func (s *staging) stateHoldsNoSecret(t *testing.T) {
	state := terraform.RunTerraformCommandContext(t, t.Context(), s.options, "state", "pull")
	require.Contains(t, state, "kubernetes_deployment_v1")
	secrets := list[struct {
		Metadata metadata
		Data     map[string][]byte
	}](t, s.kubernetes, s.path("secrets"), "provided")
	require.NotEmpty(t, secrets)
	for _, secret := range secrets {
		for key, value := range secret.Data {
			// require.NotContains would print the secret.
			leaked := strings.Contains(state, string(value)) || strings.Contains(state, base64.StdEncoding.EncodeToString(value))
			require.False(t, leaked, "the state holds %s of %s", key, secret.Metadata.Name)
		}
	}
}

// The poisoned image serves as the next release: no task here contains the word that crashes it.
func (s *staging) upgradeAndRollBack(t *testing.T) {
	for _, product := range []string{images.Poisoned, "product"} {
		// A worker waits a minute for a held answer and then fetches the receipt, so two batches keep it busy for two minutes.
		executed := s.executions(t)
		s.call(t, http.MethodPost, s.fixture("provider", provider.PathHold))
		tasks := append(s.Submit(t), s.Submit(t)...)
		fewest := s.fewestReady(t, "product", func() { s.release(t, s.releaseWith(product)) })
		scenario.Await(t, "the old workers are gone", func() bool {
			return !slices.ContainsFunc(s.pods(t, s.namespace, s.apps["product"].Selector), pod.terminating)
		})
		s.call(t, http.MethodDelete, s.fixture("provider", provider.PathHold))
		s.RequireOnce(t, tasks)
		require.Equal(t, executed+len(tasks), s.executions(t), "executions in the provider's journal")
		require.GreaterOrEqual(t, fewest, 2, "ready workers during the rollout of %s", product)
		require.Equal(t, s.releaseWith(product), s.Running(t))
	}
}

// fewestReady returns the lowest number of ready workers of a service that it sees while change runs.
func (s *site) fewestReady(t *testing.T, service string, change func()) int {
	path := s.path("pods") + "?labelSelector=" + url.QueryEscape(s.apps[service].Selector)
	done, result := make(chan struct{}), make(chan int, 1)
	go func() {
		fewest := math.MaxInt
		for next := time.Tick(time.Second / 4); ; {
			var found struct{ Items []pod }
			if body, err := s.try(t, http.MethodGet, path); err == nil && json.Unmarshal(body, &found) == nil {
				fewest = min(fewest, countServing(found.Items))
			}
			select {
			case <-next:
			case <-done:
				result <- fewest
				return
			}
		}
	}()
	func() {
		defer close(done)
		change()
	}()
	fewest := <-result
	require.NotEqual(t, math.MaxInt, fewest, "the pods could not be read")
	return fewest
}

func countServing(pods []pod) (count int) {
	for _, p := range pods {
		if p.ready() && !p.terminating() {
			count++
		}
	}
	return count
}
