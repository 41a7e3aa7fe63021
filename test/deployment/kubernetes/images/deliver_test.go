package images_test

import (
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/release/actions"
)

func TestPush_PutsAnImageWhereTerraformNamesIt(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	content, err := random.Image(100, 1)
	require.NoError(t, err)
	set, prefix := images.Set{images.Poisoned: {Repository: "product", Content: content}}, server.Listener.Addr().String()+"/team"

	require.NoError(t, set.Push(t.Context(), prefix))

	digests, err := set.Digests()
	require.NoError(t, err)
	reference, err := name.NewDigest(prefix + "/product@" + digests[images.Poisoned])
	require.NoError(t, err)
	_, err = remote.Head(reference)
	require.NoError(t, err)
}

func TestWriteBuild_WritesWhatKesitaPushes(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	content, err := random.Image(100, 1)
	require.NoError(t, err)
	set, folder, host := images.Set{"product": {Repository: "product", Content: content}}, t.TempDir(), actions.Registry(t, true)
	require.NoError(t, set.WriteBuild(folder))

	var said strings.Builder
	require.Zero(t, command.Main(t.Context(), []string{"release", "push", "--from", folder, "--registry", host}, nil, nil, &said, &said), said.String())

	digests, err := release.Read(folder)
	require.NoError(t, err)
	require.Contains(t, said.String(), host+"/product@"+digests["product"])
}
