package engine

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed" // what makes images
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// publicPostgres is used where the engine can pull it.
const publicPostgres = "docker.io/library/postgres:15-bookworm@sha256:539ceaaae49b3a7c8a04467cf00cc6788d8e3f1675df41860d86eebc4c40524f"

//go:embed files.sh
var archiving string

//go:embed server.sh
var serving string

// ImageID returns the ID of an image that the engine has.
func (e *Engine) ImageID(ctx context.Context, reference string) (string, error) {
	return e.Docker(ctx, "image", "inspect", "--format", "{{.Id}}", reference)
}

// Postgres returns the name of a PostgreSQL image: the public one, or, without a registry, one that is made of this
// machine's newest server and used in the same way.
func (e *Engine) Postgres(ctx context.Context) (string, error) {
	if _, err := e.ImageID(ctx, publicPostgres); err == nil {
		return publicPostgres, nil
	}
	limited, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if _, err := e.Docker(limited, "pull", "--quiet", publicPostgres); err == nil {
		return publicPostgres, nil
	}
	tools, major := newestServer()
	if major == 0 {
		return "", errors.New("no PostgreSQL image can be pulled, and no server is installed here: install the package postgresql")
	}
	entry, err := json.Marshal([]string{"/bin/sh", "-c", serving, "sh"})
	if err != nil {
		return "", err
	}
	changes := []string{
		"ENV PATH=" + tools + " PGDATA=/var/lib/postgresql/data/server TZ=UTC", "USER postgres",
		"ENTRYPOINT " + string(entry), `CMD ["postgres"]`, "VOLUME /var/lib/postgresql/data",
	}
	return e.importFiles(ctx, fmt.Sprintf("kesita/postgres:%d", major), changes, "/bin/sh", "/etc/passwd", "/etc/group", "/usr/share/zoneinfo",
		filepath.Join(tools, "postgres"), filepath.Join(tools, "initdb"), filepath.Join(tools, "pg_isready"), filepath.Join(tools, "psql"),
		filepath.Join(filepath.Dir(tools), "lib"), fmt.Sprintf("/usr/share/postgresql/%d", major))
}

// newestServer is the folder of Debian's server programs, and its major; 0 when there is none.
func newestServer() (tools string, newest int) {
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // the pattern is good
	for _, server := range servers {
		folder := filepath.Dir(server)
		if major, err := strconv.Atoi(filepath.Base(filepath.Dir(folder))); err == nil && major > newest {
			tools, newest = folder, major
		}
	}
	return tools, newest
}

// Builder returns the name of an image that is made of this machine's Go release: a BUILDER for the Dockerfile where no
// registry is.
func (e *Engine) Builder(ctx context.Context) (string, error) {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("find the Go release: %w", err)
	}
	goroot := strings.TrimSpace(string(root))
	changes := []string{"ENV PATH=/bin:" + goroot + "/bin GOROOT=" + goroot + " GOTOOLCHAIN=local GOCACHE=/tmp/cache GOPATH=/tmp/go"}
	paths := []string{"/bin/sh", "/bin/mkdir", "/bin/ln", goroot}
	content := sha256.Sum256(fmt.Append(nil, changes, paths)) // the engine may have a builder of an earlier commit
	return e.importFiles(ctx, fmt.Sprintf("kesita/builder:%s-%x", runtime.Version(), content[:4]), changes, paths...)
}

// importFiles makes an image of files and folders of this machine, unless the engine has it.
func (e *Engine) importFiles(ctx context.Context, reference string, changes []string, paths ...string) (string, error) {
	if _, err := e.ImageID(ctx, reference); err == nil {
		return reference, nil
	}
	var said bytes.Buffer
	archive := exec.CommandContext(ctx, "sh", append([]string{"-c", archiving, "sh"}, paths...)...)
	archive.Stderr = &said
	content, err := archive.StdoutPipe()
	if err == nil {
		err = archive.Start()
	}
	if err != nil {
		return "", fmt.Errorf("archive files of this machine: %w", err)
	}
	args := []string{"import"}
	for _, change := range changes {
		args = append(args, "--change", change)
	}
	_, err = e.Feed(ctx, content, append(args, "-", reference)...)
	_ = content.Close() // whoever still archives ends
	if err := errors.Join(err, archive.Wait()); err != nil {
		_, _ = e.Docker(context.WithoutCancel(ctx), "image", "rm", reference) // an image of half an archive
		return "", fmt.Errorf("make image %s: %w: %s", reference, err, bytes.TrimSpace(said.Bytes()))
	}
	return reference, nil
}
