//go:build integration || infrastructure

package deploy_test

import (
	"archive/tar"
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/deploy"
	"github.com/kesita/platform/test/deployment/providers/mirror"
	"github.com/kesita/platform/test/deployment/release/actions"
	"github.com/kesita/platform/worker/operator"
)

// Under the name kesita, this test binary is kesita.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kesita" {
		program := operator.Program{Name: "kesita", AnyService: true, Commands: deploy.Commands()}
		os.Exit(program.Main(context.Background(), os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// team is a git repository with the module shop. Production's registry is $REGISTRY, and staging has another.
type team struct {
	*actions.Repository
	stagingRegistry string
}

// functions are those of every script. report writes what a staging test would, in the namespace with the UID $1.
const functions = `
commit() { git add --all; git commit --quiet --allow-empty --message change; }
promote() { kesita release promote --registry "$REGISTRY" "$@"; }
report() {
  mkdir -p .release
  jq --arg uid "$1" '{platform: "kubernetes", namespace: {name: "shop-staging", uid: $uid}, passed: {Works: true}, revision: "abc",
    digests: (.release.images | map_values(.digest)), repositories: {shop: (env.STAGING_REGISTRY + "/shop")}, finished: (now | todate)}' \
    deploy/staging/release.auto.tfvars.json >.release/report.json
}
create_staging() {
  echo 'output "namespace" { value = { name = "shop-staging", uid = "'$1'" } }' >deploy/staging/main.tf
  "${2:-terraform}" -chdir=deploy/staging apply -auto-approve
}
`

func newTeam(t *testing.T) *team {
	t.Parallel()
	m := &team{actions.Open(t, t.TempDir(), nil), actions.Registry(t, true) + "/test"}
	self, err := os.Executable()
	require.NoError(t, err)
	checkout, err := filepath.Abs("../../..")
	require.NoError(t, err)
	actions.Write(t, functions, m.Kept, "bin/functions")
	require.NoError(t, os.Symlink(self, m.Kept+"/bin/kesita"))
	m.Env = append(m.Env, "PATH="+m.Kept+"/bin:"+os.Getenv("PATH"), "BASH_ENV="+m.Kept+"/bin/functions", "KEY="+m.Kept+"/key",
		"REGISTRY="+actions.Registry(t, true)+"/live", "STAGING_REGISTRY="+m.stagingRegistry, "DOCKER_CONFIG="+m.Kept,
		"GIT_CONFIG_GLOBAL="+os.DevNull, "VERSION=", "REVISION=", "GOWORK=", "CHECKPOINT_DISABLE=1",
		"KUBE_CONFIG_PATH=", "KUBE_CONFIG_PATHS=", "KUBERNETES_SERVICE_HOST=", `TF_VAR_secrets={"administrator": "made-up"}`)
	actions.Write(t, "module example.com/shop\ngo 1.26.0\nrequire github.com/kesita/platform v0.0.0\nreplace github.com/kesita/platform => "+checkout+"\n", m.Root, "go.mod")
	actions.Write(t, "package main\n\nfunc main() {}\n", m.Root, "main.go")
	actions.Write(t, ".release\n", m.Root, ".gitignore")
	m.Begin(t)
	return m
}

// initialize writes the roots with a program's init. The real provider plans production without a cluster, and create_staging stands in
// for staging's apply. make guide applies both to a cluster.
func (m *team) initialize(t *testing.T, kesita string) {
	providers, err := mirror.Prepare(t.Context(), os.Stderr, "kubernetes")
	require.NoError(t, err)
	m.Env = append(m.Env, "TF_CLI_CONFIG_FILE="+providers)
	m.Do(t, kesita+` init --adopted shop --workflow w --queue q --context none --registry "$REGISTRY" --prometheus http://localhost --database-host db --connections 400
		printf 'terraform {\n backend "local" {}\n}\nprovider "kubernetes" { config_context = null }\n' >deploy/production/override.tf
		rm deploy/staging/*.tf; touch deploy/staging/main.tf; commit`)
}

// stage pushes an image that was built in a year, makes it the release of a root, and returns its digest and what the command said.
func (m *team) stage(t *testing.T, year int, root string) (digest, said string) {
	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	require.NoError(t, archive.WriteHeader(&tar.Header{Name: "app/shop", Mode: 0o755}))
	require.NoError(t, archive.Close())
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: "amd64", Created: v1.Time{Time: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}})
	require.NoError(t, err)
	image, err = mutate.AppendLayers(image, static.NewLayer(packed.Bytes(), types.OCIUncompressedLayer))
	require.NoError(t, err)
	tag, err := name.NewTag(m.stagingRegistry + "/shop:latest")
	require.NoError(t, err)
	require.NoError(t, remote.Write(tag, image))
	hash, err := image.Digest()
	require.NoError(t, err)
	return hash.String(), m.Do(t, "kesita release stage "+tag.Name()+" --command /app/shop --arg serve --to deploy/"+root)
}

// refuses requires that commands fail with a text, and leave production's root as it was.
func (m *team) refuses(t *testing.T, commands, text string) {
	t.Helper()
	const production = "git status --porcelain 'deploy/production/*.json' 'deploy/production/*.pub'"
	before := m.Do(t, production)
	said, err := m.Shell(t, m.Root, commands)
	require.Error(t, err, said)
	require.Contains(t, said, text)
	require.Equal(t, before, m.Do(t, production))
}

// summary returns the end of what promote or check has printed, with single spaces.
func summary(said string) string {
	_, end, _ := strings.Cut(said, "\nproduction runs")
	return strings.Join(strings.Fields(end), " ")
}
