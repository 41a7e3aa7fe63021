//go:build integration

// Package documents_test proves that what the documentation names is there: files, headings, make targets,
// commands and functions. It reads every Markdown page of the repository.
package documents_test

import (
	"bytes"
	"fmt"
	"go/build"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/worker/services"
)

const root = "../.."

// page is one file of the documentation.
type page struct {
	path string // from the root
	text string
}

// pages are all that the repository has, but the stories that the scenario reads.
func pages(t *testing.T) []page {
	t.Helper()
	list := exec.CommandContext(t.Context(), "git", "ls-files", "-co", "--exclude-standard", "*.md", ":!test/scenario/texts")
	list.Dir = root
	names, err := list.Output()
	require.NoError(t, err)
	var found []page
	for name := range strings.FieldsSeq(string(names)) {
		if text, err := os.ReadFile(filepath.Join(root, name)); err == nil { // git also lists what was just removed
			found = append(found, page{name, string(text)})
		}
	}
	return found
}

func read(t *testing.T, name string) page {
	t.Helper()
	list := pages(t)
	i := slices.IndexFunc(list, func(p page) bool { return p.path == name })
	require.GreaterOrEqual(t, i, 0, name)
	return list[i]
}

func exists(name string) bool {
	matches, _ := filepath.Glob(filepath.Join(root, filepath.FromSlash(name))) // a bad pattern matches nothing
	return len(matches) > 0
}

// spans are the texts in backticks outside of blocks; code is them and the lines of shell blocks.
func (p page) spans() []string {
	var found []string
	prose := regexp.MustCompile("(?s)```.*?```").ReplaceAllString(p.text, "")
	for _, match := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(prose, -1) {
		found = append(found, strings.Join(strings.Fields(match[1]), " "))
	}
	return found
}

func (p page) code() []string {
	found := p.spans()
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(p.text, -1) {
		found = append(found, strings.Split(block[1], "\n")...)
	}
	return found
}

func TestEveryLinkLeadsToAFileAndAHeading(t *testing.T) {
	t.Parallel()
	code := regexp.MustCompile("(?s)```.*?```|`[^`\\n]+`") // a call of a generic function looks like a link
	for _, p := range pages(t) {
		for _, match := range regexp.MustCompile(`\]\(([^)\s]+)\)`).FindAllStringSubmatch(code.ReplaceAllString(p.text, ""), -1) {
			target, anchor, _ := strings.Cut(match[1], "#")
			if strings.Contains(target, "://") {
				continue
			}
			file := p.path
			if target != "" {
				file = path.Join(path.Dir(p.path), target)
			}
			require.True(t, exists(file), "%s links to %s", p.path, match[1])
			if anchor != "" {
				require.Contains(t, anchors(t, file), anchor, "%s links to %s", p.path, match[1])
			}
		}
	}
}

// anchors are what headings are called in links.
func anchors(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, file))
	require.NoError(t, err)
	var list []string
	for _, match := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(string(text), -1) {
		name := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(match[1]), "")
		list = append(list, strings.ReplaceAll(name, " ", "-"))
	}
	return list
}

func TestEveryPathIsThere(t *testing.T) {
	t.Parallel()
	looksLikePath := regexp.MustCompile(`^(worker|coordination|cmd|test|docs|infra|modules|environments)(/[\w.*-]+)*/?$`)
	count := 0
	for _, name := range []string{"README.md", "CONTRIBUTING.md", "docs/internals.md"} {
		for _, span := range read(t, name).spans() {
			if looksLikePath.MatchString(span) {
				count++
				require.True(t, exists(span), "%s names %s", name, span)
			}
		}
	}
	require.Positive(t, count)
}

