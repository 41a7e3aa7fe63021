//go:build integration

package runbooks_test

import (
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func accessPage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(root + "/docs/access.md")
	require.NoError(t, err)
	return string(text)
}

// requireLogFilters checks that a runbook with a query for Azure has a filter for Kubernetes, which
// finds something in what the workers wrote.
func (s *scene) requireLogFilters(t *testing.T, alert string) {
	t.Helper()
	content, list := read(t, alert)
	if !slices.ContainsFunc(list, func(b block) bool { return b.kind == "kusto" }) {
		return
	}
	filter := regexp.MustCompile("`grep -E '([^']+)'`").FindStringSubmatch(content)
	require.NotNil(t, filter, "%s has no filter for the logs on Kubernetes", alert)
	var logs strings.Builder
	for _, w := range s.workers {
		logs.WriteString(w.Logs())
	}
	require.Regexp(t, filter[1], logs.String())
}

// runBlock runs a block of docs/access.md and then a command, with a script in place of one program.
func runBlock(t *testing.T, name, command, program, script string) []byte {
	t.Helper()
	block := regexp.MustCompile("(?s)```sh " + name + "\n(.*?)```").FindStringSubmatch(accessPage(t))
	require.NotNil(t, block)
	programs := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(programs, program), []byte(script), 0o600))
	// A function, because executing a file that was just written can fail while other tests fork.
	standIn := program + `() { sh "$0/` + program + `" "$@"; }` + "\n"
	out, err := exec.CommandContext(t.Context(), "sh", "-euc", standIn+block[1]+command, programs).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return out
}

type container struct {
	Image string     `json:"image"`
	Args  []string   `json:"args"`
	Env   []variable `json:"env"`
}

type variable struct {
	Name   string `json:"name"`
	Value  string `json:"value,omitempty"`
	Secret string `json:"secretRef,omitempty"`
}

func TestAccess_TheMigrationJobRunsAnOperatorsCommand(t *testing.T) {
	t.Parallel()
	s := shop(t)
	s.submit(t, "shop.order", 3)
	owner, err := url.Parse(s.d.OwnerURL)
	require.NoError(t, err)
	password, _ := owner.User.Password()
	owner.User = url.User(owner.User.Username())
	template, err := json.Marshal(map[string][]container{"containers": {{
		Image: "kesita", Args: []string{"migrate"}, Env: []variable{{Name: "DATABASE_URL", Value: owner.String()}, {Name: "PGPASSWORD", Secret: "owner"}},
	}}})
	require.NoError(t, err)
	// This az shows the job, and prints the template with which it is asked to start it.
	az := `case "$3 $7" in "show kesita-production-shop-job") echo '` + string(template) + `';; "start kesita-production-shop-job") cat "$9";; *) exit 1;; esac`

	inJob := func(args string) string {
		var started struct{ Containers []container }
		require.NoError(t, json.Unmarshal(runBlock(t, "job", "kesita_job shop "+args, "az", az), &started))
		require.Len(t, started.Containers, 1)
		require.Equal(t, "kesita", started.Containers[0].Image)
		command := exec.CommandContext(t.Context(), bin(t)+"/kesita", started.Containers[0].Args...)
		for _, v := range started.Containers[0].Env {
			command.Env = append(command.Env, v.Name+"="+v.Value+map[string]string{"owner": password}[v.Secret])
		}
		out, err := command.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	require.Contains(t, inJob("explain "+order), "3 of 4")
	inJob("quarantine grant " + order + " --reason 'ada: it was the outage'")
	require.Equal(t, "0", s.o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = $1`, order))
	require.Contains(t, inJob("log"), "ada: it was the outage")
}

func TestAccess_APasswordIsReadFromItsKubernetesSecret(t *testing.T) {
	t.Parallel()
	kubectl := `[ "$5 $7" = "kesita-production-my-shop-database jsonpath={.data.owner}" ] && printf 'p@ss/word' | base64`
	require.Equal(t, "p%40ss%2Fword\n", string(runBlock(t, "kubernetes", "secret my-shop-owner", "kubectl", kubectl)))
}
