//go:build infrastructure

package suite_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/kubernetes/images"
	"github.com/kesita/platform/test/deployment/kubernetes/tools"
	"github.com/kesita/platform/test/deployment/verify/scenario"
	"github.com/kesita/platform/test/harness/child"
)

// kubernetes is the cluster that KUBECONFIG names. The suite reaches pods only through its API, so it needs no route to them.
type kubernetes struct {
	program    string // kubectl
	kubeconfig string
	api        *http.Client
	token      string // of the fixtures

	// prepare and startAgents set these.
	digests      release.Digests
	home         string            // the node of the fixtures, which no scenario disturbs
	homeSelector map[string]string // the label that selects it
	agents       string            // the namespace of the agents
}

func connect(t *testing.T) *kubernetes {
	program, err := tools.Find("kubectl")
	require.NoError(t, err)
	return (&kubernetes{program: program, token: rand.Text()}).as(t, os.Getenv("KUBECONFIG"))
}

// as returns the cluster as the user of a kubeconfig sees it. It starts kubectl proxy on a private socket, which handles every kind of
// login, and polling through it starts no process.
func (c *kubernetes) as(t *testing.T, kubeconfig string) *kubernetes {
	seen := *c
	socket := filepath.Join(*folder, "api-"+rand.Text()[:5])
	proxy := exec.Command(c.program, "proxy", "--unix-socket", socket)
	proxy.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig)
	child.Start(t, proxy)
	seen.kubeconfig, seen.api = kubeconfig, &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}}
	scenario.Await(t, "the API answers", func() bool { _, err := seen.try(t, http.MethodGet, "/version"); return err == nil })
	return &seen
}

// prepare chooses the node of the fixtures, and reads the digests of the suite's images.
func (c *kubernetes) prepare(t *testing.T) {
	nodes := slices.DeleteFunc(list[node](t, c, "/api/v1/nodes", ""), func(n node) bool { return !n.usable() })
	require.GreaterOrEqual(t, len(nodes), 2, "the cluster needs two ready nodes without taints")
	const hostname = "kubernetes.io/hostname"
	c.home, c.homeSelector = nodes[0].Metadata.Name, map[string]string{hostname: nodes[0].Metadata.Labels[hostname]}
	c.readDigests(t)
}

func (c *kubernetes) readDigests(t *testing.T) {
	var err error
	c.digests, err = release.Read(*folder)
	require.NoError(t, err)
}

// startAgents starts an agent on every node.
func (c *kubernetes) startAgents(t *testing.T) {
	c.agents = c.createNamespace(t, "agents", "privileged")
	c.create(t, c.agents, "agents.yaml", nil)
}

func (c *kubernetes) request(ctx context.Context, method, path string) *http.Request {
	request, _ := http.NewRequestWithContext(ctx, method, "http://localhost"+path, nil)
	request.Header.Set("Fixture-Token", c.token)
	return request
}

// try sends a request to the API, and returns the body of a successful answer. It also works in a test's clean-up.
func (c *kubernetes) try(t *testing.T, method, path string) ([]byte, error) {
	return c.send(context.WithoutCancel(t.Context()), method, path)
}

func (c *kubernetes) send(ctx context.Context, method, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	response, err := c.api.Do(c.request(ctx, method, path))
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, body)
	}
	return body, err
}

func (c *kubernetes) call(t *testing.T, method, path string) []byte {
	body, err := c.try(t, method, path)
	require.NoError(t, err)
	return body
}

func get[T any](t *testing.T, c *kubernetes, path string) (value T) {
	require.NoError(t, json.Unmarshal(c.call(t, http.MethodGet, path), &value))
	return value
}

func list[T any](t *testing.T, c *kubernetes, path, selector string) []T {
	return get[struct{ Items []T }](t, c, path+"?labelSelector="+url.QueryEscape(selector)).Items
}

// tryKubectl runs kubectl, and returns all that it printed.
func (c *kubernetes) tryKubectl(input string, args ...string) (string, error) {
	command := exec.Command(c.program, args...)
	command.Env, command.Stdin = append(os.Environ(), "KUBECONFIG="+c.kubeconfig), strings.NewReader(input)
	said, err := command.CombinedOutput()
	return string(said), err
}

