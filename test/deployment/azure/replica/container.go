package replica

import (
	"bufio"
	"cmp"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// container is one container and what is known of it; the replica's lock guards the state.
type container struct {
	id       string
	declared Container
	state    ContainerState
}

// run starts a container once and returns why it ended: nil if by itself and with 0.
func (r *Replica) run(ctx context.Context, one *container) (err error) {
	defer r.set(one, func(s *ContainerState) {
		s.Started, s.Ready, s.PID, s.Phase, s.Reason = false, false, 0, "Terminated", cmp.Or(err, errors.New("exit status 0")).Error()
	})
	if err := r.create(one); err != nil {
		return err
	}
	alive, exited := context.WithCancel(context.Background())
	verdict := make(chan error)
	go func() { verdict <- r.watch(ctx, alive, one) }()
	err = r.attach(one)
	exited()
	return cmp.Or(<-verdict, err)
}

func (r *Replica) create(one *container) error {
	args := []string{
		"create", "--name", one.id, "--network", "container:" + r.id, "--user", "65532:65532", "--tmpfs", "/tmp",
		"--memory", cmp.Or(strings.TrimSuffix(one.declared.Memory, "i"), "0"), "--env", "CONTAINER_APP_REPLICA_NAME=" + r.spec.Name,
	}
	// Azure gives a container no root certificates. The simulation's authority stands for a public one, so only a program that brings
	// the public ones may trust it.
	if hasRootCertificates(one.declared.Program) {
		args = append(args, mount(r.node.authorities, "/etc/ssl/certs/ca-certificates.crt,readonly"))
	}
	for name, value := range one.declared.Env {
		args = append(args, "--env", name+"="+value)
	}
	for path, volume := range one.declared.Mounts {
		folder := filepath.Join(r.folder(), "volumes", volume)
		if err := errors.Join(os.MkdirAll(folder, 0o700), os.Chmod(folder, 0o777)); err != nil {
			return fmt.Errorf("make volume: %w", err)
		}
		args = append(args, mount(folder, path))
	}
	_, err := r.node.docker(append(args, r.node.running(one.declared.Program, one.declared.Args)...)...)
	return err
}

func hasRootCertificates(program string) bool {
	info, err := buildinfo.ReadFile(program)
	return err == nil && strings.Contains(info.String(), "golang.org/x/crypto/x509roots/fallback")
}

// attach starts a container and passes its lines on until it ends.
func (r *Replica) attach(one *container) error {
	const longest = 16 << 10 // bytes; Azure makes further lines of the rest
	command := exec.Command("docker", "start", "--attach", one.id)
	var streams sync.WaitGroup
	for name, open := range map[string]func() (io.ReadCloser, error){"stdout": command.StdoutPipe, "stderr": command.StderrPipe} {
		stream, err := open()
		if err != nil {
			return err
		}
		streams.Go(func() {
			lines := bufio.NewReaderSize(stream, longest)
			for text, _, err := lines.ReadLine(); err == nil; text, _, err = lines.ReadLine() {
				r.spec.Console(Line{Time: time.Now(), Replica: r.spec.Name, Container: one.declared.Name, Image: one.declared.Image, Stream: name, Text: string(text)})
			}
		})
	}
	if err := command.Start(); err != nil {
		return err
	}
	streams.Wait()
	return command.Wait()
}

// watch probes a container while it is alive. When a probe or the end of ctx says so, it stops the container and returns why.
func (r *Replica) watch(ctx, alive context.Context, one *container) error {
	pid := 0
	for pid == 0 && r.pause(alive, time.Second/2) {
		text, _ := r.node.docker("container", "inspect", "--format", "{{.State.Pid}}", one.id) // 0 before its start, an error after its end
		pid, _ = strconv.Atoi(text)
	}
	if pid == 0 {
		return nil
	}
	r.set(one, func(s *ContainerState) { s.Phase, s.Reason, s.PID = "Running", "", pid })
	probing, end := context.WithCancelCause(ctx)
	var probes sync.WaitGroup
	defer probes.Wait()
	defer end(nil)
	probes.Go(func() { r.probe(probing, one, end) })
	select {
	case <-alive.Done():
		return nil
	case <-probing.Done():
		_, _ = r.node.docker("stop", "-t", fmt.Sprint(math.Ceil(r.spec.scaled(r.spec.Grace).Seconds())), one.id) // it may have ended by itself
		return context.Cause(probing)
	}
}
