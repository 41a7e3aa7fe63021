package oci_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
)

func compile(t *testing.T, linkerFlags string) string {
	file := filepath.Join(t.TempDir(), "program")
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w "+linkerFlags, "-o", file, "./testdata/program")
	build.Env = append(build.Environ(), "GOOS=linux", "CGO_ENABLED=0")
	said, err := build.CombinedOutput()
	require.NoError(t, err, "%s", said)
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(content)
}

func baseLayer(t *testing.T) v1.Layer {
	return layerOf(t,
		entry{name: "app/shop", mode: 0o755, content: compile(t, "")},
		entry{name: "bin", link: "usr/bin"},
		entry{name: "usr/bin/shop", link: "../../app/shop"},
		entry{name: "usr/bin/sh", mode: 0o755},
		entry{name: "usr/bin/tini", mode: 0o755},
		entry{name: "usr/bin/gosu", mode: 0o755},
		entry{name: "etc/passwd", mode: 0o644, content: "root:x:0:0::/root:\napp:x:1001:1001::/app:\n"},
		entry{name: "root/", mode: 0o700},
		entry{name: "loop", link: "loop"},
		entry{name: "any.sh", mode: 0o755, content: "#!/bin/sh\nexec \"$@\"\n"},
		entry{name: "forward.sh", mode: 0o755, content: "#!/bin/sh\nset -e\nexec /app/shop \"$@\"\n"},
		entry{name: "serve.sh", mode: 0o755, content: "#!/bin/sh\nexec /app/shop serve\n"},
		entry{name: "start.sh", mode: 0o755, content: "#!/bin/sh\n# migrate first\nmigrate up\nexec gosu app \"$@\"\n"},
		entry{name: "bash.sh", mode: 0o755, content: "#!/bin/bash\nexec \"$@\"\n"},
	)
}

func shell(command string) []string { return []string{"/bin/sh", "-c", command} }

func TestInspect_FindsTheProgramTheArgumentsAndTheUser(t *testing.T) {
	t.Parallel()
	repository, base, w := newRepository(t, false), baseLayer(t), strings.Fields
	for _, c := range []struct {
		config        v1.Config
		given         oci.Start
		command, args string
		user          int
	}{
		{v1.Config{Entrypoint: w("/app/shop"), User: "7:7"}, oci.Start{}, "/app/shop", "", 0},
		{v1.Config{Entrypoint: w("/app/shop serve"), Cmd: w("-v"), User: "app:app"}, oci.Start{}, "/app/shop", "serve -v", 1001},
		{v1.Config{Cmd: w("./shop serve"), WorkingDir: "/app"}, oci.Start{}, "/app/shop", "serve", 65532},
		{v1.Config{Cmd: w("shop"), Env: w("PATH=/none:/bin"), User: "0"}, oci.Start{}, "/bin/shop", "", 65532},
		{v1.Config{Cmd: shell("exec /app/shop serve --port=80"), User: "root"}, oci.Start{}, "/app/shop", "serve --port=80", 65532},
		{v1.Config{Entrypoint: w("tini --"), Cmd: shell("shop serve"), User: "7"}, oci.Start{}, "/usr/bin/tini -- shop", "serve", 0},
		{v1.Config{Entrypoint: w("/any.sh"), Cmd: w("shop serve"), User: "7"}, oci.Start{}, "/any.sh shop", "serve", 0},
		{v1.Config{Entrypoint: w("/forward.sh"), Cmd: w("serve"), User: "7"}, oci.Start{}, "/forward.sh", "serve", 0},
		{v1.Config{Cmd: w("/bin/sh -eo pipefail -c /app/shop"), User: "7"}, oci.Start{}, "/app/shop", "", 0},
		{v1.Config{Cmd: []string{"sh", "-ec", "shop serve"}, User: "7"}, oci.Start{}, "/usr/bin/shop", "serve", 0},
		{v1.Config{Cmd: w("sh -e /forward.sh -c shop.yml"), User: "7"}, oci.Start{}, "/usr/bin/sh -e /forward.sh", "-c shop.yml", 0},
		{v1.Config{Entrypoint: w("/app/shop"), Cmd: w("shop"), User: "7"}, oci.Start{}, "/app/shop", "shop", 0},
		{v1.Config{Cmd: w("gosu shop shop serve"), User: "7"}, oci.Start{}, "/usr/bin/gosu shop shop", "serve", 0},
		{v1.Config{Cmd: w("/app/shop"), WorkingDir: "/root"}, oci.Start{User: oci.OwnUser}, "/app/shop", "", 0},
		{v1.Config{Cmd: w("/app/shop help"), User: "7"}, oci.Start{Args: w("work")}, "/app/shop", "work", 0},
		{v1.Config{Cmd: w("/serve.sh"), User: "7"}, oci.Start{Command: w("/app/shop"), Args: w("serve")}, "/app/shop", "serve", 0},
	} {
		found, err := push(t, repository, imageOf(t, "amd64", c.config, base)).Inspect(c.given)
		t.Run(c.command, func(t *testing.T) {
			require.NoError(t, err, "%+v", c.config)
			require.Equal(t, w(c.command), found.Command)
			require.Equal(t, w(c.args), found.Args)
			require.Equal(t, c.user, found.User, c.config.User)
		})
	}
}

