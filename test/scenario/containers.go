//go:build !kesita_demo

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/engine"
)

// environmentLabel is on everything that environments/local makes.
const environmentLabel = "com.kesita.environment"

// containers is the platform in containers, as Terraform makes it of environments/local.
type containers struct {
	// Name begins the name of everything in it.
	Name string `default:"kesita" help:"Name of the environment, and the first part of all names in it."`
	// State holds Terraform's state, passwords and documents.
	State  string `default:"bin/local" type:"path" help:"Folder for state, passwords and documents. down removes it."`
	Source string `default:"." type:"path" help:"Root of the source tree."`

	profile string
	timing  timing.Timing
	say     func(format string, values ...any)
	engine  *engine.Engine
	// services are those of the workers, by the names of their containers.
	services map[string]string
}

func (c *containers) open(ctx context.Context) (err error) {
	c.engine, err = engine.Open(ctx, filepath.Join(c.State, "engine"))
	return err
}

// environment is the file for a shell. It is written last: without it, no run of up came to its end.
func (c *containers) environment() string { return filepath.Join(c.State, "environment") }

func (c *containers) start(ctx context.Context, _ string, documents []document) (place, error) {
	if err := c.open(ctx); err != nil {
		return place{}, err
	}
	if _, err := os.Stat(c.environment()); err != nil {
		if err := c.sweep(ctx); err != nil {
			return place{}, err
		}
	}
	shelf := fmt.Sprintf("run-%d/", time.Now().Unix()) // the corpus leaves alone what it has indexed already
	if err := c.copyDocuments(documents, shelf); err != nil {
		return place{}, err
	}
	c.say("building images; the first time takes a few minutes")
	images, err := c.images(ctx)
	if err != nil {
		return place{}, err
	}
	c.say("applying environments/local")
	made, err := c.apply(ctx, map[string]any{
		"name": c.Name, "images": images, "documents": filepath.Join(c.State, "documents"), "timing": c.profile,
	})
	if err != nil {
		return place{}, err
	}
	c.services = made.workers
	return place{
		databases: made.databases, provider: made.provider, console: made.console, documents: "http://provider:8080" + server.PathDocuments + shelf,
	}, writeEnvironment(c.environment(), made.databases)
}

// copyDocuments copies the documents to where everybody may read them: the provider is nobody in particular.
func (c *containers) copyDocuments(documents []document, shelf string) error {
	for _, d := range documents {
		if d.irregular {
			continue
		}
		copied := filepath.Join(c.State, "documents", shelf, d.name)
		if err := copyFile(d.path, copied); err != nil {
			return fmt.Errorf("copy documents: %w", err)
		}
	}
	return nil
}

func copyFile(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // only read
	target, err := os.OpenFile(to, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}

func (c *containers) workers(ctx context.Context) ([]worker, error) {
	names := slices.Sorted(maps.Keys(c.services))
	text, err := c.engine.Docker(ctx, append([]string{"container", "inspect"}, names...)...)
	if err != nil {
		return nil, err
	}
	var states []struct {
		RestartCount int
		State        struct {
			Status string
			Health struct{ Status string }
		}
	}
	if err := json.Unmarshal([]byte(text), &states); err != nil {
		return nil, fmt.Errorf("read the state of containers: %w", err)
	}
	var list []worker
	for i, name := range names {
		log, err := c.engine.Docker(ctx, "logs", name)
		if err != nil {
			return nil, err
		}
		list = append(list, worker{
			service: c.services[name], name: strings.TrimPrefix(name, c.Name+"-"), ended: states[i].RestartCount, log: readLog([]byte(log)),
			ready:         states[i].State.Status == "running" && states[i].State.Health.Status == "healthy",
			killCommand:   "docker kill " + name + "; docker start " + name,
			freezeCommand: fmt.Sprintf("docker pause %s; sleep %.0f; docker unpause %s", name, 2*c.timing.Lease.Seconds(), name),
			askCommand:    "docker inspect --format '{{.State.Health.Status}}' " + name,
			followCommand: "docker logs --follow " + name,
		})
	}
	return list, nil
}

func (c *containers) kill(ctx context.Context, name string) error { return c.docker(ctx, "kill", name) }

func (c *containers) freeze(ctx context.Context, name string) error {
	return c.docker(ctx, "pause", name)
}

// bringBack starts a container that was killed, because an engine does not start again what somebody killed.
func (c *containers) bringBack(ctx context.Context, name string) error {
	if c.docker(ctx, "unpause", name) == nil {
		return nil
	}
	return c.docker(ctx, "start", name)
}

func (c *containers) docker(ctx context.Context, verb, name string) error {
	_, err := c.engine.Docker(ctx, verb, c.Name+"-"+name)
	return err
}

// sweep removes everything that was made, with Terraform's state. It goes by the label, so it also finds what Terraform
// did not note, because it was interrupted.
func (c *containers) sweep(ctx context.Context) error {
	for _, kind := range []string{"container", "network", "volume"} {
		list, remove := []string{kind, "ls", "--quiet", "--filter", "label=" + environmentLabel + "=" + c.Name}, []string{kind, "rm"}
		if kind == "container" {
			list, remove = append(list, "--all"), append(remove, "--force", "--volumes")
		}
		made, err := c.engine.Docker(ctx, list...)
		if err == nil && made != "" {
			_, err = c.engine.Docker(ctx, append(remove, strings.Fields(made)...)...)
		}
		if err != nil {
			return fmt.Errorf("remove what an earlier run made: %w", err)
		}
	}
	if err := os.RemoveAll(c.terraform()); err != nil {
		return fmt.Errorf("remove state: %w", err)
	}
	return nil
}
