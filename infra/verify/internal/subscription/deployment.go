package subscription

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
)

// Endpoint is the address of the Resource Manager that answers.
func (s *Subscription) Endpoint() string { return s.client.Endpoint() }

// Image is that of the first container of an app or a job. It is an error if an older revision still runs in its place.
func (s *Subscription) Image(ctx context.Context, resource string) (string, error) {
	var found struct {
		Properties struct {
			LatestRevisionName, LatestReadyRevisionName string
			Template                                    struct{ Containers [1]struct{ Image string } }
		}
	}
	response, err := s.send(ctx, http.MethodGet, resource, appsVersion)
	if err == nil {
		err = runtime.UnmarshalAsJSON(response, &found)
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", path.Base(resource), err)
	}
	if p := found.Properties; p.LatestRevisionName != p.LatestReadyRevisionName {
		return "", fmt.Errorf("revision %s is not ready", p.LatestRevisionName)
	}
	return found.Properties.Template.Containers[0].Image, nil
}

// Variables returns the plain variables of the first container of an app or a job. Of those that come from the vault, it reads the
// ones that secrets names.
func (s *Subscription) Variables(ctx context.Context, resource string, secrets ...string) (map[string]string, error) {
	var found struct {
		Properties struct {
			Configuration struct {
				Secrets []struct{ Name, KeyVaultURL string }
			}
			Template struct {
				Containers [1]struct {
					Env []struct{ Name, Value, SecretRef string }
				}
			}
		}
	}
	response, err := s.send(ctx, http.MethodGet, resource, appsVersion)
	if err == nil {
		err = runtime.UnmarshalAsJSON(response, &found)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path.Base(resource), err)
	}
	variables := map[string]string{}
	for _, variable := range found.Properties.Template.Containers[0].Env {
		variables[variable.Name] = variable.Value
		for _, secret := range found.Properties.Configuration.Secrets {
			if secret.Name == variable.SecretRef && slices.Contains(secrets, variable.Name) {
				vault, name, _ := strings.Cut(secret.KeyVaultURL, "/secrets/")
				if variables[variable.Name], err = s.Secret(ctx, vault, name); err != nil {
					return nil, err
				}
			}
		}
	}
	return variables, nil
}

// Restart restarts a database server, and returns when it is back.
func (s *Subscription) Restart(ctx context.Context, server string) error {
	return s.act(ctx, server, "restart")
}

// Secret reads the newest value of a secret from the vault at a URI.
func (s *Subscription) Secret(ctx context.Context, vault, name string) (string, error) {
	request, err := runtime.NewRequest(ctx, http.MethodGet, runtime.JoinPaths(vault, "secrets", name)+"?api-version=7.4")
	if err != nil {
		return "", err
	}
	_, domain, _ := strings.Cut(request.Raw().URL.Host, ".")
	token := runtime.NewBearerTokenPolicy(s.credential, []string{"https://" + domain + "/.default"}, nil)
	response, err := runtime.NewPipeline("kesita-infra", "v1.0.0", runtime.PipelineOptions{PerRetry: []policy.Policy{token}}, &s.options.ClientOptions).Do(request)
	if err == nil && response.StatusCode != http.StatusOK {
		err = runtime.NewResponseError(response)
	}
	if err != nil {
		return "", fmt.Errorf("read secret %s: %w", name, err)
	}
	var secret struct{ Value string }
	err = runtime.UnmarshalAsJSON(response, &secret)
	return secret.Value, err
}
