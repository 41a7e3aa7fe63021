//go:build nightly

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The pooler is also looked for outside the PATH, so a test cannot hide it. One that cannot start takes the same way.
func TestSite_NamesAPoolerThatDoesNotStartAndCloses(t *testing.T) {
	programs := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(programs, "pgbouncer"), nil, 0o755))
	t.Setenv("PATH", programs+":"+os.Getenv("PATH"))
	s, err := newSite(t.Context(), "", true)
	require.NotNil(t, s, "%v", err)
	require.NotPanics(t, func() { s.close(t.Context()) })
	require.ErrorContains(t, err, "start pgbouncer")
}
