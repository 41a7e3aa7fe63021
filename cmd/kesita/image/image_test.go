//go:build infrastructure

package image_test

import (
	"bytes"
	"crypto/ed25519"
	"debug/buildinfo"
	"encoding/base64"
	"encoding/json"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/signature"
)

const root = "../../.."

// exported copies what the smallest program is made of into a folder of its own, where no git is.
func exported(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	for _, name := range []string{"cmd", "coordination", "docs", "worker"} {
		require.NoError(t, os.CopyFS(filepath.Join(folder, name), os.DirFS(filepath.Join(root, name))))
	}
	for _, name := range []string{"go.mod", "go.sum", "Dockerfile"} {
		text, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), text, 0o600))
	}
	return folder
}

// build makes the image of the smallest program.
func build(t *testing.T, source string) (built image.Built, folder string) {
	t.Helper()
	folder = t.TempDir()
	all, err := image.Build(t.Context(), image.Options{
		Source:   image.Source{Folder: source, Version: "1.2.3", Revision: "abc", Time: time.Unix(1_750_000_000, 0).UTC()},
		Platform: "linux/amd64", Programs: []string{"provider"}, Folder: folder,
	})
	require.NoError(t, err)
	return all["provider"], folder
}

func TestTheSameTreeGivesTheSameImageAndAnotherByteGivesAnother(t *testing.T) {
	t.Parallel()
	source := exported(t)
	first, folder := build(t, source)
	second, other := build(t, exported(t)) // another folder, at another time
	require.Equal(t, first, second)
	one, err := os.ReadFile(filepath.Join(folder, "provider.tar"))
	require.NoError(t, err)
	same, err := os.ReadFile(filepath.Join(other, "provider.tar"))
	require.NoError(t, err)
	require.True(t, bytes.Equal(one, same))

	added := filepath.Join(source, "cmd", "provider", "added.go")
	require.NoError(t, os.WriteFile(added, []byte("package main\n\nfunc init() { println(0) }\n"), 0o600))
	third, _ := build(t, source)
	require.NotEqual(t, first.Digest, third.Digest)
}

func TestOnlyProgramsOfTheTreeAreBuilt(t *testing.T) {
	t.Parallel()
	_, err := image.Build(t.Context(), image.Options{Programs: []string{"product", "shop"}})
	require.ErrorContains(t, err, `no program "shop"`)
}

// A release that left a line out would differ from what an engine builds, and nobody would be told.
func TestALineOfTheDockerfileThatOnlyAnEngineCanFollowIsRefused(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"FROM alpine", "COPY README.md /", "EXPOSE 8080", "ARG TAGS=netgo", "ENV A=1 B=2", `LABEL a="1" b="2"`} {
		source := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(source, "Dockerfile"), []byte(line), 0o600))
		_, err := image.Build(t.Context(), image.Options{Source: image.Source{Folder: source}, Folder: source})
		require.ErrorContains(t, err, "only an engine can follow this line of the Dockerfile: "+line)
	}
}

// An exported tree has no git: it is built under the names that it is given, and never under a guess.
func TestASourceWithoutGitSaysSo(t *testing.T) {
	t.Parallel()
	from, err := image.ReadSource(t.Context(), t.TempDir(), "", "")
	require.NoError(t, err)
	require.Equal(t, "(devel)", from.Version)
	require.Equal(t, "unknown", from.Revision)
	require.Zero(t, from.Time.Unix())
	here, err := image.ReadSource(t.Context(), root, "9.9", "")
	require.NoError(t, err)
	require.Equal(t, "9.9", here.Version)
	require.Regexp(t, `^[0-9a-f]{40}(-dirty)?$`, here.Revision)
}

