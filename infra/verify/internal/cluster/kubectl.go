package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// kubeconfig returns the files that Terraform's variables name, as a value for KUBECONFIG.
func kubeconfig(environ map[string]string) string {
	files := cmp.Or(environ["KUBE_CONFIG_PATH"], environ["KUBE_CONFIG_PATHS"])
	if below, found := strings.CutPrefix(files, "~/"); found { // Terraform expands this, and kubectl does not
		return environ["HOME"] + "/" + below
	}
	return files
}

// tryKubectl runs kubectl in staging's namespace, and returns its standard output.
func (s *Staging) tryKubectl(ctx context.Context, args ...string) ([]byte, error) {
	environ := s.root.Environ()
	if files := kubeconfig(environ); files != "" {
		environ["KUBECONFIG"] = files
	}
	command := exec.CommandContext(ctx, "kubectl", slices.Concat([]string{"--context=" + environ["KUBE_CTX"], "--namespace=" + s.namespace.Name}, args)...)
	for name, value := range environ {
		command.Env = append(command.Env, name+"="+value)
	}
	var problems strings.Builder
	command.Dir, command.Stderr = s.root.Options.TerraformDir, &problems
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, &problems)
	}
	return out, nil
}

func (s *Staging) kubectl(t *testing.T, args ...string) []byte {
	out, err := s.tryKubectl(t.Context(), args...)
	require.NoError(t, err)
	return out
}

func get[T any](t *testing.T, s *Staging, kind, which string) (value T) {
	require.NoError(t, json.Unmarshal(s.kubectl(t, "get", kind, which, "--output=json", "--request-timeout=2m"), &value))
	return value
}

func list[T any](t *testing.T, s *Staging, kind, selector string) []T {
	return get[struct{ Items []T }](t, s, kind, "--selector="+selector).Items
}
