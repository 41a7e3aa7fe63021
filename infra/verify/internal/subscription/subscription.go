// Package subscription looks at a deployment, and breaks it, as anybody can who may sign in to its Azure subscription: through
// Resource Manager and nothing else. It is not meant for services.
//
// The ARM_* variables say which subscription is meant and who asks, as they do for Terraform. So the same code talks to Azure and to
// the stand-in.
package subscription

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/arm"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/appcontainers/armappcontainers/v3"
	"golang.org/x/net/http/httpproxy"
)

// ErrNotNamed is returned when a variable is missing that says which subscription is meant.
var ErrNotNamed = errors.New("no subscription is named")

// The api-versions are those of the provider.
const (
	appsVersion    = "2025-07-01"
	serversVersion = "2025-08-01"
	groupsVersion  = "2023-07-01"
)

// Subscription is one subscription.
type Subscription struct {
	id         string
	credential azcore.TokenCredential
	options    arm.ClientOptions
	client     *arm.Client
}

// Replica is what Azure says of one replica.
type Replica struct {
	Name     string
	Ready    bool
	Restarts int
}

// Open signs in to the subscription that the variables name: ARM_SUBSCRIPTION_ID and ARM_TENANT_ID, with ARM_CLIENT_ID and
// ARM_CLIENT_SECRET, or without a secret as whoever is signed in (az login, a workload's identity).
func Open(ctx context.Context, environ map[string]string) (*Subscription, error) {
	for _, name := range []string{"ARM_SUBSCRIPTION_ID", "ARM_TENANT_ID"} {
		if environ[name] == "" {
			return nil, fmt.Errorf("%w: set %s", ErrNotNamed, name)
		}
	}
	s := &Subscription{id: environ["ARM_SUBSCRIPTION_ID"]}
	transport, err := trusting(environ["SSL_CERT_FILE"], httpproxy.Config{HTTPSProxy: environ["HTTPS_PROXY"], NoProxy: environ["NO_PROXY"]})
	if err != nil {
		return nil, err
	}
	s.options.Transport = transport
	s.options.DisableRPRegistration = true
	if host := environ["ARM_METADATA_HOSTNAME"]; host != "" {
		if s.options.Cloud, err = discover(ctx, transport, host); err != nil {
			return nil, fmt.Errorf("ask %s what it is: %w", host, err)
		}
	}
	if s.credential, err = signIn(environ, s.options.ClientOptions); err != nil {
		return nil, fmt.Errorf("sign in: %w", err)
	}
	s.client, err = arm.NewClient("kesita-infra", "v1.0.0", s.credential, &s.options)
	return s, err
}

func signIn(environ map[string]string, options policy.ClientOptions) (azcore.TokenCredential, error) {
	tenant, private := environ["ARM_TENANT_ID"], environ["ARM_METADATA_HOSTNAME"] != ""
	if secret := environ["ARM_CLIENT_SECRET"]; secret != "" {
		return azidentity.NewClientSecretCredential(tenant, environ["ARM_CLIENT_ID"], secret, &azidentity.ClientSecretCredentialOptions{
			ClientOptions: options, DisableInstanceDiscovery: private,
		})
	}
	return azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions: options, TenantID: tenant, DisableInstanceDiscovery: private,
	})
}

// trusting is a client that trusts the certificates of a file, or those of the machine.
func trusting(file string, proxy httpproxy.Config) (*http.Client, error) {
	if file == "" {
		return &http.Client{}, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true,
		Proxy: func(r *http.Request) (*url.URL, error) { return proxy.ProxyFunc()(r.URL) },
	}}, nil
}

// discover asks a cloud that is not the public one for its addresses, as the provider does.
func discover(ctx context.Context, client *http.Client, host string) (cloud.Configuration, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+host+"/metadata/endpoints?api-version=2022-09-01", http.NoBody)
	if err != nil {
		return cloud.Configuration{}, err
	}
	response, err := client.Do(request)
	if err != nil {
		return cloud.Configuration{}, err
	}
	defer func() { _ = response.Body.Close() }()
	var said struct {
		ResourceManager string
		Authentication  struct {
			LoginEndpoint string
			Audiences     []string
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&said); err != nil {
		return cloud.Configuration{}, err
	}
	if len(said.Authentication.Audiences) == 0 {
		return cloud.Configuration{}, errors.New("it names no audience")
	}
	return cloud.Configuration{
		ActiveDirectoryAuthorityHost: said.Authentication.LoginEndpoint,
		Services: map[cloud.ServiceName]cloud.ServiceConfiguration{
			cloud.ResourceManager: {Endpoint: said.ResourceManager, Audience: said.Authentication.Audiences[0]},
		},
	}, nil
}

func (s *Subscription) apps() (*armappcontainers.ClientFactory, error) {
	options := s.options
	options.APIVersion = appsVersion
	return armappcontainers.NewClientFactory(s.id, s.credential, &options)
}

// State is the provisioning state of an app, by its identifier: Succeeded when Azure is done with it.
func (s *Subscription) State(ctx context.Context, app string) (string, error) {
	factory, err := s.apps()
	if err != nil {
		return "", err
	}
	found, err := factory.NewContainerAppsClient().Get(ctx, groupOf(app), path.Base(app), nil)
	if err != nil {
		return "", fmt.Errorf("read app %s: %w", path.Base(app), err)
	}
	return string(*found.Properties.ProvisioningState), nil
}

