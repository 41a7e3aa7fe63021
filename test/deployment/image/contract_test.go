//go:build infrastructure

package image_test

import (
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/services"
)

// One static program and a folder for temporary files: nobody can open a shell, and the process cannot change its program.
func TestAnImageHoldsOneProgramAndNoShell(t *testing.T) {
	for _, program := range programs() {
		t.Run(program, func(t *testing.T) {
			files := content(t, reference(t, program))
			require.Equal(t, []string{"/bin", "/bin/" + program, "/service", "/tmp"}, slices.Sorted(maps.Keys(files)))
			require.Zero(t, files["/bin/"+program].size, "it is only the name of the program")
			require.Equal(t, int64(0o755), files["/service"].mode)
			require.Equal(t, "0:0", files["/service"].owner)
			require.Equal(t, int64(0o1777), files["/tmp"].mode)
		})
	}
	_, err := docker.Docker(t.Context(), "run", "--rm", "--entrypoint", "sh", reference(t, "product"), "-c", "true")
	require.ErrorContains(t, err, `"sh"`)
	require.ErrorContains(t, err, "not found")
}

// The entry point is the program itself, in the form that needs no shell; who it runs as and what it is are told.
func TestAnImageSaysHowItRunsAndWhatItIs(t *testing.T) {
	for _, program := range programs() {
		config := configuration(t, reference(t, program))
		require.Equal(t, []string{"/service"}, config.Entrypoint)
		require.Equal(t, "65532:65532", config.User)
		require.Equal(t, map[string]string{
			"org.opencontainers.image.title": "kesita " + program, "org.opencontainers.image.source": "https://github.com/kesita/platform",
			"org.opencontainers.image.revision": revision, "org.opencontainers.image.version": version,
		}, config.Labels)
	}
	for program, argument := range map[string]string{"product": "--version", "corpus": "--version", "kesita": "version"} {
		said := ask(t, "run", "--rm", "--read-only", "--network", "none", reference(t, program), argument)
		require.Contains(t, said, version+" (revision "+revision)
	}
}

// An engine makes of the Dockerfile what a release makes of it, to the byte. It compiles without a cache, so it gets the smallest program.
func TestTheDockerfileMakesWhatIsReleased(t *testing.T) {
	const program, version = "provider", "1.2.3-vendored"
	folder := vendored(t, program)
	require.NoError(t, release(folder, version, program))
	ofRelease, ofDockerfile := "kesita/"+program+":v"+version, dockerfile(t, folder, version, program)
	require.Equal(t, content(t, ofRelease), content(t, ofDockerfile))
	released, built := configuration(t, ofRelease), configuration(t, ofDockerfile)
	require.Equal(t, released.Entrypoint, built.Entrypoint)
	require.Equal(t, released.User, built.User)
	require.Equal(t, released.Labels, built.Labels)
	require.Equal(t, released.Env, built.Env)
}

func TestAnEngineIsSentEachPackageOfEachProgram(t *testing.T) {
	ignore, err := os.ReadFile(root + "/.dockerignore")
	require.NoError(t, err)
	var sent []string
	for _, found := range regexp.MustCompile(`(?m)^!(.+)$`).FindAllStringSubmatch(string(ignore), -1) {
		sent = append(sent, regexp.QuoteMeta(found[1]))
	}
	packages, err := exec.CommandContext(t.Context(), "go", "list", "-C", root, "-deps", "./cmd/...").Output()
	require.NoError(t, err)
	own := regexp.MustCompile(`(?m)^github\.com/kesita/platform/(.+)$`).FindAllStringSubmatch(string(packages), -1)
	require.NotEmpty(t, own)
	for _, found := range own {
		require.Regexp(t, "^("+strings.Join(sent, "|")+")(/|$)", found[1], "add its folder to .dockerignore")
	}
}

// Whoever compiles, in a pipeline, on a machine or in a container, does it with the Go release that go.mod names. The tests of
// cmd/kesita/image show that the Dockerfile follows it.
func TestOneGoReleaseCompilesEverything(t *testing.T) {
	modules, err := os.ReadFile(root + "/go.mod")
	require.NoError(t, err)
	require.Regexp(t, `(?m)^toolchain go[0-9.]+$`, string(modules), "a pipeline would take the oldest release that the go line allows")
}

// programs are those that the repository builds images of.
func programs() []string { return append(services.Names(), "kesita", "provider") }
