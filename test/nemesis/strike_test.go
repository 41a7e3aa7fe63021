//go:build nightly

package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/internal/supervise"
	"github.com/kesita/platform/test/harness"
)

func TestAKindOfFaultThatHitNothingIsStruckAgain(t *testing.T) {
	t.Parallel()
	history, err := record(filepath.Join(t.TempDir(), "history"))
	require.NoError(t, err)
	defer func() { require.NoError(t, history.close()) }()
	away, running := &replica{}, &replica{process: supervise.Process{Program: "sleep", Args: []string{"600"}, Log: os.DevNull}}
	running.process.Start()
	defer running.dismiss()
	harness.Await(t, "the process runs", func() bool { return running.signal(syscall.SIGCONT) })

	k := &striker{o: small(), crew: crew{away, running}, history: history, struck: map[string]int{}}
	require.NoError(t, k.run(t.Context(), []strike{{Kind: freeze, Replica: 0}}))
	require.Equal(t, map[string]int{freeze: 1}, k.struck)
}
