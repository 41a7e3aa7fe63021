package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// mutant is one patch.
type mutant struct {
	path  string
	patch []byte
	// files are the paths that the patch changes.
	files []string
	// rule is what the patch breaks.
	rule string
	// pkg and test name the test that must fail; says is a text that it must print, or nothing.
	pkg, test, says string
}

// load reads the patches whose path contains one of the words, or all, by the package whose test must notice.
func load(folder string, words []string) (all map[string][]mutant, err error) {
	all = map[string][]mutant{}
	head := regexp.MustCompile(`^Rule: (.+)\nTest: (\S+) (\S+)\n(?:Says: (.+)\n)?\n`)
	changed := regexp.MustCompile(`(?m)^--- a/(\S+)$`)
	err = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".patch" ||
			len(words) > 0 && !slices.ContainsFunc(words, func(word string) bool { return strings.Contains(strings.TrimPrefix(path, folder), word) }) {
			return err
		}
		patch, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		found := head.FindSubmatch(patch)
		if found == nil {
			return fmt.Errorf("%s: the head does not say Rule and Test", path)
		}
		m := mutant{path: path, patch: patch, rule: string(found[1]), pkg: string(found[2]), test: string(found[3]), says: string(found[4])}
		for _, file := range changed.FindAllSubmatch(patch, -1) {
			m.files = append(m.files, string(file[1]))
		}
		all[m.pkg] = append(all[m.pkg], m)
		return nil
	})
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("no patch below %s has one of these words in its path: %q", folder, words)
	}
	return all, err
}

// compiled reports whether the patch changes more than SQL and Terraform, and so needs a test binary of its own.
func (m mutant) compiled() bool {
	return slices.ContainsFunc(m.files, func(file string) bool { return filepath.Ext(file) != ".sql" && !isTerraform(file) })
}

func isTerraform(file string) bool { return filepath.Ext(file) == ".tf" }

// apply writes the changed files into dir.
func (m mutant) apply(ctx context.Context, dir string) error {
	for _, file := range m.files {
		text, err := os.ReadFile(file)
		if err := errors.Join(err, write(filepath.Join(dir, file), string(text))); err != nil {
			return err
		}
	}
	command := exec.CommandContext(ctx, "git", "apply")
	if slices.ContainsFunc(m.files, isTerraform) { // terraform fmt aligns a line anew when its neighbours change
		command.Args = append(command.Args, "--unidiff-zero", "--ignore-whitespace")
	}
	command.Dir, command.Stdin = dir, bytes.NewReader(m.patch)
	command.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir)) // not in a repository
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("the patch no longer applies, see test/nemesis/mutants/main.go: %w\n%s", err, output)
	}
	return nil
}

// ended reports whether the output of go test has this verdict for the mutant's test, or for one of its variants.
func (m mutant) ended(output, verdict string) bool {
	return regexp.MustCompile("--- " + verdict + ": " + regexp.QuoteMeta(m.test) + "[ /]").MatchString(output)
}

func write(path, text string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
}
