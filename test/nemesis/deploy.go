package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/kesita/platform/test/nemesis/checker"
)

// A deploy replaces the last version of a run by one of two later builds, whose names end like this. One has the same code.
// The other renames two steps, so only a workflow that has not reached them can move to it, or back.
const (
	sameBuild    = "-same"
	renamedBuild = "-renamed"
)

// stepName is the name that a version gives to one of the steps that renamedBuild renames.
func stepName(version, name string) string {
	if strings.HasSuffix(version, renamedBuild) {
		return name + ", renamed"
	}
	return name
}

// builds are the versions between which deploys move work. The first has the replicas that the run begins with.
func (o options) builds() []string {
	first := versionOf(o.Versions - 1)
	return []string{first, first + sameBuild, first + renamedBuild}
}

// unknownSteps has, for each build, the steps that it cannot replay.
func (o options) unknownSteps() map[string][]string {
	unknown := map[string][]string{}
	for _, build := range o.builds() {
		for _, name := range []string{"before", "write once"} {
			if stepName(build, name) == name {
				name = stepName(renamedBuild, name)
			}
			unknown[build] = append(unknown[build], name)
		}
	}
	return unknown
}

// deployer runs the later builds, one at a time, beside the first build's replicas.
type deployer struct {
	o       options
	s       *site
	history *recorder
	logs    *os.File

	// mu is held for a whole deploy, and guards everything below.
	mu sync.Mutex
	// running has the replica of each later build that runs now, and nil for one that has been replaced.
	running map[string]*replica
	// deploys counts them, hired the replicas, and misfits the workflows that a move has refused.
	deploys, hired, misfits int
}

// deploy replaces the later build that runs by the other one. Then it moves work to that build from the first, whose workers go
// on claiming it, and after a while back. The new worker itself moves what the replaced build has left.
func (k *striker) deploy(ctx context.Context, p strike, dice *rand.Rand) (int, error) {
	d := k.deployer
	if !d.mu.TryLock() {
		return 0, nil // the previous one is still going on
	}
	defer d.mu.Unlock()
	builds := d.o.builds()
	next, replaced := builds[2-d.deploys%2], builds[1+d.deploys%2]
	d.deploys++
	if r := d.running[replaced]; r != nil {
		if dice.IntN(2) == 0 {
			_ = r.process.Kill() // it may be between two processes
		}
		r.dismiss()
		d.running[replaced] = nil
	}
	if err := d.hire(ctx, next); err != nil {
		return 0, err
	}
	now := time.Now().UnixMicro()
	k.history.note(checker.Event{Kind: checker.Fault, Name: deploy, At: now, Until: now, Count: 1, Target: d.running[next].name})
	k.count(deploy, 1)
	if err := d.move(ctx, next); err != nil {
		return 0, err
	}
	_ = pause(ctx, p.Length)
	return 0, d.move(ctx, builds[0])
}

// environ is the environment of a later build's worker, and of a move. The run's other versions keep their work.
func (d *deployer) environ(build, url string) []string {
	var kept []string
	for i := range d.o.Versions - 1 {
		kept = append(kept, versionOf(i))
	}
	return append(workerEnviron(d.o, build, d.o.isPlain(d.o.Versions-1), url), "KESITA_KEPT_VERSIONS="+strings.Join(kept, ","))
}

func (d *deployer) hire(ctx context.Context, build string) error {
	way, err := d.s.way(ctx)
	if err != nil {
		return err
	}
	d.hired++
	r := &replica{name: fmt.Sprint("deploy", d.hired), way: way, history: d.history}
	r.start(d.o, append(d.environ(build, d.s.url(way, d.s.logins.Worker)), "KESITA_MOVE_WORKFLOWS=true"), d.logs.Name())
	d.running[build] = r
	return nil
}

// move runs the command that moves work to a build. Other faults may make it fail at any point.
func (d *deployer) move(ctx context.Context, build string) error {
	url := d.s.url(d.s.front, d.s.logins.Worker) // it waits for a fault of the server, which can outlast the time limit
	ctx, cancel := context.WithTimeout(ctx, 2*d.o.profile().Lease)
	defer cancel()
	var report bytes.Buffer
	command := exec.CommandContext(ctx, d.o.Program)
	command.Env = append(d.environ(build, url), "KESITA_REPLAY=move")
	command.Stdout, command.Stderr = io.MultiWriter(&report, d.logs), d.logs
	if _, err := command.StdinPipe(); err != nil { // the process ends when its input does; Wait closes it
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	_ = command.Wait() // the history shows what it did
	d.misfits += strings.Count("\n"+report.String(), "\nmisfit ")
	return nil
}

// restore starts the builds that were replaced, because work that fitted no other build waits for them.
func (d *deployer) restore(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, build := range d.o.builds() {
		if r, deployed := d.running[build]; deployed && r == nil {
			if err := d.hire(ctx, build); err != nil {
				return err
			}
		}
	}
	return nil
}

// crew are the replicas of the later builds that run now.
func (d *deployer) crew() (c crew) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.running {
		if r != nil {
			c = append(c, r)
		}
	}
	return c
}
