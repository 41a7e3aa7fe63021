//go:build infrastructure

// Package image_test holds the images to their contract in a real engine: what is in them, who runs, what a signal and
// a health check do. It starts an engine if none answers.
package image_test

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/test/harness/engine"
)

const (
	root     = "../../.."
	version  = "1.2.3-test"
	revision = "0123456789abcdef0123456789abcdef01234567"
	patience = 3 * time.Minute
	poll     = 100 * time.Millisecond
	tag      = "v" + version
)

// docker is the engine of this test binary, scratch its folder.
var (
	docker  *engine.Engine
	scratch string
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	var err error
	if scratch, err = os.MkdirTemp("", "kesita-image-test-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	var giveBack func() error
	if docker, giveBack, err = engine.Borrow(context.Background(), "kesita"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := m.Run()
	if err := giveBack(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// release builds images of a source tree as a release does, and brings them into the engine.
func release(folder, version string, programs ...string) error {
	built, err := image.Build(context.Background(), image.Options{
		Source:   image.Source{Folder: folder, Version: version, Revision: revision, Time: time.Unix(1_750_000_000, 0)},
		Platform: "linux/" + runtime.GOARCH, Programs: programs, Folder: scratch,
	})
	for program := range built {
		if err == nil {
			_, err = docker.Docker(context.Background(), "load", "--quiet", "--input", filepath.Join(scratch, program+".tar"))
		}
	}
	return err
}

var load = sync.OnceValue(func() error { return release(root, version) })

// reference is the name of a program's image, which is in the engine then.
func reference(t *testing.T, program string) string {
	t.Helper()
	require.NoError(t, load())
	return "kesita/" + program + ":" + tag
}

// vendored copies the packages of one program, with the modules that they import, so that a build needs no network.
func vendored(t *testing.T, program string) (folder string) {
	t.Helper()
	folder = t.TempDir()
	command := exec.CommandContext(t.Context(), "sh", "-euc", `cp Dockerfile .dockerignore go.mod go.sum "$1"
		go list -deps "./cmd/$2" | sed -n 's|^github.com/kesita/platform/||p' | tar -c --exclude='*_test.go' -f - -T - | tar -xf - -C "$1"
		go mod vendor -C "$1"`, "sh", folder, program)
	command.Dir = root
	said, err := command.CombinedOutput()
	require.NoError(t, err, "%s", said)
	return folder
}

// dockerfile builds the image of a program as somebody does who has an engine, and returns its name.
func dockerfile(t *testing.T, folder, version, program string) string {
	t.Helper()
	builder, err := docker.Builder(t.Context())
	require.NoError(t, err)
	arguments := []string{"BUILDER=" + builder, "PROGRAM=" + program, "VERSION=" + version, "REVISION=" + revision}
	for _, target := range []string{"build", ""} { // the first stage gets a name, too, to be removed by
		line := []string{"build", "--quiet", "--tag", "kesita/dockerfile:test" + target, "--target", target}
		for _, argument := range arguments {
			line = append(line, "--build-arg", argument)
		}
		ask(t, append(line, folder)...)
	}
	return "kesita/dockerfile:test"
}

// ask runs a docker command that must succeed.
func ask(t *testing.T, args ...string) string {
	t.Helper()
	out, err := docker.Docker(context.WithoutCancel(t.Context()), args...)
	require.NoError(t, err)
	return out
}

// configuration is what a container of an image is started with.
func configuration(t *testing.T, reference string) v1.Config {
	t.Helper()
	var config v1.Config
	require.NoError(t, json.Unmarshal([]byte(ask(t, "image", "inspect", "--format", "{{json .Config}}", reference)), &config))
	return config
}

// entry is one file of an image.
type entry struct {
	mode   int64
	owner  string
	folder bool
	digest string
	size   int64
}

// content lists all files of an image, by path. What an engine adds to every container is left out.
func content(t *testing.T, reference string) map[string]entry {
	t.Helper()
	id := ask(t, "create", reference)
	archive, err := docker.Docker(t.Context(), "export", id)
	ask(t, "rm", id)
	require.NoError(t, err)
	files, reader := map[string]entry{}, tar.NewReader(strings.NewReader(archive))
	for {
		header, err := reader.Next()
		if err == io.EOF { //nolint:errorlint // documented to be returned as it is
			return files
		}
		require.NoError(t, err)
		name := "/" + strings.Trim(header.Name, "/")
		if added(name) {
			continue
		}
		sum := sha256.New()
		_, err = io.Copy(sum, reader)
		require.NoError(t, err)
		files[name] = entry{
			header.Mode & 0o7777, fmt.Sprintf("%d:%d", header.Uid, header.Gid), header.Typeflag == tar.TypeDir,
			hex.EncodeToString(sum.Sum(nil)), header.Size,
		}
	}
}

func added(name string) bool {
	for _, prefix := range []string{"/dev", "/proc", "/sys", "/.dockerenv", "/etc/hostname", "/etc/hosts", "/etc/mtab", "/etc/resolv.conf"} {
		if name == prefix || strings.HasPrefix(name, prefix+"/") {
			return true
		}
	}
	return name == "/" || name == "/etc" // the folder of the names
}
