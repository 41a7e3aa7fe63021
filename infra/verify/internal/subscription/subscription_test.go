package subscription_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/infra/verify/internal/subscription"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

func TestASubscriptionThatNobodyNamedIsRefused(t *testing.T) {
	t.Parallel()
	named := map[string]string{"ARM_SUBSCRIPTION_ID": "s", "ARM_TENANT_ID": "t"}
	for name := range named {
		environ := maps.Clone(named)
		delete(environ, name)
		_, err := subscription.Open(t.Context(), environ)
		require.ErrorIs(t, err, subscription.ErrNotNamed)
		require.ErrorContains(t, err, "set "+name)
	}
}

// It signs in with what Terraform is given, and sees what is there.
func TestWhatStandsInAGroupIsNamed(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	environ := map[string]string{}
	for _, pair := range cloud.Env() {
		name, value, _ := strings.Cut(pair, "=")
		environ[name] = value
	}
	s, err := subscription.Open(t.Context(), environ)
	require.NoError(t, err)
	group := cloud.Subscription() + "/resourceGroups/staging"
	here, gone := group+"/providers/"+catalog.Network+"/here", group+"/providers/"+catalog.Network+"/gone"
	left, err := s.Resources(t.Context(), "staging")
	require.NoError(t, err, "there is no such group")
	require.Empty(t, left)
	for _, path := range []string{group, here, gone} {
		require.NoError(t, cloud.Put(t.Context(), path, arm.Document{"location": "westeurope"}))
	}
	require.NoError(t, cloud.Delete(t.Context(), gone))
	left, err = s.Resources(t.Context(), "staging")
	require.NoError(t, err)
	require.Equal(t, []string{strings.ToLower(here)}, left)
	require.ErrorContains(t, s.Stop(t.Context(), here), "stop here")
}
