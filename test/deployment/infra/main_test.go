//go:build infrastructure

// Package infra_test applies environments/staging and hurts what runs behind it: the configuration as it is, the real
// provider, the real worker programs. README.md says against what, and what is left afterwards.
package infra_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kesita/platform/test/deployment/azure/staging"
)

// source is the tree, seen from here.
const source = "../../.."

// programs is the folder of the programs, made once for a test binary. TestMain removes it.
var programs string

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	var err error
	if programs, err = os.MkdirTemp("", "kesita-infra-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(programs) }()
	if err := errors.Join(staging.FetchPostgres(context.Background(), source), provide()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	precede()
	code := m.Run()
	if err := errors.Join(goleak.Find(), awaitNothing()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return max(code, 1)
	}
	return code
}

// provide compiles the programs.
func provide() error {
	arguments := []string{"build", "-trimpath", "-ldflags=-s -w", "-o", programs, "./poisoned"}
	for _, name := range tested() {
		arguments = append(arguments, source+"/cmd/"+name)
	}
	build := exec.Command("go", arguments...)
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // as in an image
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build: %w: %s", err, out)
	}
	// Terraform computes: it stays behind the workers.
	const executable = 0o755
	return os.WriteFile(program("terraform"), []byte("#!/bin/sh\nexec nice -n 10 terraform \"$@\"\n"), executable)
}

// precede puts this process, and with it all databases that it starts, before whatever computes on this machine: on Azure
// nobody takes their processors away. Who may not do that competes for them.
func precede() {
	const niceness = -10
	threads, _ := filepath.Glob("/proc/self/task/*")
	for _, thread := range threads {
		if id, err := strconv.Atoi(filepath.Base(thread)); err == nil {
			_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, niceness)
		}
	}
}

// tested are the images of a release.
func tested() []string { return append(staging.Services(), "kesita") }

func program(name string) string { return filepath.Join(programs, name) }

// release are the images of a release, each with what is pinned.
func release(pinned ...string) map[string]staging.Image {
	images := map[string]staging.Image{}
	for _, name := range tested() {
		images[name] = staging.Image{Program: program(name), Pinned: pinned}
	}
	return images
}

// awaitNothing gives what was told to end a moment to do so.
func awaitNothing() error {
	const patience, often = 20 * time.Second, 100 * time.Millisecond
	limit, next := time.NewTimer(patience), time.NewTicker(often)
	defer limit.Stop()
	defer next.Stop()
	for {
		err := remains()
		if err == nil {
			return nil
		}
		select {
		case <-next.C:
		case <-limit.C:
			return err
		}
	}
}

// remains names the processes that this test binary left: workers, servers, Terraform and its
// providers are its descendants or run from its folders.
func remains() error {
	var errs []error
	processes, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return err
	}
	for _, process := range processes {
		if process == fmt.Sprint("/proc/", os.Getpid()) {
			continue
		}
		command, _ := os.ReadFile(process + "/cmdline") // it may have ended meanwhile
		environment, _ := os.ReadFile(process + "/environ")
		if strings.Contains(string(command)+string(environment), programs) || childOf(process, os.Getpid()) {
			errs = append(errs, fmt.Errorf("%s still runs: %q", process, command))
		}
	}
	return errors.Join(errs...)
}

func childOf(process string, parent int) bool {
	status, err := os.ReadFile(filepath.Join(process, "status"))
	return err == nil && strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent))
}
