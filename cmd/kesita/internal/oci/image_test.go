package oci_test

import (
	"archive/tar"
	"bytes"
	"crypto/ed25519"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
	"github.com/kesita/platform/cmd/kesita/signature"
)

// newRepository serves an empty registry.
func newRepository(t *testing.T, immutable bool) name.Repository {
	store, tags := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo))), new(sync.Map)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if immutable && r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/manifests/") {
			if _, taken := tags.LoadOrStore(r.URL.Path, true); taken {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
		}
		store.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	repository, err := name.NewRepository(server.Listener.Addr().String() + "/acme/shop")
	require.NoError(t, err)
	return repository
}

// entry is a file, a folder if its name ends in a slash, or a symbolic link.
type entry struct {
	name          string
	mode          int64
	content, link string
}

func layerOf(t *testing.T, entries ...entry) v1.Layer {
	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	for _, e := range entries {
		header := &tar.Header{Name: e.name, Mode: e.mode, Size: int64(len(e.content)), Linkname: e.link}
		if e.link != "" {
			header.Typeflag = tar.TypeSymlink
		}
		require.NoError(t, archive.WriteHeader(header))
		_, err := archive.Write([]byte(e.content))
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	return static.NewLayer(packed.Bytes(), types.OCIUncompressedLayer)
}

func imageOf(t *testing.T, architecture string, config v1.Config, layers ...v1.Layer) v1.Image {
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: architecture, Config: config})
	require.NoError(t, err)
	image, err = mutate.AppendLayers(image, layers...)
	require.NoError(t, err)
	return image
}

func push(t *testing.T, to name.Repository, image remote.Taggable) oci.Image {
	require.NoError(t, remote.Push(to.Tag("v1"), image))
	pushed, err := oci.Open(t.Context(), to.Tag("v1").Name())
	require.NoError(t, err)
	return pushed
}

func TestCopyTo_KeepsTheDigestAndEveryPlatformOfAnIndex(t *testing.T) {
	t.Parallel()
	index, err := random.Index(100, 2, 3)
	require.NoError(t, err)
	pushed, production := push(t, newRepository(t, false), index), newRepository(t, true)
	for range 2 {
		require.NoError(t, pushed.CopyTo(t.Context(), production))
	}
	copied, err := remote.Index(production.Digest(pushed.At.DigestStr()))
	require.NoError(t, err)
	require.NoError(t, validate.Index(copied))
}

func TestSign_KeepsTheSignaturesOfOthers(t *testing.T) {
	t.Parallel()
	for _, immutable := range []bool{false, true} {
		at := push(t, newRepository(t, immutable), imageOf(t, "amd64", v1.Config{})).At
		var signers signature.Trusted
		for range 2 {
			public, key, err := ed25519.GenerateKey(nil)
			require.NoError(t, err)
			require.Error(t, oci.Verify(t.Context(), at, signature.Trusted{public}))
			require.NoError(t, oci.Sign(t.Context(), at, nil, key))
			require.NoError(t, oci.Sign(t.Context(), at, nil, key), "again")
			signers = append(signers, public)
		}
		for _, signer := range signers {
			require.NoError(t, oci.Verify(t.Context(), at, signature.Trusted{signer}), "immutable: %t", immutable)
		}
	}
}