// What a release names is in the registry, byte for byte, and nothing else ever is.
func TestARegistryHasWhatWasBuiltUnderItsDigestOrNothing(t *testing.T) {
	t.Parallel()
	provider, folder := build(t, exported(t))
	built := map[string]image.Built{"provider": provider}
	var uploads atomic.Int64
	server := httptest.NewServer(counted(registry.New(registry.Logger(log.New(io.Discard, "", 0))), &uploads))
	t.Cleanup(server.Close)
	host := strings.TrimPrefix(server.URL, "http://")

	for program, refused := range map[string]string{"product": "image of product", "../provider": "no program"} {
		more := maps.Clone(built)
		more[program] = provider
		_, err := image.Push(t.Context(), folder, more, host)
		require.ErrorContains(t, err, refused)
	}
	_, err := image.Push(t.Context(), folder, built, "no registry/at all")
	require.ErrorContains(t, err, "registry")
	require.Zero(t, uploads.Load(), "a refusal sends nothing")

	pushed, err := image.Push(t.Context(), folder, built, host)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"provider": host + "/provider@" + provider.Digest}, pushed)
	reference, err := name.NewDigest(pushed["provider"])
	require.NoError(t, err)
	pulled, err := remote.Image(reference)
	require.NoError(t, err)
	require.NoError(t, validate.Image(pulled))
	program, err := image.Program(folder, "provider", provider.Digest)
	require.NoError(t, err)
	_, err = buildinfo.Read(bytes.NewReader(program))
	require.NoError(t, err, "scanners read there what the program is made of")

	first := uploads.Load()
	_, err = image.Push(t.Context(), folder, built, host)
	require.NoError(t, err)
	require.Equal(t, first, uploads.Load(), "what is there is not sent again")

	spoil(t, filepath.Join(folder, "provider.tar"))
	_, err = image.Push(t.Context(), folder, built, host)
	require.ErrorContains(t, err, provider.Digest+" was built")
	require.Equal(t, first, uploads.Load(), "a refusal sends nothing")
}

func TestOnlyAnImageWithItsOwnTrustedSBOMIsVerified(t *testing.T) {
	t.Parallel()
	provider, folder := build(t, root)
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	pushed, err := image.Push(t.Context(), folder, map[string]image.Built{"provider": provider}, server.Listener.Addr().String())
	require.NoError(t, err)
	public, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	stranger, _, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	reference, trusted := pushed["provider"], signature.Trusted{stranger, public}

	require.ErrorContains(t, image.Verify(t.Context(), reference, trusted), "find its signed SBOM")
	require.NoError(t, image.Sign(t.Context(), folder, reference, key))
	require.NoError(t, image.Verify(t.Context(), reference, trusted))
	require.ErrorIs(t, image.Verify(t.Context(), reference, trusted[:1]), signature.ErrUntrusted)

	at, err := name.NewDigest(reference)
	require.NoError(t, err)
	attached := func(ending string) (attachment v1.Image, content, signed []byte) {
		attachment, err := remote.Image(at.Tag(strings.Replace(provider.Digest, ":", "-", 1) + ending))
		require.NoError(t, err)
		manifest, err := attachment.Manifest()
		require.NoError(t, err)
		blob, err := http.Get(server.URL + "/v2/provider/blobs/" + manifest.Layers[0].Digest.String())
		require.NoError(t, err)
		content, err = io.ReadAll(blob.Body)
		require.NoError(t, err)
		signed, err = base64.StdEncoding.DecodeString(manifest.Layers[0].Annotations["dev.cosignproject.cosign/signature"])
		require.NoError(t, err)
		return attachment, content, signed
	}
	_, claim, signed := attached(".sig")
	require.Contains(t, string(claim), provider.Digest)
	require.True(t, ed25519.Verify(public, claim, signed))
	attestation, sealed, _ := attached(".att")
	var statement json.RawMessage
	require.NoError(t, trusted.Open(sealed, "application/vnd.in-toto+json", &statement))
	require.Regexp(t, `"pkg:golang/github.com/[^"]+@v\d.*"pkg:golang/stdlib@v1\.`, string(statement))
	require.ErrorIs(t, trusted.Open(sealed, "application/json", &statement), signature.ErrUntrusted)

	other, err := attestation.Digest() // any other image of the repository
	require.NoError(t, err)
	require.NoError(t, remote.Write(at.Tag("sha256-"+other.Hex+".att"), attestation))
	require.ErrorContains(t, image.Verify(t.Context(), at.Digest(other.String()).String(), trusted), "that of another image")
}

// counted counts the requests that change something.
func counted(behind http.Handler, changes *atomic.Int64) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			changes.Add(1)
		}
		behind.ServeHTTP(w, r)
	})
}

// spoil changes one byte in the middle of a file.
func spoil(t *testing.T, file string) {
	t.Helper()
	body, err := os.ReadFile(file)
	require.NoError(t, err)
	body[len(body)/2] ^= 1
	require.NoError(t, os.WriteFile(file, body, 0o600))
}
