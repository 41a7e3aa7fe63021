package policy_test

import (
	"flag"
	"go/build"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const module = "github.com/kesita/platform/"

// run returns what a command prints in the repository's root.
func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	var problems strings.Builder
	command := exec.CommandContext(t.Context(), name, args...)
	command.Dir, command.Stderr = "../../..", &problems
	out, err := command.Output()
	require.NoError(t, err, problems.String())
	return string(out)
}

// selection is the tests that one call of go test runs.
type selection struct {
	tags, run, skip string
	packages        []string
}

// selectionsOf returns the calls of go test in a stage of test/stage.sh.
func selectionsOf(t *testing.T, stage string) (all []selection) {
	t.Helper()
	for line := range strings.Lines(run(t, "bash", "test/stage.sh", "--list", stage)) {
		var s selection
		flags := flag.NewFlagSet(stage, flag.ContinueOnError)
		flags.StringVar(&s.tags, "tags", "", "")
		flags.StringVar(&s.run, "run", "", "")
		flags.StringVar(&s.skip, "skip", "^$", "")
		flags.Bool("race", false, "")
		for _, other := range []string{"p", "parallel", "timeout", "modfile"} {
			flags.String(other, "", "")
		}
		require.NoError(t, flags.Parse(strings.Fields(line)))
		s.packages = flags.Args()
		all = append(all, s)
	}
	return all
}

// compiles reports whether the selection's tags include a file on Linux.
func (s selection) compiles(t *testing.T, file string) bool {
	t.Helper()
	compiler := build.Default
	compiler.GOOS, compiler.BuildTags = "linux", strings.Split(s.tags, ",")
	matches, err := compiler.MatchFile(path.Split("../../../" + file))
	require.NoError(t, err)
	return matches
}

func (s selection) has(t *testing.T, file, test string) bool {
	t.Helper()
	named := slices.ContainsFunc(s.packages, func(pattern string) bool {
		folder, below := strings.CutSuffix(path.Clean(strings.TrimPrefix(pattern, module)), "/...")
		return path.Dir(file) == folder || below && strings.HasPrefix(file, folder+"/")
	})
	return named && s.compiles(t, file) && regexp.MustCompile(s.run).MatchString(test) && !regexp.MustCompile(s.skip).MatchString(test)
}

// selectionsOfTarget returns the calls of go test in all stages of a target of test/check.sh.
func selectionsOfTarget(t *testing.T, files map[string]string, target string) (all []selection) {
	t.Helper()
	for stage := range strings.FieldsSeq(run(t, "bash", "test/check.sh", "--list", target)) {
		assert.Contains(t, files["Makefile"], "\n"+stage+":", "the stage %s is no target of the Makefile", stage)
		if strings.Contains(files["Makefile"], "$(STAGE) "+stage+"\n") {
			all = append(all, selectionsOf(t, stage)...)
		}
		if stage == "guide" {
			all = append(all, selection{tags: "infrastructure", skip: "^$", packages: []string{"test/deployment/kubernetes/guide"}})
		}
		if stage == "kubernetes" { // the program that runs the cluster has a pattern for each part of its suite
			for _, part := range regexp.MustCompile(`"(\^Test[^"]*)"`).FindAllStringSubmatch(files["test/deployment/kubernetes/part.go"], -1) {
				all = append(all, selection{tags: "infrastructure", run: part[1], skip: "^$", packages: []string{"test/deployment/kubernetes/suite"}})
			}
		}
	}
	return all
}

// isTestFile leaves out the examples, which are modules of their own that test/newcomer tests.
func isTestFile(file string) bool {
	return strings.HasSuffix(file, "_test.go") && !strings.Contains(file, "/testdata/") && !strings.HasPrefix(file, "examples/")
}

// A test without a tag must be in a quick stage, so a new file that lacks the tag of its package is noticed too.
func TestStages_RunEveryTestInTheTargetOfItsTag(t *testing.T) {
	t.Parallel()
	files, slow := repository(t), selectionsOf(t, "slow")[0] // the slow tests that share their files with quick ones
	targets := map[string]string{"": "test-all", "integration": "ci", "infrastructure": "infrastructure", "nightly": "check"}
	selections := map[string][]selection{"": {slow}, "integration": {slow}}
	for tag, target := range targets {
		selections[tag] = append(selections[tag], selectionsOfTarget(t, files, target)...)
	}
	constraint, tags := regexp.MustCompile(`(?m)^//go:build .*`), regexp.MustCompile(`integration|infrastructure|nightly`)
	declaration, count := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\((?:\w+ \*testing\.[TF])?\)`), 0
	for file, text := range files {
		if !isTestFile(file) {
			continue
		}
		tag := tags.FindString(constraint.FindString(text))
		for _, test := range declaration.FindAllStringSubmatch(text, -1) {
			count++
			if !slices.ContainsFunc(selections[tag], func(s selection) bool { return s.has(t, file, test[1]) }) {
				t.Errorf("%s: no stage of make %s runs %s: change the file's build tag, or test/stage.sh", file, targets[tag], test[1])
			}
		}
	}
	require.Positive(t, count)
}

func TestGoTest_NeedsNoBrowserPoolerOrContainerEngine(t *testing.T) {
	t.Parallel()
	tool, count := regexp.MustCompile(`"`+regexp.QuoteMeta(module)+`test/(harness/(browser|pooler|engine)|deployment/kubernetes/(cluster|tools))"`), 0
	for file, text := range repository(t) {
		if isTestFile(file) && tool.MatchString(text) {
			count++
			assert.False(t, selection{}.compiles(t, file), "%s needs a build tag, because it imports %s", file, tool.FindString(text))
		}
	}
	require.Positive(t, count, "the check no longer recognises the tools")
}

// The README promises that Go, git and make are enough for make test.
func TestMakeTest_NeedsNoBrowserPoolerOrContainerEngine(t *testing.T) {
	t.Parallel()
	const harness = module + "test/harness/"
	stage := selectionsOf(t, "test")[0]
	require.Empty(t, stage.tags)
	linked := strings.Fields(run(t, "go", append([]string{"list", "-test", "-deps"}, stage.packages...)...))
	require.Contains(t, linked, harness+"postgres")
	for _, tool := range []string{harness + "browser", "github.com/chromedp/chromedp", harness + "pooler", harness + "engine"} {
		require.NotContains(t, linked, tool, "move the test that imports it to another stage")
	}
}
