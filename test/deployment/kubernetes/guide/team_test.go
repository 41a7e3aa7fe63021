//go:build infrastructure

package guide_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/release/actions"
)

const (
	checkout = "../../../.."
	kesita   = "github.com/kesita/platform"
)

// team is a git repository outside the checkout, with the variables of its team's shell.
type team struct {
	name, folder string
	environ      []string
	// passwords are the variables that only the first apply of an environment gets.
	passwords []string
}

func (m *team) try(t *testing.T, script string, environ ...string) (string, error) {
	shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	shell.Dir, shell.Env = m.folder, slices.Concat(os.Environ(), m.environ, environ)
	said, err := shell.CombinedOutput()
	return strings.TrimSpace(string(said)), err
}

func (m *team) run(t *testing.T, script string, environ ...string) string {
	said, err := m.try(t, script, environ...)
	require.NoError(t, err, "%s\n%s", script, said)
	return said
}

// follow runs commands of the guide.
func (m *team) follow(t *testing.T, commands []string, environ ...string) {
	for _, command := range commands {
		began := time.Now()
		m.run(t, command, environ...)
		t.Logf("%4.0f s  %s", time.Since(began).Seconds(), command)
	}
}

func (m *team) commit(t *testing.T) {
	m.run(t, "git add --all && git commit --quiet --message change")
}

func textUnder(t *testing.T, heading string) string {
	_, text, _ := strings.Cut(actions.Read(t, checkout, "docs/kubernetes.md"), "# "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	return text
}

// section returns the commands under a heading of the guide, from the blocks that have no label or one of these.
func section(t *testing.T, heading string, labels ...string) (commands []string) {
	for _, block := range regexp.MustCompile("(?s)```sh ?(\\w*)\n(.*?)\n```").FindAllStringSubmatch(textUnder(t, heading), -1) {
		if block[1] == "" || slices.Contains(labels, block[1]) {
			commands = append(commands, strings.Split(strings.ReplaceAll(block[2], "\\\n", ""), "\n")...)
		}
	}
	require.NotEmpty(t, commands, heading)
	return commands
}

// newRelease returns the commands of the guide that precede staging's apply, and that apply.
func newRelease(t *testing.T, label string) (build []string, apply string) {
	commands := section(t, "Deploy a new release", label)
	at := slices.IndexFunc(commands, func(command string) bool { return strings.HasSuffix(command, " apply") })
	require.Positive(t, at)
	return commands[:at], commands[at]
}

// copyTracked copies a folder of the checkout, with its uncommitted changes, and makes the copy a git repository.
func (m *team) copyTracked(t *testing.T, from string) {
	from, err := filepath.Abs(filepath.Join(checkout, from))
	require.NoError(t, err)
	m.run(t, `git -C "$FROM" ls-files -co --exclude-standard | tar -cC "$FROM" --ignore-failed-read -T - | tar -x; git init -q -b main`, "FROM="+from)
}

// publishKesita commits the checkout to a git repository, and returns the variables with which Go and Terraform find that under Kesita's
// public URL. The other Go modules come from the downloads of this machine, through a cache that no other run sees.
func publishKesita(t *testing.T) []string {
	server := t.TempDir()
	actions.Write(t, "[user]\nname = test\nemail = test@example.com\n[safe]\ndirectory = *\n"+
		"[url \"file://"+server+"/\"]\ninsteadOf = https://github.com/kesita/\n", server, "config")
	publisher := &team{folder: t.TempDir(), environ: []string{"GIT_CONFIG_GLOBAL=" + server + "/config", "GIT_ALLOW_PROTOCOL=file"}}
	publisher.copyTracked(t, ".")
	publisher.commit(t)
	publisher.run(t, `git clone --quiet --bare . "$SERVER/platform.git"`, "SERVER="+server)
	return append(publisher.environ,
		"GOPROXY=file://"+publisher.run(t, "go env GOMODCACHE")+"/cache/download", "GOMODCACHE="+t.TempDir(), "GONOPROXY="+kesita, "GOSUMDB=off",
		// With the settings of an image's build, the tool and the staging test reuse its compiled packages.
		"GOFLAGS=-modcacherw -trimpath", "CGO_ENABLED=0", "GOTOOLCHAIN="+publisher.run(t, "go mod edit -json examples/shop/go.mod | jq -r .Toolchain"), "GOWORK=off",
	)
}

// newTeam starts with an example's application alone: without its deployments, its Dockerfile and its link to the checkout.
// The shop becomes an application that kesita release build could not serve.
func newTeam(t *testing.T, example string, environ []string) *team {
	m := &team{name: example, folder: t.TempDir(), environ: slices.Concat(environ, []string{
		"PROGRAM=" + example, "KEY=" + filepath.Join(t.TempDir(), "key.pem"), "TF_CLI_ARGS_apply=-auto-approve -no-color", "CHECKPOINT_DISABLE=1",
	})}
	m.copyTracked(t, "examples/"+example)
	m.run(t, "rm -rf deploy .github terraform Dockerfile")
	if example == "shop" {
		script, err := filepath.Abs("testdata/convert-shop.sh")
		require.NoError(t, err)
		m.run(t, `sh "$SCRIPT"`, "SCRIPT="+script)
	}
	m.run(t, "go mod edit -dropreplace "+kesita+" -droprequire "+kesita+" -droptool "+kesita+"/worker/operator/kesita")
	actions.Write(t, "package main\n\nfunc main() {}\n", m.folder, "cmd/seed/main.go") // a program that is not deployed
	m.commit(t)
	return m
}
