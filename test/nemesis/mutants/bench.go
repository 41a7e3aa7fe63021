package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// bench has one test binary a package. The binaries read a mutant's .sql files while they run, so that a mutant that changes
// only SQL or Terraform needs no compiler.
type bench struct {
	root, dir string
	// readers are the Go files that read .sql files, by the path of what they replace.
	readers map[string]string
}

// filesVariable names the folder with the changed .sql and .tf files; the others come from the tree.
const filesVariable = "MUTANT_FILES"

func newBench(dir string) (b bench, err error) {
	b.dir = dir
	if b.root, err = os.Getwd(); err == nil {
		b.readers, err = b.readSQL()
	}
	return b, err
}

// unbroken runs the tests that must notice a mutant on the code as it is: a test that fails anyway notices nothing.
func (b bench) unbroken(ctx context.Context, pkg string, all []mutant) error {
	var tests []string
	for _, m := range all {
		top, _, _ := strings.Cut(m.test, "/")
		tests = append(tests, top)
	}
	output, err := b.test(ctx, pkg, b.binary(pkg), "^("+strings.Join(tests, "|")+")$", "")
	if err != nil {
		return fmt.Errorf("tests of %s fail without any mutant: %w\n%s", pkg, err, output)
	}
	for _, m := range all {
		if !m.ended(output, "PASS") {
			return fmt.Errorf("%s: %s has no test %s", m.path, pkg, m.test)
		}
	}
	return nil
}

// try returns nil when the test noticed the mutant.
func (b bench) try(ctx context.Context, m mutant) error {
	dir, err := os.MkdirTemp(b.dir, "one")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := m.apply(ctx, dir); err != nil {
		return err
	}
	binary := b.binary(m.pkg)
	if m.compiled() {
		replace := map[string]string{}
		for _, file := range m.files {
			replace[filepath.Join(b.root, file)] = filepath.Join(dir, file)
		}
		binary = filepath.Join(dir, "mutant.test")
		if err := b.compile(ctx, m.pkg, binary, replace); err != nil {
			return err
		}
	}
	output, err := b.test(ctx, m.pkg, binary, "^"+strings.ReplaceAll(m.test, "/", "$/^")+"$", dir)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil:
		return fmt.Errorf("%s passes", m.test)
	case !m.ended(output, "FAIL") && !strings.Contains(output, "panic: test timed out after "):
		return fmt.Errorf("%s did not run to its end: %w\n%s", m.test, err, output)
	case !strings.Contains(output, m.says):
		return fmt.Errorf("%s fails without saying %q\n%s", m.test, m.says, output)
	}
	return nil
}

func (b bench) binary(pkg string) string { return filepath.Join(b.dir, filepath.Base(pkg)+".test") }

// compile builds the tests of a package, with some files of the tree replaced by others.
func (b bench) compile(ctx context.Context, pkg, binary string, replace map[string]string) error {
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	if err := write(binary+".json", string(text)); err != nil {
		return err
	}
	const unoptimised = "-gcflags=github.com/kesita/platform/...=-N -l -dwarf=false" // a mutant is compiled for longer than it runs
	command := exec.CommandContext(ctx, "go", "test", "-c", "-tags=integration,nightly", "-vet=off", "-ldflags=-s -w", unoptimised,
		"-overlay", binary+".json", "-o", binary, pkg)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("compile the tests of %s: %w\n%s", pkg, err, output)
	}
	return nil
}

func (b bench) test(ctx context.Context, pkg, binary, tests, changed string) (output string, err error) {
	command := exec.CommandContext(ctx, binary, "-test.v", "-test.failfast", "-test.timeout=5m", "-test.run", tests)
	command.Dir = filepath.Join(b.root, pkg)
	command.Env = append(os.Environ(), filesVariable+"="+changed, "HARNESS_PATIENCE=45s") // a test that is to fail need not wait for long
	text, err := command.CombinedOutput()
	return string(text), err
}
