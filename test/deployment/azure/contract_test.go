//go:build infrastructure

package azure_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	azurearm "github.com/Azure/azure-sdk-for-go/sdk/azcore/arm"
	azurecloud "github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/appcontainers/armappcontainers/v3"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

// Microsoft's own client for Container Apps knows nothing of the Terraform provider: what both understand is
// more likely to be Resource Manager than what one of them happens to take.
func TestMicrosoftsClientManagesAContainerApp(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	environment := stage(t, cloud)
	client := appsClient(t, cloud)

	created := create(t, client, "product", app(environment))
	require.Equal(t, armappcontainers.ContainerAppProvisioningStateSucceeded, *created.Properties.ProvisioningState)
	require.Equal(t, "product--0000001", *created.Properties.LatestRevisionName)

	read, err := client.Get(t.Context(), group, "product", nil)
	require.NoError(t, err)
	require.Nil(t, read.Properties.Configuration.Secrets[0].Value, "a secret's value is in a plain answer")
	secrets, err := client.ListSecrets(t.Context(), group, "product", nil)
	require.NoError(t, err)
	require.Equal(t, "postgres://secret", *secrets.Value[0].Value)

	changed := app(environment)
	changed.Properties.Template.Scale.MinReplicas = new(int32(3))
	require.Equal(t, "product--0000002", *create(t, client, "product", changed).Properties.LatestRevisionName)
	changed.Tags = map[string]*string{"team": new("kesita")}
	require.Equal(t, "product--0000002", *create(t, client, "product", changed).Properties.LatestRevisionName, "a tag made a revision")

	pages := client.NewListByResourceGroupPager(group, nil)
	require.True(t, pages.More())
	page, err := pages.NextPage(t.Context())
	require.NoError(t, err)
	require.Len(t, page.Value, 1)

	poller, err := client.BeginDelete(t.Context(), group, "product", nil)
	require.NoError(t, err)
	_, err = poller.PollUntilDone(t.Context(), &runtime.PollUntilDoneOptions{Frequency: time.Second})
	require.NoError(t, err)
	_, err = client.Get(t.Context(), group, "product", nil)
	requireRefused(t, err, http.StatusNotFound, "ResourceNotFound")
}

func TestMicrosoftsClientSpellsIdentifiersAsItLikes(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	environment := stage(t, cloud)
	client := appsClient(t, cloud)
	create(t, client, "product", app(environment))
	read, err := client.Get(t.Context(), strings.ToUpper(group), "Product", nil)
	require.NoError(t, err)
	require.Equal(t, "product", *read.Name)
}

func TestMicrosoftsClientReadsWhyAnAppWasRefused(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	environment := stage(t, cloud)
	client := appsClient(t, cloud)
	for code, spoil := range map[string]func(*armappcontainers.ContainerApp){
		"ContainerAppSecretRefNotFound": func(a *armappcontainers.ContainerApp) {
			a.Properties.Template.Containers[0].Env[0].SecretRef = new("databse-url")
		},
		"ContainerAppInvalidScaleSpec": func(a *armappcontainers.ContainerApp) { a.Properties.Template.Scale.MinReplicas = new(int32(9)) },
		"ManagedEnvironmentNotFound":   func(a *armappcontainers.ContainerApp) { a.Properties.EnvironmentID = new(environment + "x") },
		"ContainerAppProbeTypeDuplicated": func(a *armappcontainers.ContainerApp) {
			container := a.Properties.Template.Containers[0]
			container.Probes = append(container.Probes, container.Probes[0])
		},
		"ContainerAppInvalidResourceTotal": func(a *armappcontainers.ContainerApp) {
			a.Properties.Template.Containers[0].Resources.CPU = new(0.3)
		},
		"ContainerAppRegistryIdentityNotAssigned": func(a *armappcontainers.ContainerApp) {
			a.Properties.Configuration.Registries = []*armappcontainers.RegistryCredentials{{Server: new("kesita.azurecr.io"), Identity: new("/subscriptions/none")}}
		},
		"FailedIdentityOperation": func(a *armappcontainers.ContainerApp) {
			a.Identity = &armappcontainers.ManagedServiceIdentity{
				Type:                   new(armappcontainers.ManagedServiceIdentityTypeUserAssigned),
				UserAssignedIdentities: map[string]*armappcontainers.UserAssignedIdentity{cloud.Subscription() + "/none": {}},
			}
		},
	} {
		t.Run(code, func(t *testing.T) {
			spoiled := app(environment)
			spoil(&spoiled)
			_, err := client.BeginCreateOrUpdate(t.Context(), group, "product", spoiled, nil)
			requireRefused(t, err, http.StatusBadRequest, code)
		})
	}
	require.NotContains(t, strings.ToLower(strings.Join(cloud.Paths(), "\n")), "containerapps/", "a refused app was stored")
}

