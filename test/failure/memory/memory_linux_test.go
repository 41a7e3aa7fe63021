//go:build nightly

// Package memory_test measures a corpus worker with the default settings that is given the largest documents.
package memory_test

import (
	"bytes"
	"compress/zlib"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/corpus/corpustest"
	"github.com/kesita/platform/worker/corpus/index"
	"github.com/kesita/platform/worker/corpus/source"
	"github.com/kesita/platform/worker/document/refusal"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func largest(piece string) string { return strings.Repeat(piece, source.DefaultLimit/len(piece)) }

// pdf has so many pages, each with the content so many times. PDFium finds the objects without their table.
func pdf(pages, times int, content string) string {
	var packed bytes.Buffer
	packer := zlib.NewWriter(&packed)
	_, _ = packer.Write([]byte(content))
	_ = packer.Close()
	return fmt.Sprintf(`%%PDF-1.4
1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj
2 0 obj <</Type/Pages/Count %d/Kids[%s]>> endobj
3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents[%s]/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>> endobj
4 0 obj <</Filter/FlateDecode/Length %d>> stream
%s
endstream endobj
trailer <</Root 1 0 R>>
`, pages, strings.Repeat("3 0 R ", pages), strings.Repeat("4 0 R ", times), packed.Len(), packed.Bytes())
}

type file struct {
	name, bytes string
	want        refusal.Code
}

// honest has few words: they cost time and no memory.
func honest(name string) file {
	return file{name, largest("harbour " + strings.Repeat("=", 1000) + "\n\n"), ""}
}

func hostile() []file {
	const reopened = "<p><b><i><u><s><em><tt><big><code><font><small>" // the parser makes these anew in each paragraph
	return []file{
		{"elements.html", largest("<p>a"), refusal.TooComplex},
		{"formatting.html", reopened + largest("<p>a")[len(reopened):], refusal.TooComplex},
		{"nested.xml", largest("<a>"), refusal.TooComplex},
	}
}

func bomb() file {
	return file{"bomb.pdf", pdf(11, 200, strings.Repeat(" ", 8<<20)), refusal.TooComplex}
}

// submit makes a job of each file, with the file's name as its ID.
func submit(t testing.TB, s corpustest.Service, dir string, files []file) {
	t.Helper()
	client, err := workflow.OpenClient(t.Context(), s.APIURL, corpus.Application, corpus.Version)
	require.NoError(t, err)
	for _, f := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, f.name), []byte(f.bytes), 0o600))
	}
	for _, f := range files {
		_, err := corpus.Submit(t.Context(), s, client, corpus.Request{ID: f.name, Source: f.name})
		require.NoError(t, err)
	}
}

// peak is the most memory that a process has held, in MiB; 0 when it is gone.
func peak(pid any) (size int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%v/status", pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &size)
	return size >> 10
}

func children(parent int) (pids []string) {
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file)
		if fields := strings.Fields(string(stat)); len(fields) > 3 && fields[3] == fmt.Sprint(parent) {
			pids = append(pids, fields[0])
		}
	}
	return pids
}

// The peaks of the worker and of its child are added, although they are not at the same time.
func TestFourOfTheLargestDocumentsAtOnceStayWithinOneGiB(t *testing.T) {
	s, dir := corpustest.Deploy(t), t.TempDir()
	worker := harness.StartProgram(t, "github.com/kesita/platform/cmd/corpus",
		[]string{"DATABASE_URL=" + s.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0", "BLOB_URL=" + dir, "DOCUMENT_TIMEOUT=10m"})
	worker.AwaitReady(t)
	child, last := 0, ""
	read := func(files ...file) {
		submit(t, s, dir, files)
		for _, f := range files {
			var job index.Job
			harness.Await(t, f.name+" is read or refused", func() bool {
				if peak(last) == 0 {
					last = strings.Join(children(worker.PID()), "")
				}
				child, job = max(child, peak(last)), s.Job(t, f.name)
				return job.Finished()
			})
			t.Log(f.name, job.State, job.FinishedAt.Sub(job.CreatedAt))
			require.Equal(t, f.want, job.FailureCode, "%s: %s", f.name, job.FailureDetail)
		}
	}
	read(append(hostile(), honest("honest.txt"))...)
	read(file{"book.pdf", pdf(50, 1, "BT /F 12 Tf 50 700 Td (Pilots board at dawn.) Tj ET"), ""})
	read(file{"scan.pdf", pdf(1, 1, "0 0 9 9 re f"), refusal.Unsupported})
	read(bomb())
	read(file{"after.txt", "The worker lives.", ""})

	own := peak(worker.PID())
	t.Logf("the worker held %d MiB at most, its child %d MiB", own, child)
	require.Positive(t, min(own, child))
	require.Less(t, own+child, 1024)

	orphans := children(worker.PID())
	require.Len(t, orphans, 1)
	worker.Kill(t)
	harness.Await(t, "the child has ended with its worker", func() bool { return peak(orphans[0]) == 0 })
}
