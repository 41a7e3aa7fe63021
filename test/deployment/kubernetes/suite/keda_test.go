//go:build infrastructure

package suite_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/images"
)

// kedaNamespace is the one that KEDA's manifests name.
const kedaNamespace = "keda"

// installKEDA runs KEDA's operator, metrics server and admission webhooks until the test ends.
func (c *kubernetes) installKEDA(t *testing.T) {
	const metrics = "v1beta1.external.metrics.k8s.io"
	for _, path := range []string{"/api/v1/namespaces/" + kedaNamespace, "/apis/keda.sh", "/apis/apiregistration.k8s.io/v1/apiservices/" + metrics} {
		_, err := c.try(t, http.MethodGet, path)
		require.ErrorContains(t, err, "404", "the test installs and removes KEDA, so the cluster must not have %s", path)
	}
	key, run, _ := strings.Cut(*label, "=")
	manifests := filepath.Join(*folder, images.KEDA)
	require.NoError(t, os.WriteFile(filepath.Join(manifests, "kustomization.yaml"), []byte(c.render(t, kedaNamespace, "keda.yaml", map[string]any{
		"Labels": map[string]string{key: run}, "Image": *registry + "/" + images.KEDA + "@" + c.digests[images.KEDA],
	})), 0o600))
	t.Cleanup(func() {
		if t.Failed() {
			c.saveLogs(t, kedaNamespace)
		}
		// The definitions go first, while the operator can still remove its finalizers.
		c.kubectl(t, "delete", "customresourcedefinitions", "--selector", *label, "--timeout=2m")
		c.kubectl(t, "delete", "--kustomize", manifests, "--ignore-not-found", "--wait=false")
	})
	c.kubectl(t, "create", "--kustomize", manifests)
	c.awaitKEDA(t, "keda-operator")
	c.resolve(t, "keda-metrics-apiserver", kedaNamespace, "keda-operator")
	c.awaitKEDA(t, "keda-admission")
	c.kubectl(t, "wait", "apiservice/"+metrics, "--for=condition=Available", "--timeout=10m")
}

// resolve lets a Deployment of KEDA find a Service by its name, because the cluster may have no DNS.
func (c *kubernetes) resolve(t *testing.T, deployment, namespace, service string) {
	address := c.output(t, "get", "service", service, "--namespace", namespace, "--output=jsonpath={.spec.clusterIP}")
	host := service + "." + namespace + ".svc"
	c.kubectl(t, "patch", "deployment", deployment, "--namespace", kedaNamespace, "--patch",
		fmt.Sprintf(`{"spec": {"template": {"spec": {"hostAliases": [{"ip": %q, "hostnames": [%q, %q]}]}}}}`, address, host, host+".cluster.local"))
	c.awaitKEDA(t, deployment)
}

func (c *kubernetes) awaitKEDA(t *testing.T, deployment string) {
	c.kubectl(t, "rollout", "status", "deployment/"+deployment, "--namespace", kedaNamespace, "--timeout=10m")
}
