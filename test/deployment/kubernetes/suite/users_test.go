//go:build infrastructure

package suite_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/release/actions"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// user is a ServiceAccount, and the path of a kubeconfig with its token.
type user struct{ name, kubeconfig string }

// newUser creates a user without any rights.
func (c *kubernetes) newUser(t *testing.T, namespace, name string) user {
	c.kubectl(t, "create", "serviceaccount", name, "--namespace", namespace)
	var own struct {
		Clusters [1]struct{ Cluster json.RawMessage }
	}
	require.NoError(t, json.Unmarshal([]byte(c.output(t, "config", "view", "--minify", "--flatten", "--output=json")), &own))
	type object = map[string]any
	config, err := json.Marshal(object{
		"apiVersion": "v1", "kind": "Config", "current-context": name,
		"contexts": []object{{"name": name, "context": object{"cluster": name, "user": name}}},
		"clusters": []object{{"name": name, "cluster": own.Clusters[0].Cluster}},
		"users":    []object{{"name": name, "user": object{"token": c.output(t, "create", "token", name, "--namespace", namespace, "--duration=2h")}}},
	})
	require.NoError(t, err)
	u := user{"system:serviceaccount:" + namespace + ":" + name, filepath.Join(t.TempDir(), "kubeconfig")}
	require.NoError(t, os.WriteFile(u.kubeconfig, config, 0o600))
	return u
}

// in returns the options with which the user runs Terraform in a root.
func (u user) in(folder string) *terraform.Options {
	options := scenario.RootOptions(folder)
	options.EnvVars = map[string]string{"KUBE_CONFIG_PATH": u.kubeconfig, "KUBECONFIG": u.kubeconfig}
	return options
}

// teamUsers are the users who review, plan and apply a site.
type teamUsers struct{ review, plan, apply user }

// grant runs the commands of the guide's section on permissions. state is the namespace of the site's state.
func (s *site) grant(t *testing.T, state string, to teamUsers, services ...string) {
	rollouts := []string{s.namespace + "-console-rollout"}
	for _, service := range services {
		rollouts = append(rollouts, s.namespace+"-"+service+"-rollout")
	}
	clusterWide := []string{"clusterrolebinding,clusterrole", s.namespace + "-definitions"}
	t.Cleanup(func() { s.kubectl(t, append([]string{"delete", "--ignore-not-found"}, clusterWide...)...) })
	shell := exec.CommandContext(t.Context(), "sh", "-euc", actions.Block(t, root, "../infra/kubernetes/README.md", "kubectl create clusterrole"))
	shell.Env = append(os.Environ(), "PATH="+filepath.Dir(s.program)+":"+os.Getenv("PATH"), "NAMESPACE="+s.namespace, "STATE="+state,
		"REVIEW="+to.review.name, "PLAN="+to.plan.name, "APPLY="+to.apply.name, "ROLLOUTS="+strings.Join(rollouts, ","))
	said, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", said)
	s.kubectl(t, "label", clusterWide[0], clusterWide[1], *label) // tells the runner what to delete after an interrupt
}