// What a person who was called pastes into any shell.
func TestTheAccessOfAnOperatorIsThatOfEachLogin(t *testing.T) {
	t.Parallel()
	block := regexp.MustCompile("(?s)```sh access\n(.*?)```.*?```sh\n(export ADMIN.*?)```").FindStringSubmatch(read(t, "docs/access.md").text)
	require.NotNil(t, block)
	programs := t.TempDir()
	// az keyvault secret show --vault-name VAULT --name NAME ...: a password that tells its name
	require.NoError(t, os.WriteFile(filepath.Join(programs, "az"), []byte("#!/bin/sh\necho \"of-$7\"\n"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(programs, "psql"), []byte("#!/bin/sh\necho \"$PGPASSWORD for $2 $1\"\n"), 0o700))
	shell := exec.CommandContext(t.Context(), "sh", "-eu", "-c", block[1]+block[2]+`env; psql "$PRODUCT_DATABASE_URL" -X`)
	shell.Env = []string{"PATH=" + programs + ":" + os.Getenv("PATH")}
	said, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", said)
	require.Contains(t, string(said), "of-product-reader for -X postgres://product_reader@kesita-production.")
	require.Contains(t, string(said), "ADMIN_DATABASE_URL=postgres://kesita_administrator:of-administrator@kesita-production.")
	for variable, login := range map[string]string{"": "reader", "WORKER_": "worker", "OPERATOR_": "owner"} {
		for _, service := range services.Names() {
			require.Contains(t, "\n"+string(said), fmt.Sprintf("\n%s_%sDATABASE_URL=postgres://%s_%s:of-%s-%s@kesita-production.", strings.ToUpper(service), variable, service, login, service, login))
		}
	}
}

func TestEveryMakeTargetIsThere(t *testing.T) {
	t.Parallel()
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	require.NoError(t, err)
	found := map[string]bool{}
	for _, p := range pages(t) {
		for _, line := range p.code() {
			for _, match := range regexp.MustCompile(`\bmake ([a-z][a-z-]*)`).FindAllStringSubmatch(line, -1) {
				found[match[1]] = true
				require.Regexp(t, `(?m)^`+match[1]+`:`, string(makefile), "%s names make %s", p.path, match[1])
			}
			for _, variable := range regexp.MustCompile(`\bmake demo ([A-Z]+)=`).FindAllStringSubmatch(line, -1) {
				require.Contains(t, string(makefile), "$("+variable[1]+")", "%s names %s", p.path, line)
			}
		}
	}
	require.True(t, found["demo"] && found["test"])
}

// go test passes when it finds no test of a name.
func TestEveryTestThatACommandNamesIsThere(t *testing.T) {
	t.Parallel()
	test, folder := regexp.MustCompile(`go test .*-run '?(Test\w+)`), regexp.MustCompile(` \./(\S+)`)
	count := 0
	for _, p := range pages(t) {
		for _, line := range p.code() {
			if name := test.FindStringSubmatch(line); name != nil {
				count++
				require.Contains(t, testsOf(t, folder.FindStringSubmatch(line)[1], line), "\nfunc "+name[1], "%s: %s", p.path, line)
			}
		}
	}
	require.Positive(t, count)
}

// Every command line is parsed, with --help so that nothing runs.
func TestEveryCommandParses(t *testing.T) {
	t.Parallel()
	start := regexp.MustCompile(`(?:^|; |&& )(?:(?:go tool )?kesita|(?:go run )?\./cmd/kesita|go run \./cmd/kesita) (\w.*)$`)
	count := 0
	for _, p := range pages(t) {
		for _, line := range p.code() {
			match := start.FindStringSubmatch(strings.TrimSpace(line))
			if match == nil || strings.HasPrefix(match[1], "COMMAND") { // it stands for any
				continue
			}
			count++
			args, _, _ := strings.Cut(match[1], " #")
			args, _, _ = strings.Cut(args, " | ")
			args = regexp.MustCompile(`--reason '[^']*'`).ReplaceAllString(args, "--reason why")
			var said bytes.Buffer
			words := append(strings.Fields(strings.NewReplacer("'", "", `"`, "", "$EXECUTOR", uuid.Nil.String()).Replace(args)), "--help")
			code := command.Main(t.Context(), words, nil, strings.NewReader(""), io.Discard, &said)
			require.Equal(t, coordination.ExitClean, code, "%s: %s: %s", p.path, line, &said)
		}
	}
	require.Positive(t, count)
}

// No test has Azure to run them on. But without the group and the name, az refuses these before it asks anybody.
func TestEveryAzCommandOnAnAppOrAServerNamesIt(t *testing.T) {
	t.Parallel()
	onOne, named := regexp.MustCompile(`^az (containerapp|postgres) `), regexp.MustCompile(` -g \S+ -n \S+| --ids \S+`)
	count := 0
	for _, p := range pages(t) {
		for _, line := range p.code() {
			if onOne.MatchString(line) {
				count++
				assert.Regexp(t, named, line, p.path)
			}
		}
	}
	require.Positive(t, count)
}

// Functions of SQL are written name(), those of Go package.Name or Type.Name.
func TestEveryFunctionIsThere(t *testing.T) {
	t.Parallel()
	sql, code := sources(t, ".sql"), sources(t, ".go")
	inSQL := regexp.MustCompile(`^(?:workflow_coordination\.|select workflow_coordination\.)?([a-z_]+)\(.*\)$`)
	inGo := regexp.MustCompile(`^(\w+)\.([A-Z]\w+)(?:\(.*\))?$`)
	counts := [2]int{}
	for _, span := range append(read(t, "docs/architecture.md").spans(), read(t, "docs/internals.md").spans()...) {
		if match := inSQL.FindStringSubmatch(span); match != nil {
			counts[0]++
			require.Contains(t, sql, "function workflow_coordination."+match[1]+"(", span)
		}
		if match := inGo.FindStringSubmatch(span); match != nil && match[1] != "dbos" {
			counts[1]++
			require.Regexp(t, `(?m)^(package|type) `+match[1]+`\b`, code, span)
			require.Regexp(t, `(?m)^(func (\([^)]*\) )?|type |\t)`+match[2]+`\b`, code, span)
		}
	}
	require.Positive(t, counts[0])
	require.Positive(t, counts[1])
}

// sources is the text of all files with this extension, tests left out.
func sources(t *testing.T, extension string) string {
	t.Helper()
	var text strings.Builder
	for _, folder := range []string{"coordination", "worker"} {
		require.NoError(t, filepath.WalkDir(filepath.Join(root, folder), func(name string, entry os.DirEntry, err error) error {
			if err != nil || entry.IsDir() || filepath.Ext(name) != extension || strings.HasSuffix(name, "_test.go") {
				return err
			}
			content, err := os.ReadFile(name)
			text.Write(content)
			return err
		}))
	}
	return text.String()
}

// testsOf is the test code of one folder that a command line of go test compiles.
func testsOf(t *testing.T, folder, line string) string {
	t.Helper()
	compiler := build.Default
	if tags := regexp.MustCompile(`-tags[= ](\S+)`).FindStringSubmatch(line); tags != nil {
		compiler.BuildTags = strings.Split(tags[1], ",")
	}
	files, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	require.NoError(t, err)
	require.NotEmpty(t, files, folder)
	var all strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(filepath.Clean(file))
		require.NoError(t, err)
		compiled, err := compiler.MatchFile(filepath.Split(file))
		require.NoError(t, err)
		if compiled {
			all.Write(text)
		}
	}
	return all.String()
}
