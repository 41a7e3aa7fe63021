//go:build infrastructure

package release_test

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

// issuer serves GitHub's OIDC tokens and these routes, and returns the variables that lead a job there. A token is the number of the
// request and its audience.
func issuer(t *testing.T, routes *http.ServeMux) (address string, variables []string) {
	var issued atomic.Int32
	routes.HandleFunc("GET /oidc", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer of-the-job" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = fmt.Fprintf(w, `{"value": "%d for %s"}`, issued.Add(1), r.FormValue("audience"))
	})
	server := httptest.NewTLSServer(routes)
	t.Cleanup(server.Close)
	authority := filepath.Join(t.TempDir(), "authority.pem")
	write(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})), authority)
	return server.Listener.Addr().String(), []string{
		"ACTIONS_ID_TOKEN_REQUEST_URL=" + server.URL + "/oidc?api-version=2.0", "ACTIONS_ID_TOKEN_REQUEST_TOKEN=of-the-job",
		"CURL_CA_BUNDLE=" + authority, "NO_PROXY=*", "no_proxy=*",
	}
}

// az could not get a token for the logs five minutes after its login, or any token after an hour.
func TestAzureScripts_ExchangeANewAssertionForEachToken(t *testing.T) {
	t.Parallel()
	routes := http.NewServeMux()
	routes.HandleFunc("GET /metadata/endpoints", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"authentication": {"loginEndpoint": "https://%s/"}}`, r.Host)
	})
	routes.HandleFunc("POST /tenant/oauth2/v2.0/token", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("client_id") != "client" || r.FormValue("client_assertion_type") != "urn:ietf:params:oauth:client-assertion-type:jwt-bearer" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		_, _ = fmt.Fprintf(w, `{"access_token": "%s, %s"}`, r.FormValue("client_assertion"), r.FormValue("scope"))
	})
	address, variables := issuer(t, routes)
	programs := t.TempDir()
	write(t, "#!/bin/sh\necho AADSTS700024 >&2; exit 1\n", programs, "az")
	script := exec.CommandContext(t.Context(), "sh", "-euc", `. ./azure.sh; echo "$token"; sign_in https://api.loganalytics.io`)
	script.Dir, script.Env = filepath.Join(source, "modules/shared"), variables
	script.Env = append(script.Env, "PATH="+programs+":"+os.Getenv("PATH"), "RESOURCE=/subscriptions/1",
		"ARM_USE_OIDC=true", "ARM_METADATA_HOSTNAME="+address, "ARM_TENANT_ID=tenant", "ARM_CLIENT_ID=client")
	said, err := script.CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.Equal(t, "1 for api://AzureADTokenExchange, https://"+address+"/.default\n"+
		"2 for api://AzureADTokenExchange, https://api.loganalytics.io/.default\n", string(said))
}

// answeringAWS puts the role and the OIDC token into the credentials that it returns, and the region into a password of ECR.
const answeringAWS = `#!/bin/sh
case "$1 $2" in
  'sts assume-role-with-web-identity')
    printf '{"Credentials": {"AccessKeyId": "%s", "SecretAccessKey": "secret", "SessionToken": "%s"}}' "$4" "$(cat "${10#file://}")" ;;
  'ecr get-login-password') grep -q secret "$AWS_SHARED_CREDENTIALS_FILE" && echo "password-$4" ;;
  *) exit 1 ;;
esac
`

func TestKubernetesAction_SignsInToAWSAndECRWithTheJobsToken(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, release.PlatformKubernetes, "kubernetes")
	_, variables := issuer(t, http.NewServeMux())
	p.Env = append(p.Env, append(variables, "AWS_SHARED_CREDENTIALS_FILE=")...)
	write(t, answeringAWS, p.Kept, "bin/aws")
	// The push is the step after the sign-in.
	require.NoError(t, os.Remove(filepath.Join(p.Kept, "bin/kesita")))
	write(t, "#!/bin/sh\n"+`cp "$AWS_SHARED_CREDENTIALS_FILE" "$DOCKER_CONFIG/config.json" "$KEPT"`, p.Kept, "bin/kesita")
	p.Instead["kesita release build --out release"] = "mkdir release; touch release/" + release.File
	p.Begin(t)
	const ecr = "123456789012.dkr.ecr.eu-north-1.amazonaws.com"
	p.Values["vars.STAGING_REGISTRY"], p.Values["vars.PRODUCTION_REGISTRY"] = ecr+"/acme", "ghcr.io/acme"
	p.Secrets["signing"]["DOCKER_CONFIG_FILE"] = `{"auths": {"ghcr.io": {"auth": "stored"}}}`
	p.Values["vars.AWS_ROLE_ARN"] = "arn:role"

	_, said, err := p.Try(t, "staging/build", "main")
	require.Error(t, err)
	require.Contains(t, said, "AWS_REGION: must be set")

	p.Values["vars.AWS_REGION"] = "eu-west-1"
	p.Run(t, "staging/build", "main")
	require.Equal(t, "[default]\naws_access_key_id = arn:role\naws_secret_access_key = secret\naws_session_token = 1 for sts.amazonaws.com\n", read(t, p.Kept, "aws"))
	login := base64.StdEncoding.EncodeToString([]byte("AWS:password-eu-north-1"))
	require.JSONEq(t, `{"auths": {"ghcr.io": {"auth": "stored"}, "`+ecr+`": {"auth": "`+login+`"}}}`, read(t, p.Kept, "config.json"))
}
