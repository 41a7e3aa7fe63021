// Package suite holds the scenarios that infra/verify runs against any service, on any platform.
package suite

import (
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

// Platform is what the scenarios need from the system that runs the workers. Its methods fail the test on an error.
type Platform interface {
	// Identity returns the fields of a report that say which deployment this is.
	Identity() release.Evidence
	// Images returns the references to the images of the workers, their migrations and the console, as the platform reports them.
	Images(t *testing.T) []string
	// Running returns the digests of those images.
	Running(t *testing.T) release.Digests
	// Replicas returns the current replicas of a service.
	Replicas(t *testing.T, service string) []Replica
	// OwnerURL returns the URL with which a service's migration logs in.
	OwnerURL(t *testing.T, service string) *url.URL
	// WorkerURL does the same for its workers. It is nil if they have no password, or a variable of their own for the URL.
	WorkerURL(t *testing.T, service string) *url.URL
	// RollOut replaces all replicas of a service by others of the same release.
	RollOut(t *testing.T, service string)
	// LostWorkerAlert returns the alert that the loss of the worker on a host raises.
	LostWorkerAlert(host string) Alert
}

// Replica is the state of one replica of a service.
type Replica struct {
	Ready    bool
	Restarts int
}

// DigestsOf returns the digests in references to images. It requires that each name has only one.
func DigestsOf(t *testing.T, references []string) release.Digests {
	found := release.Digests{}
	for _, reference := range references {
		repository, digest := splitReference(reference)
		name := path.Base(repository)
		require.NotEmpty(t, digest, "%s runs, which is not named by a digest", reference)
		require.Contains(t, []string{"", digest}, found[name], "two images of %s run", name)
		found[name] = digest
	}
	return found
}

// RepositoriesOf returns the repository of each image by its name, such as registry.example.com/acme/shop for shop.
func RepositoriesOf(references []string) map[string]string {
	found := map[string]string{}
	for _, reference := range references {
		repository, _ := splitReference(reference)
		found[path.Base(repository)] = repository
	}
	return found
}

// splitReference drops a tag, which means nothing beside a digest.
func splitReference(reference string) (repository, digest string) {
	tagged, digest, _ := strings.Cut(reference, "@")
	folder, last := path.Split(tagged)
	name, _, _ := strings.Cut(last, ":")
	return folder + name, digest
}

// LoginURL returns the URL in a container's DATABASE_URL, with the password in its PGPASSWORD, or nil if it has no such URL.
func LoginURL(t *testing.T, variables map[string]string) *url.URL {
	if variables["DATABASE_URL"] == "" {
		return nil
	}
	login, err := url.Parse(variables["DATABASE_URL"])
	require.Truef(t, err == nil, "a container's DATABASE_URL is no URL") //nolint:testifylint // the error would show the URL
	if password := variables["PGPASSWORD"]; password != "" {
		login.User = url.UserPassword(login.User.Username(), password)
	}
	return login
}
