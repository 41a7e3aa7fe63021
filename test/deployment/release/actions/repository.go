package actions

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/stretchr/testify/require"
)

// Repository is a repository on GitHub, with the settings that docs/release-pipeline.md asks for.
type Repository struct {
	// Root is the repository. Kept has the artifacts, the file summary with those of all runs, and the file gh with what gh was told.
	Root, Kept string
	// Env is added to the environment of all commands.
	Env []string
	// Values are those of expressions, such as vars.PRODUCTION_REGISTRY.
	Values map[string]string
	// Secrets are those of each GitHub environment, by their names.
	Secrets map[string]map[string]string
	// Instead maps the whole script of a step to one that runs in its place.
	Instead map[string]string

	checkout string
	runs     int
}

const gh = `#!/bin/sh
[ "$1" != api ] || exec cat "$KEPT/${2#repos/acme/shop/actions/}/run.json"
{ echo "$*"; cat; } >>"$KEPT/gh"
`

// New makes the folder of a repository without a commit, two registries and a signing key. The workflows are those of checkout, and kesita
// is the path of that program. On the platform kubernetes the registries need logins, and each environment has the one of the guide.
func New(t *testing.T, checkout, kesita, platform string) *Repository {
	checkout, err := filepath.Abs(checkout)
	require.NoError(t, err)
	r := &Repository{
		Root: t.TempDir(), Kept: t.TempDir(), checkout: checkout, Instead: map[string]string{},
		Values:  map[string]string{"vars.PLATFORM": platform, "github.token": "job", "github.event.number": "7"},
		Secrets: map[string]map[string]string{"signing": {"RELEASE_TOKEN": "release"}, "staging": {}, "review": {}, "production-plan": {}, "production": {}},
	}
	r.Env = []string{"PATH=" + r.Kept + "/bin:" + os.Getenv("PATH"), "KEPT=" + r.Kept, "GIT_CONFIG_GLOBAL=" + os.DevNull, "DOCKER_CONFIG=" + r.Kept + "/docker"}
	Write(t, Read(t, checkout, ".gitignore"), r.Root, ".gitignore")
	Write(t, gh, r.Kept, "bin/gh")
	require.NoError(t, os.Symlink(kesita, filepath.Join(r.Kept, "bin/kesita")))

	open := platform != "kubernetes"
	staging, production := Registry(t, open), Registry(t, open)
	r.Values["vars.STAGING_REGISTRY"], r.Values["vars.PRODUCTION_REGISTRY"] = staging, production
	if !open {
		r.Secrets["signing"]["DOCKER_CONFIG_FILE"] = `{"auths": {` + login("pusher", staging) + "," + login("pusher", production) + "}}"
		pull := `{"auths": {` + login("puller", production) + "}}"
		r.Secrets["review"]["DOCKER_CONFIG_FILE"], r.Secrets["production-plan"]["DOCKER_CONFIG_FILE"] = pull, pull
		Write(t, pull, r.Kept, "docker/config.json")
	}
	Write(t, "", r.Kept, "workers/main.tf") // the repository has no root yet
	r.Values["vars.KESITA_TRUSTED_KEYS"] = r.Do(t, "WORKERS=$KEPT/workers\n"+Block(t, checkout, "release-pipeline.md", "kesita release key"))
	r.Secrets["signing"]["KESITA_SIGNING_KEY"] = Read(t, r.Root, "key.pem")
	return r
}

// Open returns an existing repository that has workflows of its own. Its commands get the variables in environ.
func Open(t *testing.T, root string, environ []string) *Repository {
	kept := t.TempDir()
	return &Repository{
		Root: root, Kept: kept, checkout: root, Env: append([]string{"KEPT=" + kept}, environ...),
		Values: map[string]string{}, Secrets: map[string]map[string]string{},
	}
}

func login(user, host string) string {
	return fmt.Sprintf(`%q: {"auth": %q}`, host, base64.StdEncoding.EncodeToString([]byte(user+":made-up")))
}

// Registry serves an empty registry until the test ends, and returns its address. Unless it is open, it admits only the logins pusher
// and puller, and the second may only read.
func Registry(t *testing.T, open bool) string {
	images := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, _, _ := r.BasicAuth()
		if open || user == "pusher" || user == "puller" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
			images.ServeHTTP(w, r)
			return
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="registry"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// Copy copies the files of the checkout that git's pathspecs select, with their uncommitted changes.
func (r *Repository) Copy(t *testing.T, pathspecs string) {
	said, err := r.Shell(t, r.checkout, `git ls-files --cached --others --exclude-standard `+pathspecs+` | tar -cT - | tar -xC "$INTO"`,
		"INTO="+r.Root, "GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=safe.directory", "GIT_CONFIG_VALUE_0=*")
	require.NoError(t, err, said)
}

// Begin makes the first commit of main.
func (r *Repository) Begin(t *testing.T) {
	r.Do(t, "git init --initial-branch=main; git config user.name ada; git config user.email ada@example.com; git add --all; git commit --message first")
}

// Shell runs commands in a folder, and returns what they printed.
func (r *Repository) Shell(t *testing.T, folder, commands string, variables ...string) (string, error) {
	shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", commands)
	shell.Dir, shell.Env = folder, slices.Concat(os.Environ(), r.Env, variables)
	said, err := shell.CombinedOutput()
	return string(said), err
}

// Do runs commands in the repository, as a person.
func (r *Repository) Do(t *testing.T, commands string) string {
	said, err := r.Shell(t, r.Root, commands)
	require.NoError(t, err, said)
	return said
}