// Scale changes how many replicas an app has at least, by the app's identifier, and returns when Azure has done it.
func (s *Subscription) Scale(ctx context.Context, app string, least int32) error {
	factory, err := s.apps()
	if err != nil {
		return err
	}
	client, group, name := factory.NewContainerAppsClient(), groupOf(app), path.Base(app)
	found, err := client.Get(ctx, group, name, nil)
	if err != nil {
		return fmt.Errorf("read app %s: %w", name, err)
	}
	template := found.Properties.Template
	template.Scale.MinReplicas = &least
	poller, err := client.BeginUpdate(ctx, group, name, armappcontainers.ContainerApp{
		Location: found.Location, Properties: &armappcontainers.ContainerAppProperties{Template: template},
	}, nil)
	if err != nil {
		return fmt.Errorf("scale app %s: %w", name, err)
	}
	_, err = poller.PollUntilDone(ctx, &runtime.PollUntilDoneOptions{Frequency: time.Second}) // as below
	return err
}

// Replicas are those of the newest revision of an app that is ready, by the app's identifier.
func (s *Subscription) Replicas(ctx context.Context, app string) ([]Replica, error) {
	factory, err := s.apps()
	if err != nil {
		return nil, err
	}
	group, name := groupOf(app), path.Base(app)
	found, err := factory.NewContainerAppsClient().Get(ctx, group, name, nil)
	if err != nil {
		return nil, fmt.Errorf("read app %s: %w", name, err)
	}
	revision := found.Properties.LatestReadyRevisionName
	if revision == nil {
		return nil, nil
	}
	listed, err := factory.NewContainerAppsRevisionReplicasClient().ListReplicas(ctx, group, name, *revision, nil)
	if err != nil {
		return nil, fmt.Errorf("list the replicas of %s: %w", *revision, err)
	}
	var replicas []Replica
	for _, one := range listed.Value {
		replica := Replica{Name: *one.Name, Ready: true}
		for _, container := range one.Properties.Containers {
			replica.Ready = replica.Ready && container.Ready != nil && *container.Ready
			if container.RestartCount != nil {
				replica.Restarts += int(*container.RestartCount)
			}
		}
		replicas = append(replicas, replica)
	}
	return replicas, nil
}

// Stop takes a database server away, and returns when it is gone; Start brings it back.
func (s *Subscription) Stop(ctx context.Context, server string) error {
	return s.act(ctx, server, "stop")
}

// Start undoes Stop.
func (s *Subscription) Start(ctx context.Context, server string) error {
	return s.act(ctx, server, "start")
}

// act is one long operation of a database server.
func (s *Subscription) act(ctx context.Context, server, action string) error {
	response, err := s.send(ctx, http.MethodPost, server+"/"+action, serversVersion)
	if err != nil {
		return fmt.Errorf("%s %s: %w", action, path.Base(server), err)
	}
	poller, err := runtime.NewPoller[struct{}](response, s.client.Pipeline(), nil)
	if err != nil {
		return fmt.Errorf("%s %s: %w", action, path.Base(server), err)
	}
	_, err = poller.PollUntilDone(ctx, &runtime.PollUntilDoneOptions{Frequency: time.Second}) // Azure says itself how often
	return err
}

// Resources are the identifiers of what stands in a group, in lower case and in order. A group that is gone has none.
func (s *Subscription) Resources(ctx context.Context, group string) ([]string, error) {
	response, err := s.send(ctx, http.MethodGet, "/subscriptions/"+s.id+"/resourceGroups/"+group+"/resources", groupsVersion)
	if refused, is := errors.AsType[*azcore.ResponseError](err); is && refused.StatusCode == http.StatusNotFound {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("list group %s: %w", group, err)
	}
	var listed struct{ Value []struct{ ID string } }
	if err := runtime.UnmarshalAsJSON(response, &listed); err != nil {
		return nil, err
	}
	var found []string
	for _, one := range listed.Value {
		found = append(found, strings.ToLower(one.ID))
	}
	slices.Sort(found)
	return found, nil
}

func (s *Subscription) send(ctx context.Context, method, resource, version string) (*http.Response, error) {
	request, err := runtime.NewRequest(ctx, method, runtime.JoinPaths(s.client.Endpoint(), resource))
	if err != nil {
		return nil, err
	}
	request.Raw().URL.RawQuery = "api-version=" + version
	response, err := s.client.Pipeline().Do(request)
	if err != nil {
		return nil, err
	}
	if !runtime.HasStatusCode(response, http.StatusOK, http.StatusAccepted, http.StatusNoContent) {
		return nil, runtime.NewResponseError(response)
	}
	return response, nil
}

// groupOf is the name of the group in an identifier.
func groupOf(resource string) string {
	parts := strings.Split(resource, "/")
	for i, part := range parts[:len(parts)-1] {
		if strings.EqualFold(part, "resourceGroups") {
			return parts[i+1]
		}
	}
	return ""
}
