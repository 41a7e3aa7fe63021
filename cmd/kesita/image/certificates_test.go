//go:build infrastructure

package image_test

import (
	"archive/tar"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
)

// certificatesOf builds the program shop, and returns the file in which Go looks for its root certificates.
func certificatesOf(t *testing.T, options image.Options) string {
	_, err := image.Build(t.Context(), options)
	require.NoError(t, err)
	built, err := tarball.ImageFromPath(filepath.Join(options.Folder, "shop.tar"), nil)
	require.NoError(t, err)
	all := mutate.Extract(built)
	defer func() { require.NoError(t, all.Close()) }()
	for files := tar.NewReader(all); ; {
		header, err := files.Next()
		require.NoError(t, err, "the image has no root certificates")
		if header.Name == "etc/ssl/certs/ca-certificates.crt" {
			list, err := io.ReadAll(files)
			require.NoError(t, err)
			return string(list)
		}
	}
}

func TestBuild_AddsRootCertificatesUnlessTheRecipeHas(t *testing.T) {
	t.Parallel()
	options := moduleOf(t, map[string]string{
		"go.mod": "module example.com/shop\n", "main.go": emptyProgram,
		"Dockerfile": `RUN mkdir -p "$IMAGE/etc/ssl/certs" && printf own >"$IMAGE/etc/ssl/certs/ca-certificates.crt"`,
	})
	require.Equal(t, "own", certificatesOf(t, options))
	options.IgnoreDockerfile = true
	require.Greater(t, strings.Count(certificatesOf(t, options), "BEGIN CERTIFICATE"), 100)
}
