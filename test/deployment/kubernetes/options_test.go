//go:build integration

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

func kubeconfig(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(file, []byte("kind: Config\n"), 0o600))
	return file
}

func TestOptions_RefuseWhatCannotWork(t *testing.T) {
	t.Setenv("SOURCE", "")
	named := "--kubeconfig=" + kubeconfig(t)
	root := t.TempDir()
	require.NoError(t, release.Digests{}.Write(root))
	for reason, args := range map[string][]string{
		"need a cluster":            {"--deployed"},
		"must name one kubeconfig":  {"--kubeconfig=" + t.TempDir(), "--load=true"},
		"say how images reach":      {named},
		"not both":                  {named, "--load=true", "--registry=localhost:5001"},
		"REGISTRY must be a host":   {named, "--registry=kesita"}, // would mean Docker Hub
		"DEPLOYED needs SOURCE":     {named, "--deployed"},
		"neither REGISTRY nor LOAD": {named, "--deployed", "--load=true"},
		"add KUBECONFIG=FILE":       {"--root=" + root},
		"ROOT needs WORKFLOW":       {named, "--deployed", "--root=" + root},
		"ONLY: error parsing":       {"--only=("},
		"the suite has no part":     {"--part=helm"},
		"neither DEPLOYED nor ONLY": {"--part=pipeline", "--only=Rollback"},
	} {
		t.Run(reason, func(t *testing.T) {
			_, err := parse(args, io.Discard)
			require.ErrorContains(t, err, reason)
		})
	}
}

func TestOptions_StartPrivilegedPodsOnlyIfTheirImageIsDelivered(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, release.Digests{}.Write(root))
	for delivery, agents := range map[string]bool{"--load=": false, "--load=true": true, "--registry=localhost:5001": true} {
		o, err := parse([]string{"--kubeconfig=" + kubeconfig(t), "--deployed", "--root=" + root, "--workflow=checkout", "--alerts=true", delivery}, io.Discard)
		require.NoError(t, err)
		require.Equal(t, agents, o.usesAgents(), delivery)
	}
}

// Most people who use Kubernetes have exported KUBECONFIG, and it may lead to production.
func TestMake_UsesOnlyAKubeconfigOnItsCommandLine(t *testing.T) {
	recipe := func(args ...string) string {
		dryRun := exec.Command("make", append([]string{"--dry-run", "--directory=../../..", "kubernetes"}, args...)...)
		dryRun.Env = []string{"PATH=" + os.Getenv("PATH"), "KUBECONFIG=exported"}
		said, err := dryRun.CombinedOutput()
		require.NoError(t, err, "%s", said)
		return string(said)
	}
	require.NotContains(t, recipe(), "--kubeconfig")
	require.Contains(t, recipe("KUBECONFIG=named"), "--kubeconfig")
	require.Contains(t, recipe("ROOT=named"), "-root")
}

func TestCommands_InheritNoOtherCluster(t *testing.T) {
	for _, name := range []string{"KUBECONFIG", "KUBE_CONFIG_PATH", "KUBE_CONFIG_PATHS", "KUBE_CTX", "KUBE_HOST", "KUBERNETES_SERVICE_HOST", "TF_CLI_ARGS_init"} {
		t.Setenv(name, "inherited-cluster")
	}
	r := &run{options: options{kubeconfig: kubeconfig(t)}, folder: t.TempDir()}
	command, err := r.command(t.Context(), "env")
	require.NoError(t, err)
	said, err := command.Output()
	require.NoError(t, err)
	has := func(text string) bool { return strings.Contains(string(said), text) } // require.Contains would print the whole environment
	require.False(t, has("inherited-cluster"), "a variable was inherited")
	require.True(t, has("KUBE_CONFIG_PATH="+r.kubeconfig+"\n"), "Terraform is not given the kubeconfig")
}
