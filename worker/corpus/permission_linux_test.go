//go:build nightly

package corpus_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/corpus/corpustest"
	"github.com/kesita/platform/worker/corpus/index"
)

func TestTheDocumentsOfASubfolderThatBecameUnreadableStay(t *testing.T) {
	t.Parallel()
	s := corpustest.Deploy(t)
	dir := folder(t, map[string]string{"open": "open\n\nword", "gone": "gone\n\nword", "private/deep": "deep\n\nword"})
	var unprivileged []string
	if os.Geteuid() == 0 {
		unprivileged = []string{"setpriv", "--inh-caps=-dac_override,-dac_read_search", "--bounding-set=-dac_override,-dac_read_search"}
	}
	startThrough(t, unprivileged, "DATABASE_URL="+s.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0", "BLOB_URL="+dir)
	require.Equal(t, 3, ended(t, s, submitted(t, s, corpus.Request{Source: dir}).JobID).Indexed)

	require.NoError(t, os.Remove(dir+"/gone"))
	require.NoError(t, os.Chmod(dir+"/private", 0))
	t.Cleanup(func() { _ = os.Chmod(dir+"/private", 0o755) })
	job := ended(t, s, submitted(t, s, corpus.Request{Source: dir}).JobID)
	require.Equal(t, []any{index.Done, 1, 1}, []any{job.State, job.Refused, job.Removed})
	require.ElementsMatch(t, []string{"open", "deep"}, titles(t, s, "word"))
}
