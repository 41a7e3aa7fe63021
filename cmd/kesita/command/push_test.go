package command_test

import (
	"encoding/json"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	reference "github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
)

// What was built goes to the registry that the caller names, and says where it is.
func TestABuildIsPushedToTheRegistryThatIsNamed(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	refused := call(t, nil, "", "release", "push", "--from", folder, "--registry", "example.azurecr.io")
	require.Equal(t, 64, refused.code)
	require.Contains(t, refused.stderr, "kesita release build --out makes one")

	built := struct {
		Images map[string]image.Built `json:"images"`
	}{map[string]image.Built{}}
	for _, name := range []string{"corpus", "product"} {
		made, err := random.Image(100, 1)
		require.NoError(t, err)
		reference, err := reference.NewTag("kesita/" + name)
		require.NoError(t, err)
		require.NoError(t, tarball.WriteToFile(filepath.Join(folder, name+".tar"), reference, made))
		digest, err := made.Digest()
		require.NoError(t, err)
		built.Images[name] = image.Built{Digest: digest.String()}
	}
	text, err := json.Marshal(built)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(folder, "images.json"), text, 0o600))
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	host := strings.TrimPrefix(server.URL, "http://")

	refused = call(t, nil, "", "release", "push", "--from", folder, "--registry", host, "kesita")
	require.Equal(t, 64, refused.code)
	require.Contains(t, refused.stderr, "kesita was not built")
	refused = call(t, []string{"KESITA_SIGNING_KEY=" + password}, "", "release", "push", "--from", folder, "--registry", host, "--sign")
	require.Equal(t, 64, refused.code)
	require.Contains(t, refused.stderr, "read KESITA_SIGNING_KEY")
	require.NotContains(t, refused.stderr, password)
	done := call(t, nil, "", "release", "push", "--from", folder, "--registry", host, "--output", "json")
	require.Zero(t, done.code, done.stderr)
	require.Equal(t, "release: push [corpus product] to "+host+"\n", done.stderr)
	var pushed struct{ Images map[string]string }
	require.NoError(t, json.Unmarshal([]byte(done.stdout), &pushed))
	for name, one := range built.Images {
		require.Equal(t, host+"/"+name+"@"+one.Digest, pushed.Images[name])
		tag, err := reference.NewTag(host + "/" + name + ":release-" + strings.TrimPrefix(one.Digest, "sha256:"))
		require.NoError(t, err)
		tagged, err := remote.Head(tag)
		require.NoError(t, err, "a registry's clean-up deletes images without a tag")
		require.Equal(t, one.Digest, tagged.Digest.String())
	}
	require.Len(t, pushed.Images, 2)
	done = call(t, nil, "", "release", "push", "--from", folder, "--registry", host, "product")
	require.Equal(t, []string{"product", host + "/product@" + built.Images["product"].Digest}, strings.Fields(done.stdout))
	done = call(t, nil, "", "release", "push", "--from", folder, "--registry", host+"/acme/staging/", "product")
	require.Equal(t, []string{"product", host + "/acme/staging/product@" + built.Images["product"].Digest}, strings.Fields(done.stdout))
	for _, wrong := range []string{"https://" + host, host + "/Acme", host + "//acme", host + "/acme:v1"} {
		refused = call(t, nil, "", "release", "push", "--from", folder, "--registry", wrong)
		require.Equal(t, 64, refused.code, wrong)
		require.Contains(t, refused.stderr, "write HOST or HOST/PATH")
	}
}