func (c *kubernetes) kubectl(t *testing.T, args ...string) {
	said, err := c.tryKubectl("", args...)
	require.NoError(t, err, "kubectl %s: %s", args, said)
}

// output runs kubectl, and returns its standard output.
func (c *kubernetes) output(t *testing.T, args ...string) string {
	var problems strings.Builder
	command := exec.CommandContext(t.Context(), c.program, args...)
	command.Env, command.Stderr = append(os.Environ(), "KUBECONFIG="+c.kubeconfig), &problems
	out, err := command.Output()
	require.NoError(t, err, "kubectl %s: %s", args, &problems)
	return strings.TrimSpace(string(out))
}

// create creates the objects of a template in testdata.
func (c *kubernetes) create(t *testing.T, namespace, file string, values map[string]any) {
	said, err := c.tryKubectl(c.render(t, namespace, file, values), "create", "--validate=false", "--namespace", namespace, "--filename", "-")
	require.NoError(t, err, "create %s: %s", file, said)
}

// render fills in a template in testdata.
func (c *kubernetes) render(t *testing.T, namespace, file string, values map[string]any) string {
	all, err := template.New("").Option("missingkey=error").Funcs(template.FuncMap{
		"json":   func(value any) (string, error) { text, err := json.Marshal(value); return string(text), err },
		"random": rand.Text,
	}).ParseFS(os.DirFS("testdata"), "*.yaml")
	require.NoError(t, err)
	var manifest strings.Builder
	require.NoError(t, all.ExecuteTemplate(&manifest, file, map[string]any{
		"Namespace": namespace, "Home": c.home, "Token": c.token, "Values": values,
		"Image": *registry + "/" + images.Fixtures + "@" + c.digests[images.Fixtures],
	}))
	return manifest.String()
}

// createNamespace creates a namespace that enforces a level of the Pod Security Standards, and deletes it when the test ends.
func (c *kubernetes) createNamespace(t *testing.T, suffix, security string) (name string) {
	key, run, _ := strings.Cut(*label, "=")
	name = run + "-" + suffix
	c.create(t, name, "namespace.yaml", map[string]any{"Labels": map[string]string{key: run, "pod-security.kubernetes.io/enforce": security}})
	t.Cleanup(func() { c.call(t, http.MethodDelete, "/api/v1/namespaces/"+name) })
	scenario.Await(t, "the namespace accepts pods", func() bool {
		_, err := c.try(t, http.MethodGet, "/api/v1/namespaces/"+name+"/serviceaccounts/default")
		return err == nil
	})
	return name
}

// saveLogs writes the state, the events and the logs of a namespace to the results, as far as they can be read.
func (c *kubernetes) saveLogs(t *testing.T, namespace string) {
	place := filepath.Join(*results, namespace)
	require.NoError(t, os.MkdirAll(place, 0o755))
	overview, _ := c.tryKubectl("", "get", "pods,deployments,jobs,poddisruptionbudgets,horizontalpodautoscalers,events", "--namespace", namespace, "--output=wide")
	require.NoError(t, os.WriteFile(filepath.Join(place, "overview.txt"), []byte(overview), 0o644))
	for _, p := range c.pods(t, namespace, "") {
		for _, one := range p.Status.ContainerStatuses {
			for suffix, query := range map[string]string{".log": "", ".previous.log": "&previous=true"} {
				if log, err := c.try(t, http.MethodGet, p.path()+"/log?container="+one.Name+query); err == nil {
					require.NoError(t, os.WriteFile(filepath.Join(place, p.Metadata.Name+"."+one.Name+suffix), log, 0o644))
				}
			}
		}
	}
	pods, _, _ := strings.Cut(overview, "\n\n")
	t.Logf("logs and events are in %s\n%s", place, pods)
}

// log returns what the only container of a pod has printed.
func (c *kubernetes) log(t *testing.T, p pod) string {
	return string(c.call(t, http.MethodGet, p.path()+"/log"))
}

func (c *kubernetes) pods(t *testing.T, namespace, selector string) []pod {
	return list[pod](t, c, "/api/v1/namespaces/"+namespace+"/pods", selector)
}
