//go:build infrastructure

package infra_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/staging"
)

// pace of the platform around workers that run in production's timing: their orderly stop has time in the grace period.
const pace = 0.6

// One staging environment in production's timing, seen and hurt only as anybody can who may sign in to the subscription.
func TestStagingOnASubscription(t *testing.T) {
	t.Parallel()
	s := open(t, azure.Options{Run: true, Pace: pace, Speed: 2}, release())
	inOrder(t, []step{
		{"ApplyIntoNothingMakesTwoReadyReplicasOfEach", s.fromNothing},
		{"OneReplicaIsRefusedAtPlanTime", s.oneReplicaIsRefused},
		{"ARevokedWorkerWritesNothingAndEnds", s.aRevokedWorkerEnds},
		{"ARevisionRollsInUnderLoad", s.aRevisionRollsInUnderLoad},
		{"TheDatabaseIsAwayForTenSeconds", s.theDatabaseIsAwayForTenSeconds},
		{"TheDatabaseIsAwayForThreeMinutes", s.theDatabaseIsAwayForThreeMinutes},
		{"OneIsKilledAndOneIsFrozen", s.oneIsKilledAndOneIsFrozen},
	})
}

// step is one case that builds on those before it, because an apply from nothing takes minutes.
type step struct {
	name string
	run  func(*testing.T)
}

func inOrder(t *testing.T, steps []step) {
	t.Helper()
	for _, step := range steps {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

// Two replicas of each service are ready. The stand-in refuses an alert before the first log line.
func (s *site) fromNothing(t *testing.T) {
	s.lay(t)
	s.apply(t)
	s.awaitTwoReady(t)
}

// awaitTwoReady waits until Azure says of each service that two replicas are ready, and answers how often each was started
// again.
func (s *site) awaitTwoReady(t *testing.T) (restarts map[string]int) {
	t.Helper()
	awaitEach(t, time.Second, "two replicas of each service are ready", func() bool {
		restarts = map[string]int{}
		for _, service := range staging.Services() {
			replicas, err := s.azure.Replicas(t.Context(), s.App(service))
			require.NoError(t, err)
			for _, one := range replicas {
				if one.Ready {
					restarts[one.Name] = one.Restarts
				}
			}
		}
		return len(restarts) == 2*len(staging.Services())
	})
	return restarts
}

// None takes traffic before it is ready. Only the stand-in lets a test ask a replica that has no ingress.
func (s *site) noneIsReadyTooEarly(t *testing.T) {
	var first sync.Map
	for _, service := range staging.Services() {
		s.holdStart(t, service, &first)
	}
	s.follow(t, "deploy.md", "Start their workers")
	for _, service := range staging.Services() {
		require.True(t, ready(s.replicas(service)), service)
		for _, one := range s.replicas(service) {
			status, _ := first.Load(one.Name())
			require.Equal(t, http.StatusServiceUnavailable, status, "the first answer of %s", one.Name())
			require.Equal(t, http.StatusOK, one.Ask(t.Context(), "/health/ready", port), one.Name())
			require.Len(t, s.entries(service, one.Name(), "executor_startup", "started"), 1)
		}
	}
}

// holdStart gives the workers of a new app no connection until both have answered whether they are ready, so that no start is too
// quick to be seen. first gets these answers, by replica.
func (s *site) holdStart(t *testing.T, service string, first *sync.Map) {
	t.Helper()
	const often, unlimited = 100 * time.Millisecond, -1
	server, err := pgxpool.New(t.Context(), s.Cloud.Databases.Find(s.server).AdminURL("postgres"))
	require.NoError(t, err)
	t.Cleanup(server.Close)
	allow := func(connections int) {
		_, err := server.Exec(t.Context(), fmt.Sprintf("alter role %s_worker connection limit %d", service, connections))
		assert.NoError(t, err)
	}
	s.Cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.App, Name: s.Name + "-" + service, Times: 1, Before: func() { allow(0) }})
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() {
		ctx, done := context.WithCancel(t.Context())
		defer done()
		repeat(ctx, often, func(int) {
			answered := 0
			for _, one := range s.replicas(service) {
				if status := one.Ask(ctx, "/health/ready", port); status != 0 {
					first.LoadOrStore(one.Name(), status)
					answered++
				}
			}
			if answered == 2 {
				allow(unlimited)
				done()
			}
		})
	})
}

// Nobody talks the environment into one replica, neither in its own values nor from the command line.
func (s *site) oneReplicaIsRefused(t *testing.T) {
	before := s.writes()
	_, err := terraform.PlanContextE(t, t.Context(), s.with(t, func(o *terraform.Options) {
		o.Vars = map[string]any{"replicas": map[string]any{"product": map[string]any{"min": 1, "max": 1}}}
	}))
	require.ErrorContains(t, err, "undeclared variable", "there is no such variable")
	restore := s.rewrite(t, "main.tf", "product = { replicas = { min = 2,", "product = { replicas = { min = 1,")
	_, err = terraform.PlanContextE(t, t.Context(), s.options)
	require.ErrorContains(t, err, "replicas.min is below 2")
	restore()
	require.Equal(t, before, s.writes(), "a plan changed something")
}

// writes is how many requests changed a resource; Azure itself does not tell.
func (s *site) writes() int {
	count := 0
	for _, request := range s.Cloud.Requests() {
		if request.Method != http.MethodGet && request.Method != http.MethodPost {
			count++
		}
	}
	return count
}

// rewrite changes a file of the copy; the answer puts it back.
func (s *site) rewrite(t *testing.T, name, old, replacement string) (restore func()) {
	t.Helper()
	return substitute(t, s.Folder+"/"+name, old, replacement)
}