func TestInspect_RefusesWhatCannotWorkWithItsCause(t *testing.T) {
	t.Parallel()
	repository, base, w := newRepository(t, false), baseLayer(t), strings.Fields
	dynamic := entry{name: "app/shop", mode: 0o755, content: compile(t, "-buildmode=pie -I /lib/absent.so")}
	for cause, c := range map[string]struct {
		config v1.Config
		above  []entry
	}{
		"neither ENTRYPOINT nor CMD":        {},
		"starts with a shell command":       {config: v1.Config{Cmd: shell("shop migrate && shop serve")}},
		"does not pass its arguments":       {config: v1.Config{Cmd: w("/serve.sh")}},
		"/serve.sh does not pass":           {config: v1.Config{Entrypoint: w("/serve.sh"), Cmd: w("/app/shop")}},
		"cannot add their arguments":        {config: v1.Config{Cmd: shell("shop migrate\nshop serve")}},
		"needs /bin/bash":                   {config: v1.Config{Cmd: w("/bash.sh shop")}},
		"no program /loop":                  {config: v1.Config{Cmd: w("/loop")}},
		"may not use /root":                 {config: v1.Config{Cmd: w("shop"), WorkingDir: "/root"}},
		"its user nobody is not in":         {config: v1.Config{Cmd: w("shop"), User: "nobody"}},
		"no program /app/shop":              {v1.Config{Cmd: w("/app/shop")}, []entry{{name: "app/.wh.shop"}}},
		"none of its programs links Kesita": {v1.Config{Cmd: w("shop")}, []entry{{name: "app/shop", mode: 0o755}}},
		"is not executable":                 {v1.Config{Cmd: w("shop")}, []entry{{name: "app/shop", mode: 0o644}}},
		"needs /lib/absent.so":              {v1.Config{Cmd: w("shop")}, []entry{dynamic}},
	} {
		_, err := push(t, repository, imageOf(t, "amd64", c.config, base, layerOf(t, c.above...))).Inspect(oci.Start{})
		t.Run(cause, func(t *testing.T) { require.ErrorContains(t, err, cause) })
	}
}

func TestInspect_WarnsOfAScriptThatMigratesOrChangesTheUser(t *testing.T) {
	t.Parallel()
	repository, base := newRepository(t, false), baseLayer(t)
	warnings := func(script string) string {
		found, err := push(t, repository, imageOf(t, "amd64", v1.Config{Cmd: []string{script, "shop"}}, base)).Inspect(oci.Start{})
		require.NoError(t, err)
		return strings.Join(found.Warnings, "; ")
	}
	require.Regexp(t, "/start.sh seems to migrate.*/start.sh seems to change the user", warnings("/start.sh"))
	require.NotContains(t, warnings("/any.sh"), "seems to")
}

func TestInspect_ReadsEveryPlatformOfAnIndex(t *testing.T) {
	t.Parallel()
	repository, base := newRepository(t, false), baseLayer(t)
	index := func(onArm string) oci.Image {
		return push(t, repository, mutate.AppendManifests(empty.Index,
			mutate.IndexAddendum{Add: empty.Image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "unknown"}}}, // an attestation
			mutate.IndexAddendum{Add: imageOf(t, "amd64", v1.Config{Cmd: []string{"/app/shop"}}, base)},
			mutate.IndexAddendum{Add: imageOf(t, "arm64", v1.Config{Cmd: []string{onArm}}, base)},
		))
	}
	same := index("/app/shop")
	found, err := same.Inspect(oci.Start{})
	require.NoError(t, err)
	require.Equal(t, []string{"amd64", "arm64"}, found.Architectures)
	modules, err := same.Modules()
	require.NoError(t, err)
	require.Contains(t, modules.Path, "testdata/program")

	_, err = index("/bin/shop").Inspect(oci.Start{})
	require.ErrorContains(t, err, "start in different ways")
}
