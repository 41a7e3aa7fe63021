package actions

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// kubernetesAction is the only composite action that is run. The others install programs and sign in to Azure.
const kubernetesAction = "./.github/actions/kubernetes"

// scripts stand for GitHub's own actions. An artifact is kept for its run, and also as the newest of its name, because each job is a run
// of its own here.
var scripts = map[string]string{ //nolint:gochecknoglobals // a table that is only read
	"actions/checkout":          `git clone --quiet "$origin" .; git checkout --quiet "$ref"`,
	"actions/upload-artifact":   `for to in "$KEPT" "$KEPT/runs/$GITHUB_RUN_ID"; do mkdir -p "$to/$name"; cp "$path" "$to/$name"; done`,
	"actions/download-artifact": `mkdir -p "$path"; cp "$KEPT/${run:+runs/$run/}$name"/* "$path"`,
}

// job is a job that is running.
type job struct {
	*Repository
	folder, temporary string
	variables         []string
}

// Try runs a job, such as staging/build, in a new clone of a branch. said is the output of its last step.
func (r *Repository) Try(t *testing.T, name, branch string) (folder, said string, err error) {
	file, name, _ := strings.Cut(name, "/")
	w := ReadWorkflow(t, r.checkout, file)
	require.NotEmpty(t, w.Jobs[name].Steps)
	r.runs++
	j := &job{Repository: r, folder: t.TempDir(), temporary: t.TempDir()}
	// A job has no credentials but those that its steps give it.
	j.variables = []string{
		"KUBECONFIG=" + os.DevNull, "KUBE_CONFIG_PATH=", "DOCKER_CONFIG=" + j.temporary, "origin=" + r.Root, "ref=" + branch,
		"RUNNER_TEMP=" + j.temporary, "GITHUB_ENV=" + j.temporary + "/env", "GITHUB_OUTPUT=/dev/stdout", "GITHUB_STEP_SUMMARY=" + r.Kept + "/summary",
		"GITHUB_SHA=" + strings.TrimSpace(r.Do(t, "git rev-parse "+branch)),
		"GITHUB_REPOSITORY=acme/shop", "GITHUB_RUN_ATTEMPT=1", "GITHUB_RUN_ID=" + r.LastRun(), "GITHUB_ACTION_PATH=" + filepath.Join(r.checkout, kubernetesAction),
	}
	Write(t, "", j.temporary, "env")
	values := maps.Clone(r.Values)
	for secret, value := range r.Secrets[w.Jobs[name].Environment] {
		values["secrets."+secret] = value
	}
	for variable, value := range w.Env {
		values["env."+variable] = evaluate(t, value, values)
		j.variables = append(j.variables, variable+"="+values["env."+variable])
	}
	said, err = j.run(t, w.Jobs[name].Steps, values)
	for output, value := range w.Jobs[name].Outputs {
		r.Values["needs."+name+".outputs."+output] = evaluate(t, value, values)
	}
	r.record(t, file, branch, err == nil)
	return j.folder, said, err
}

// Run is Try for a job that must succeed.
func (r *Repository) Run(t *testing.T, name, branch string) (folder, said string) {
	folder, said, err := r.Try(t, name, branch)
	require.NoError(t, err, "%s: %s", name, said)
	return folder, said
}

// LastRun returns the ID of the newest run.
func (r *Repository) LastRun() string { return strconv.Itoa(r.runs) }

// Plan runs production's plan on main, and returns the ID that its summary offers for approval.
func (r *Repository) Plan(t *testing.T) (id string) {
	Write(t, "", r.Kept, "summary")
	r.Run(t, "production/plan", "main")
	found := regexp.MustCompile(`with the ID (\d+)`).FindStringSubmatch(Read(t, r.Kept, "summary"))
	require.NotNil(t, found, "the summary does not say how to approve the plan")
	return found[1]
}

// Approve runs production's apply on main with the ID of a run.
func (r *Repository) Approve(t *testing.T, id string) (folder, said string, err error) {
	r.Values["inputs.approve"] = id
	defer delete(r.Values, "inputs.approve")
	return r.Try(t, "production/apply", "main")
}

func (j *job) run(t *testing.T, steps []Step, values map[string]string) (said string, err error) {
	for _, step := range steps {
		if evaluate(t, step.If, values) == "false" {
			continue
		}
		action, _, _ := strings.Cut(step.Uses, "@")
		if action == kubernetesAction {
			said, err = j.compose(t, step, values)
		} else if script := cmp.Or(j.Instead[step.Run], step.Run, scripts[action]); script != "" {
			said, err = j.Shell(t, j.folder, script, j.variablesOf(t, step, values)...)
		}
		if err != nil {
			break
		}
		for line := range strings.SplitSeq(said, "\n") { // GITHUB_OUTPUT is the standard output
			if output, value, is := strings.Cut(line, "="); is && step.ID != "" {
				values["steps."+step.ID+".outputs."+output] = value
			}
		}
	}
	return said, err
}

// compose runs the steps of a composite action, which see only its inputs.
func (j *job) compose(t *testing.T, step Step, values map[string]string) (string, error) {
	var action struct{ Runs struct{ Steps []Step } }
	require.NoError(t, yaml.Unmarshal([]byte(Read(t, j.checkout, step.Uses, "action.yml")), &action))
	inputs := map[string]string{}
	for input, value := range step.With {
		inputs["inputs."+input] = evaluate(t, value, values)
	}
	return j.run(t, action.Runs.Steps, inputs)
}

func (j *job) variablesOf(t *testing.T, step Step, values map[string]string) (variables []string) {
	variables = append(variables, j.variables...)
	for line := range strings.Lines(Read(t, j.temporary, "env")) {
		variables = append(variables, strings.TrimSuffix(line, "\n"))
	}
	own := map[string]string{"name": step.With["name"], "path": step.With["path"], "run": step.With["run-id"]}
	maps.Copy(own, step.Env)
	for variable, value := range own {
		variables = append(variables, variable+"="+evaluate(t, value, values))
	}
	return variables
}

// record writes what GitHub's API says about the newest run.
func (r *Repository) record(t *testing.T, workflow, branch string, succeeded bool) {
	run := map[string]string{
		"path": ".github/workflows/" + workflow + ".yml", "event": "push", "conclusion": "failure",
		"head_branch": branch, "head_sha": strings.TrimSpace(r.Do(t, "git rev-parse "+branch)),
	}
	if workflow == "review" {
		run["event"] = "pull_request"
	}
	if succeeded {
		run["conclusion"] = "success"
	}
	text, err := json.Marshal(run)
	require.NoError(t, err)
	Write(t, string(text), r.Kept, "runs", r.LastRun(), "run.json")
}
