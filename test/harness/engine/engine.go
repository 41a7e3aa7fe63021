package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	patience = 5 * time.Minute // for the engine to start or to end, also on a starved machine
	poll     = 100 * time.Millisecond
)

// ErrNoEngine says that no engine answers and none could be started.
var ErrNoEngine = errors.New("no Docker engine")

// Engine is a Docker engine that answers.
type Engine struct {
	folder string
}

// Open returns the engine that answers. If there is none it starts dockerd, which needs root, with its pid and log in
// folder; Close ends that one again.
func Open(ctx context.Context, folder string) (*Engine, error) {
	e := &Engine{folder: folder}
	if _, err := exec.LookPath("docker"); err != nil {
		return nil, fmt.Errorf("%w: the docker command is missing; install the package docker.io", ErrNoEngine)
	}
	if e.answers(ctx) {
		return e, nil
	}
	if err := ctx.Err(); err != nil { // nobody was asked
		return nil, fmt.Errorf("look for an engine: %w", err)
	}
	if err := e.start(ctx); err != nil {
		return nil, err
	}
	return e, nil
}

func (e *Engine) answers(ctx context.Context) bool {
	_, err := e.Docker(ctx, "version", "--format", "{{.Server.Version}}")
	return err == nil
}

func (e *Engine) pidPath() string { return filepath.Join(e.folder, "dockerd.pid") }
func (e *Engine) logPath() string { return filepath.Join(e.folder, "dockerd.log") }

func (e *Engine) start(ctx context.Context) error {
	program, err := exec.LookPath("dockerd")
	if err != nil {
		return fmt.Errorf("%w answers, and dockerd is not installed: %w", ErrNoEngine, err)
	}
	if os.Getuid() != 0 {
		return fmt.Errorf("%w answers, and only root can start one: start it as your system does (systemctl start docker)", ErrNoEngine)
	}
	if err := os.MkdirAll(e.folder, 0o700); err != nil {
		return fmt.Errorf("make folder of the engine: %w", err)
	}
	log, err := os.OpenFile(e.logPath(), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open log of the engine: %w", err)
	}
	defer func() { _ = log.Close() }() // the engine has its own copy
	// It outlives this process and is no child of it: Close, or a later one's Close, ends it.
	starter := exec.Command("sh", "-c", `"$0" --pidfile "$1" >&2 & echo $!`, program, e.pidPath())
	starter.Stderr = log
	starter.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pid, err := starter.Output()
	if err != nil {
		return fmt.Errorf("start dockerd: %w", err)
	}
	return e.await(ctx, "/proc/"+strings.TrimSpace(string(pid)))
}

func (e *Engine) await(ctx context.Context, process string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ticker := time.NewTicker(poll)
	defer ticker.Stop()
	for !e.answers(ctx) {
		if _, err := os.Stat(process); err != nil {
			return fmt.Errorf("%w: dockerd ended; its log ends with:\n%s", ErrNoEngine, e.tail())
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: dockerd does not answer; its log ends with:\n%s", ErrNoEngine, e.tail())
		case <-ticker.C:
		}
	}
	return nil
}

func (e *Engine) tail() string {
	const most = 2000
	text, err := os.ReadFile(e.logPath())
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-most):])
}

// Close ends the engine if this package started it from this folder, now or in an earlier process, and no container
// is left in it. It waits until the engine is gone.
func (e *Engine) Close(ctx context.Context) error {
	text, err := os.ReadFile(e.pidPath())
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read pid of dockerd: %w", err)
	}
	if left, err := e.Docker(ctx, "ps", "--all", "--quiet"); err != nil || left != "" {
		return err // somebody else uses it by now
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return fmt.Errorf("read pid of dockerd: %w", err)
	}
	if name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); err != nil || strings.TrimSpace(string(name)) != "dockerd" {
		return os.Remove(e.pidPath()) // a machine that was switched off leaves the file behind
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		return fmt.Errorf("stop dockerd: %w", err)
	}
	return e.awaitEnd(ctx, pid)
}

// awaitEnd waits until the engine removed its pid file, which is the last thing that it does.
func (e *Engine) awaitEnd(ctx context.Context, pid int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ticker := time.NewTicker(poll)
	defer ticker.Stop()
	for {
		if _, err := os.Stat(e.pidPath()); errors.Is(err, os.ErrNotExist) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("dockerd (pid %d) does not end: %w", pid, ctx.Err())
		case <-ticker.C:
		}
	}
}

// Docker runs a docker command and returns its standard output, without the last line end.
func (e *Engine) Docker(ctx context.Context, args ...string) (string, error) {
	return e.Feed(ctx, nil, args...)
}

// Feed runs a docker command with standard input.
func (e *Engine) Feed(ctx context.Context, in io.Reader, args ...string) (string, error) {
	var out, said bytes.Buffer
	command := exec.CommandContext(ctx, "docker", args...)
	command.Env = append(os.Environ(), "DOCKER_BUILDKIT=0", "DOCKER_CLI_HINTS=false")
	command.Stdin, command.Stdout, command.Stderr = in, &out, &said
	if err := command.Run(); err != nil {
		return out.String(), fmt.Errorf("docker %s: %w: %s%s", args[0], err, bytes.TrimSpace(said.Bytes()), lastLines(out.String()))
	}
	return strings.TrimSuffix(out.String(), "\n"), nil
}

// lastLines is the end of what a failed command wrote to its standard output: docker build tells its faults there.
func lastLines(text string) string {
	const most = 12
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if text == "" {
		return ""
	}
	return "\n" + strings.Join(lines[max(0, len(lines)-most):], "\n")
}
