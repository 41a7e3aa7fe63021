//go:build infrastructure

package guide_test

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/release/actions"
)

const (
	ordersProgram = "/opt/bin/server"
	applyRoot     = "terraform apply -auto-approve -input=false -no-color"
	emptyPlan     = "terraform plan -detailed-exitcode -input=false -no-color"
)

// plainRoot is a Terraform root that deploys testdata/orders without any command of Kesita.
type plainRoot struct {
	*team
	files v1.Layer
}

// newPlainRoot takes the variables with which git finds Kesita, and the compiled program.
func newPlainRoot(t *testing.T, application string, environ []string, program string) plainRoot {
	m := &team{name: application, folder: t.TempDir(), environ: slices.Concat(environ, []string{"CHECKPOINT_DISABLE=1", "NAME=" + application})}
	m.run(t, `install -D "$BUILT" "image$TO"; mkdir image/srv; printf %s "$NAME" >image/srv/name; tar -cf layer.tar --mode=a+rX -C image opt srv
		cp "$DATABASE_CA" database-ca.pem`, "BUILT="+program, "TO="+ordersProgram)
	files, err := tarball.LayerFromFile(filepath.Join(m.folder, "layer.tar"))
	require.NoError(t, err)
	return plainRoot{m, files}
}

// push returns the name and the digest of an image that has no shell and no PATH.
func (r plainRoot) push(t *testing.T, config v1.Config) string {
	config.WorkingDir = "/srv"
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}, Config: config})
	require.NoError(t, err)
	image, err = mutate.AppendLayers(image, r.files)
	require.NoError(t, err)
	repository := os.Getenv("REGISTRY") + "/" + r.name
	tag, err := name.NewTag(repository, name.Insecure)
	require.NoError(t, err)
	require.NoError(t, remote.Write(tag, image, remote.WithContext(t.Context())))
	digest, err := image.Digest()
	require.NoError(t, err)
	return repository + "@" + digest.String()
}

// staging runs a script whose kubectl uses the root's namespace.
func (r plainRoot) staging(t *testing.T, script string) string {
	return r.run(t, `kubectl() { command kubectl --namespace "$NAME-staging" "$@"; }; `+script)
}

// override sets inputs of the root's module, in place of those of the last call.
func (r plainRoot) override(t *testing.T, inputs ...string) {
	actions.Write(t, `module "`+r.name+"\" {\n"+strings.Join(inputs, "\n")+"\n}\n", r.folder, "override.tf")
}

// hclUnder returns the first Terraform block after a heading of a page.
func hclUnder(t *testing.T, page, heading string) string {
	block := regexp.MustCompile("(?s)# " + heading + "\n.*?```hcl\n(.*?)```").FindStringSubmatch(actions.Read(t, checkout, page))
	require.NotNil(t, block, "%s has no block under %q", page, heading)
	return block[1]
}
