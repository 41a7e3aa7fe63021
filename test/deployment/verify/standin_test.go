//go:build infrastructure

package verify_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/logger"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/cmd/kesita/signature"
	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/deployment/providers/mirror"
	"github.com/kesita/platform/test/deployment/verify/scenario"
	"github.com/kesita/platform/worker/product/contract"
)

// inStandIn makes what test/deployment/README.md asks of a subscription: the foundation, images, a provider and a document.
func inStandIn(t *testing.T) *deployment {
	t.Log("against the stand-in: compiling, then applying staging; this takes minutes")
	require.NoError(t, staging.FetchPostgres(t.Context(), root))
	cloud := azure.Start(t, azure.Options{Run: true, Pace: 0.6}) // leaves a worker its orderly stop
	cloud.Expose(staging.Provider, outside(t))
	site, err := staging.Prepare(t.Context(), cloud, root, t.TempDir(), compile(t))
	require.NoError(t, err)
	file := filepath.Join(site.Folder, "main.tf")
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	text = regexp.MustCompile(`corpus .* environment_variables = \{`).ReplaceAll(text, []byte(`$0 WEB_HOSTS = "`+staging.Provider+`,127.0.1.0/24",`))
	require.NoError(t, os.WriteFile(file, text, 0o600))
	providers, err := mirror.Prepare(t.Context(), os.Stderr, "azurerm")
	require.NoError(t, err)
	environ := append(cloud.Env(), "TF_CLI_CONFIG_FILE="+providers, "HOME="+t.TempDir())
	require.NoError(t, site.Lay(t.Context(), environ))
	require.NoError(t, os.WriteFile(filepath.Join(site.Folder, "backend.hcl"), []byte(`path = "workers.tfstate"`), 0o600))
	d := at(t, site.Folder, append(environ, "SOURCE=http://"+staging.Provider+"/lamp.txt"))
	d.options.Parallelism, d.options.Logger = staging.Parallelism, logger.Discard
	d.locate = func(_, user, password, database string) string { // this machine cannot resolve the server's name
		return cloud.Databases.Find(site.Server()).URL(user, password, database)
	}
	d.alerts = page(t, cloud, site.OnCall())
	return d
}

// page adds a webhook to an action group, and returns the alerts that it has received as a source.
func page(t *testing.T, cloud *azure.Cloud, actionGroup string) verify.AlertSource {
	const host = "pager.example"
	type essentials struct{ AlertRule, MonitorCondition string }
	var received sync.Map
	pager := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var call struct {
			Data struct{ Essentials essentials }
		}
		if json.NewDecoder(r.Body).Decode(&call) == nil {
			received.Store(call.Data.Essentials, true)
		}
	}))
	certificate, key, err := cloud.Certificate(host)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(certificate, key)
	require.NoError(t, err)
	pager.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	pager.StartTLS()
	t.Cleanup(pager.Close)
	cloud.Expose(host+":443", pager.Listener.Addr().String())
	require.NoError(t, cloud.Patch(t.Context(), actionGroup, arm.Document{"properties": map[string]any{
		"enabled":          true,
		"webhookReceivers": []any{map[string]any{"name": "pager", "serviceUri": "https://" + host, "useCommonAlertSchema": true}},
	}}))
	return func(ctx context.Context, alert verify.Alert) (bool, error) {
		cloud.Alerts.Evaluate(ctx, cloud.Alerts.Now().Add(5*time.Minute)) // the rule is due only every five minutes
		_, fired := received.Load(essentials{alert.Name, "Fired"})
		return fired, nil
	}
}

func compile(t *testing.T) map[string]staging.Image {
	folder, images := t.TempDir(), map[string]staging.Image{}
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-ldflags=-s -w", "-o", folder)
	for _, name := range append(staging.Services(), "kesita") {
		build.Args = append(build.Args, "./cmd/"+name)
		images[name] = staging.Image{Program: filepath.Join(folder, name)}
	}
	build.Dir, build.Env = root, append(os.Environ(), "CGO_ENABLED=0") // as in an image
	said, err := build.CombinedOutput()
	require.NoError(t, err, "%s", said)
	return images
}

// outside is the summary provider, which takes its time as a real one does, and one document.
func outside(t *testing.T) (address string) {
	const enough = 1 << 20
	provider, err := server.New(server.Config{
		Limits: server.Limits{BodyBytes: enough, Concurrent: 100, Receipts: enough, RetryAfter: time.Second}, Journal: io.Discard,
	})
	require.NoError(t, err)
	listening := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/lamp.txt":
			fmt.Fprintln(w, "The keeper lit the lamp.")
			return
		case contract.PathSummaries:
			<-time.After(2 * time.Second)
		}
		provider.ServeHTTP(w, r)
	}))
	t.Cleanup(listening.Close)
	return listening.Listener.Addr().String()
}

// requireNoEvidence: what was seen here opens no production, even with a trusted signature. The same from Azure would.
func requireNoEvidence(t *testing.T, d *deployment, seen release.Evidence) {
	tree := filepath.Join(d.options.TerraformDir, "../../..")
	production := filepath.Join(tree, "environments", "production", "workers")
	public, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	refused := func() bool {
		scenario.WriteReport(t, filepath.Join(production, "report"), seen)
		require.NoError(t, seen.Digests.Write(production))
		signed, err := release.Sign(filepath.Join(production, "report"), production, key)
		require.NoError(t, err)
		require.Empty(t, signed.Refusals)
		verdict, err := release.Check(t.Context(), tree, "no registry", nil, signature.Trusted{public})
		require.NoError(t, err)
		return slices.ContainsFunc(verdict.Refusals, func(r release.Refusal) bool { return r.Rule == "evidence-staging" })
	}
	require.True(t, refused())
	client, err := parts.OpenSubscription(t.Context(), map[string]string{"ARM_SUBSCRIPTION_ID": "any", "ARM_TENANT_ID": "any"}) // asks nobody
	require.NoError(t, err)
	seen.ResourceManager = client.Endpoint()
	require.False(t, refused())
}
