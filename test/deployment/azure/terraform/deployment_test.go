//go:build infrastructure

package terraform_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-exec/tfexec"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

const deployment = "testdata/deployment"

// One life of a deployment. The steps build on each other, and an apply of everything takes its time: hence one test.
func TestTheProviderAppliesChangesHealsAndDestroys(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	terraform := prepare(t, cloud, deployment)
	require.NoError(t, terraform.Apply(t.Context()))
	requireNoChange(t, terraform)
	group := cloud.Subscription() + "/resourceGroups/kesita-test"
	app := group + "/providers/" + catalog.App + "/product"

	t.Run("AChangeMakesARevision", func(t *testing.T) {
		require.NoError(t, terraform.Apply(t.Context(), tfexec.Var("min_replicas=3")))
		require.Equal(t, "product--0000002", cloud.Find(app).Text("properties", "latestRevisionName"))
		requireNoChange(t, terraform, tfexec.Var("min_replicas=3"))
	})
	t.Run("WhatWasDeletedComesBack", func(t *testing.T) {
		require.NoError(t, cloud.Delete(t.Context(), app))
		require.NoError(t, terraform.Apply(t.Context()))
		require.NotNil(t, cloud.Find(app))
	})
	t.Run("NoSecretIsAnsweredUnasked", func(t *testing.T) {
		const password = "Not in the state"
		server := group + "/providers/" + catalog.Server + "/kesita-test"
		require.Equal(t, password, cloud.Find(server).Text("properties", "administratorLoginPassword"), "it is known")
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, cloud.URL()+server+"?api-version=2025-08-01", nil)
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer any")
		answer, err := cloud.Client().Do(request)
		require.NoError(t, err)
		body, err := io.ReadAll(answer.Body)
		require.NoError(t, errors.Join(err, answer.Body.Close()))
		require.Contains(t, string(body), "fullyQualifiedDomainName")
		require.NotContains(t, string(body), password)
	})
	t.Run("DestroyLeavesNothing", func(t *testing.T) {
		require.NoError(t, terraform.Destroy(t.Context()))
		require.Empty(t, cloud.Paths())
	})
	for _, request := range cloud.Requests() {
		require.Less(t, request.Status, http.StatusInternalServerError, "%+v", request)
	}
}

func TestWhatAzureRefusesFailsTheApply(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	terraform := prepare(t, cloud, deployment)
	for name, refused := range map[string]struct{ variable, code string }{
		"AMinimumAboveTheMaximum": {"min_replicas=9", "ContainerAppInvalidScaleSpec"},
		"AReferenceToNoSecret":    {"secret_name=databse-password", "ContainerAppSecretRefNotFound"},
	} {
		t.Run(name, func(t *testing.T) {
			err := terraform.Apply(t.Context(), tfexec.Var(refused.variable))
			require.ErrorContains(t, err, refused.code)
			require.NotContains(t, strings.Join(cloud.Paths(), "\n"), catalog.App+"/")
		})
	}
}
