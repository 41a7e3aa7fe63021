//go:build integration

package output_test

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/installation"
)

// shipment is what the release commands need: a source tree, a registry and keys.
type shipment struct {
	t                     *testing.T
	source, out, registry string
	environ               []string
}

// newShipment makes a source whose image holds a program that is built already. How images are compiled is not the subject here.
func newShipment(t *testing.T, tree compat.Tree) shipment {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	privateDER, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	publicDER, err := x509.MarshalPKIXPublicKey(public)
	require.NoError(t, err)
	source := compat.Files{
		"Dockerfile":                     fmt.Sprintf(`RUN mkdir -p "${IMAGE}" && cp '%s' "${IMAGE}/service"`, tree.Program(t, "provider")),
		"plan.json":                      `{"complete": true}`,
		"go.mod":                         "module example.org/shipment\nrequire github.com/kesita/platform v1.0.0\n",
		"cmd/product/main.go":            "package main\n",
		"modules/operations/alerts.json": tree.Read(t, "modules/operations/alerts.json"),
		"environments/staging/workers/foundation.auto.tfvars.json": `{"foundation": {"database": {"resource_id": "` + stagingDatabase + `"}}}`,
	}.Write(t, t.TempDir())
	return shipment{t: t, source: source, out: filepath.Join(source, "environments/production/workers"), registry: server.Listener.Addr().String(), environ: []string{
		"PATH=/usr/bin:/bin", "HOME=" + t.TempDir(), "VERSION=7.0.1", "REVISION=abcdef",
		"KESITA_SIGNING_KEY=" + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER})),
		"KESITA_TRUSTED_KEYS=" + string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER})),
	}}
}

const stagingDatabase = "/subscriptions/s/resourceGroups/staging/providers/Microsoft.DBforPostgreSQL/flexibleServers/d"

func (s shipment) build() []string { return []string{"--source", s.source, "--out", s.out, "product"} }

func (s shipment) push() []string {
	return []string{"--from", s.out, "--registry", s.registry, "--sign"}
}

// sign writes a report of make verify about the built image, and returns the arguments that sign it.
func (s shipment) sign() []string {
	var built struct {
		Images map[string]struct{ Digest string }
	}
	require.NoError(s.t, json.Unmarshal([]byte(compat.Tree{Dir: s.out}.Read(s.t, "images.json")), &built))
	compat.Files{"report.json": fmt.Sprintf(`{"resource_manager": "https://management.azure.com", "database": %q, "digests": {"product": %q},
		"revision": "abcdef", "passed": {"takeover": true}, "finished": "2026-01-02T03:04:05Z"}`, stagingDatabase, built.Images["product"].Digest)}.Write(s.t, s.source)
	return []string{"--from", s.out, "--report", filepath.Join(s.source, "report.json")}
}

func (s shipment) check() []string {
	return []string{"--source", s.source, "--registry", s.registry, "--plan", filepath.Join(s.source, "plan.json")}
}

// ship is the session's part for the release commands. The check refuses the plan, which is empty.
func (s *session) ship(tree compat.Tree) {
	shipment := newShipment(s.t, tree)
	built := s.in(shipment.environ, 0, "release build", shipment.build()...)
	s.Note("kesita release build", "reads VERSION and REVISION: %t", strings.Contains(built, `"7.0.1"`) && strings.Contains(built, `"abcdef"`))
	s.in(shipment.environ, 0, "release push", shipment.push()...)
	s.in(shipment.environ, 0, "release sign", shipment.sign()...)
	s.in(shipment.environ, 1, "release check", shipment.check()...)
	for _, file := range []string{"images.json", "evidence.json", "release.auto.tfvars.json"} {
		s.JSON(file, compat.Tree{Dir: shipment.out}.Read(s.t, file))
	}
	if s.programs.Has(s.t, "init") {
		s.promote(shipment)
	}
}

// promote writes the roots, and signs the build into production's.
func (s *session) promote(shipment shipment) {
	s.in(shipment.environ, 0, "init", "--source", shipment.source, "--schema", "product", "--workflow", "product.run", "--context", "none",
		"--registry", shipment.registry, "--prometheus", "http://localhost", "--database-host", "db", "--connections", "400")
	s.in(shipment.environ, 0, "release promote", append(shipment.sign(),
		"--only", "sign", "--registry", shipment.registry, "--production", filepath.Join(shipment.source, "deploy/production"))...)
}

// A rollback brings back images and evidence that an earlier kesita made, and today's kesita checks them.
func TestRelease_ImagesSignaturesAndEvidenceOfAReleaseAreStillAccepted(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Output, func(t *testing.T, r compat.Release) {
		old, current := r.Tree(t).Program(t, "kesita"), compat.Checkout(t).Program(t, "kesita")
		s := newShipment(t, r.Tree(t))
		run := func(kesita, command string, args []string) installation.Result {
			return installation.Run(t, kesita, s.environ, append([]string{"--output", "json", "release", command}, args...)...)
		}
		refusals := func() (rules []string) {
			result := run(current, "check", s.check())
			var verdict struct{ Refusals []struct{ Rule string } }
			require.NoError(t, json.Unmarshal([]byte(result.Stdout), &verdict), result.Stderr)
			for _, refusal := range verdict.Refusals {
				if !strings.HasPrefix(refusal.Rule, "plan-") {
					rules = append(rules, refusal.Rule)
				}
			}
			return rules
		}
		require.NoError(t, run(old, "build", s.build()).Err())
		require.NoError(t, run(old, "push", s.push()).Err())
		require.NoError(t, run(old, "sign", s.sign()).Err())
		require.Empty(t, refusals())
		require.NoError(t, run(current, "push", s.push()).Err(), "images.json and the archive of the image")

		require.NoError(t, os.WriteFile(filepath.Join(s.out, "evidence.json"), []byte(`{"format": "another"}`), 0o644))
		require.Equal(t, []string{"evidence-signed"}, refusals(), "a planted change of the format")
	})
}