func TestMicrosoftsClientSeesAFailedOperation(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	environment := stage(t, cloud)
	client := appsClient(t, cloud)
	cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.App, Times: 1, Fail: arm.Refuse("ContainerAppOperationError", "Failed to provision revision")})
	poller, err := client.BeginCreateOrUpdate(t.Context(), group, "product", app(environment), nil)
	require.NoError(t, err)
	_, err = poller.PollUntilDone(t.Context(), &runtime.PollUntilDoneOptions{Frequency: time.Second})
	require.ErrorContains(t, err, "ContainerAppOperationError")
	read, err := client.Get(t.Context(), group, "product", nil)
	require.NoError(t, err)
	require.Equal(t, armappcontainers.ContainerAppProvisioningStateFailed, *read.Properties.ProvisioningState)
}

// An upgrade of the provider must be noticed: another version has other fields.
func TestAnotherAPIVersionIsRefused(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	stage(t, cloud)
	options := clientOptions(cloud)
	options.APIVersion = "2025-01-01"
	client, err := armappcontainers.NewContainerAppsClient(cloud.Account().Subscription, credential{}, options)
	require.NoError(t, err)
	_, err = client.Get(t.Context(), group, "product", nil)
	requireRefused(t, err, http.StatusBadRequest, "InvalidApiVersionParameter")
}

const group = "kesita-staging"

// stage makes what an app stands in and answers the environment's identifier.
func stage(t *testing.T, cloud *azure.Cloud) string {
	t.Helper()
	resources := cloud.Subscription() + "/resourceGroups/" + group
	require.NoError(t, cloud.Put(t.Context(), resources, arm.Document{"location": "westeurope"}))
	environment := resources + "/providers/" + catalog.Environment + "/kesita"
	require.NoError(t, cloud.Put(t.Context(), environment, arm.Document{"location": "westeurope"}))
	return environment
}

func app(environment string) armappcontainers.ContainerApp {
	probe := func(kind armappcontainers.Type, path string, failures int32) *armappcontainers.ContainerAppProbe {
		return &armappcontainers.ContainerAppProbe{
			Type: new(kind), PeriodSeconds: new(int32(5)), FailureThreshold: new(failures),
			HTTPGet: &armappcontainers.ContainerAppProbeHTTPGet{Path: new(path), Port: new(int32(8080))},
		}
	}
	return armappcontainers.ContainerApp{
		Location: new("westeurope"),
		Properties: &armappcontainers.ContainerAppProperties{
			EnvironmentID: new(environment),
			Configuration: &armappcontainers.Configuration{
				Secrets: []*armappcontainers.Secret{{Name: new("database-url"), Value: new("postgres://secret")}},
			},
			Template: &armappcontainers.Template{
				Scale: &armappcontainers.Scale{MinReplicas: new(int32(2)), MaxReplicas: new(int32(4))},
				Containers: []*armappcontainers.Container{{
					Name: new("worker"), Image: new("kesita.azurecr.io/product@sha256:" + strings.Repeat("0", 64)),
					Resources: &armappcontainers.ContainerResources{CPU: new(0.5), Memory: new("1Gi")},
					Env:       []*armappcontainers.EnvironmentVar{{Name: new("DATABASE_URL"), SecretRef: new("database-url")}},
					Probes: []*armappcontainers.ContainerAppProbe{
						probe(armappcontainers.TypeStartup, "/health/live", 240), probe(armappcontainers.TypeLiveness, "/health/live", 30),
						probe(armappcontainers.TypeReadiness, "/health/ready", 48),
					},
				}},
			},
		},
	}
}

func create(t *testing.T, client *armappcontainers.ContainerAppsClient, name string, wanted armappcontainers.ContainerApp) armappcontainers.ContainerApp {
	t.Helper()
	poller, err := client.BeginCreateOrUpdate(t.Context(), group, name, wanted, nil)
	require.NoError(t, err)
	done, err := poller.PollUntilDone(t.Context(), &runtime.PollUntilDoneOptions{Frequency: time.Second})
	require.NoError(t, err)
	return done.ContainerApp
}

func requireRefused(t *testing.T, err error, status int, code string) {
	t.Helper()
	var refused *azcore.ResponseError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, status, refused.StatusCode)
	require.Equal(t, code, refused.ErrorCode)
}

// credential hands out a token that nobody checks.
type credential struct{}

func (credential) GetToken(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error) {
	return azcore.AccessToken{Token: "token", ExpiresOn: time.Now().Add(time.Hour)}, nil
}

func appsClient(t *testing.T, cloud *azure.Cloud) *armappcontainers.ContainerAppsClient {
	t.Helper()
	client, err := armappcontainers.NewContainerAppsClient(cloud.Account().Subscription, credential{}, clientOptions(cloud))
	require.NoError(t, err)
	return client
}

func clientOptions(cloud *azure.Cloud) *azurearm.ClientOptions {
	options := &azurearm.ClientOptions{DisableRPRegistration: true}
	options.APIVersion = "2025-07-01"
	options.Transport = cloud.Client()
	options.Retry.MaxRetries = -1
	options.Cloud = azurecloud.Configuration{
		ActiveDirectoryAuthorityHost: cloud.URL(),
		Services:                     map[azurecloud.ServiceName]azurecloud.ServiceConfiguration{azurecloud.ResourceManager: {Endpoint: cloud.URL(), Audience: cloud.URL()}},
	}
	return options
}
