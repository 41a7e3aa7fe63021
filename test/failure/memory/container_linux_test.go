//go:build nightly

package memory_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/engine"
	"github.com/kesita/platform/worker/corpus/corpustest"
)

// The kernel holds the worker and its child to 1 GiB without swap, and must kill neither. Each peak is the highest so far.
// With `go test -tags=nightly -run '^$' -bench . -benchtime 1x ./test/failure/memory` it was 531 MiB for four texts of 64 MiB at once, and 623 MiB
// for four hostile documents after them.
func BenchmarkFourOfTheLargestDocumentsInAContainerOfOneGiB(b *testing.B) {
	s, dir := corpustest.Deploy(b), b.TempDir()
	cgroup := contain(b, dir, s.WorkerURL)
	require.Equal(b, strconv.Itoa(1<<30), cgroup("memory.max", "memory.limit_in_bytes"))
	read := func(kind string, files ...file) {
		submit(b, s, dir, files)
		var ids []string
		for _, f := range files {
			harness.Await(b, f.name+" is read or refused", func() bool { return s.Job(b, f.name).Finished() })
			require.Equal(b, f.want, s.Job(b, f.name).FailureCode, f.name)
			ids = append(ids, f.name)
		}
		var atOnce bool
		require.NoError(b, s.QueryRow(b.Context(), `select max(started_at) < min(finished_at) from corpus.job where job_id = any ($1)`, ids).Scan(&atOnce))
		require.True(b, atOnce, kind)
		require.Contains(b, cgroup("memory.events", "memory.oom_control"), "oom_kill 0")
		most, err := strconv.Atoi(cgroup("memory.peak", "memory.max_usage_in_bytes"))
		require.NoError(b, err)
		b.ReportMetric(float64(most>>20), "MiB-"+kind)
	}
	read("honest", honest("1.txt"), honest("2.txt"), honest("3.txt"), honest("4.txt"))
	read("hostile", append(hostile(), bomb())...)
}

// contain starts the worker, and returns a reader of its cgroup's files, which have a name in each version of cgroups.
func contain(b *testing.B, dir, database string) func(v2, v1 string) string {
	b.Helper()
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", dir, "github.com/kesita/platform/cmd/corpus").CombinedOutput()
	require.NoError(b, err, "%s", out)
	owner := fmt.Sprint("memory-", os.Getpid())
	name, image := owner+"-test-corpus", owner+"/empty"
	docker, giveBack, err := engine.Borrow(b.Context(), owner)
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, giveBack()) })
	_, err = docker.Feed(b.Context(), bytes.NewReader(make([]byte, 1024)), "import", "-", image) // an archive without files
	require.NoError(b, err)
	run := []string{
		"run", "--detach", "--name=" + name, "--memory=1g", "--memory-swap=1g", "--network=host", "--tmpfs=/tmp", "--volume=" + dir + ":/data:ro",
		"--env=DATABASE_URL=" + database, "--env=HTTP_ADDRESS=127.0.0.1:0", "--env=BLOB_URL=/data", "--env=DOCUMENT_TIMEOUT=10m",
	}
	for _, folder := range []string{"/bin", "/lib", "/lib64", "/usr"} { // this machine's C library, sh and cat
		if _, err := os.Stat(folder); err == nil {
			run = append(run, "--volume="+folder+":"+folder+":ro")
		}
	}
	_, err = docker.Docker(b.Context(), append(run, image, "/data/corpus")...)
	require.NoError(b, err)
	return func(v2, v1 string) string {
		text, err := docker.Docker(b.Context(), "exec", name, "sh", "-c", "cd /sys/fs/cgroup; cat "+v2+" || cat memory/"+v1)
		require.NoError(b, err)
		return text
	}
}
