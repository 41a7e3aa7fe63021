//go:build nightly

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/leak"
)

// Every run ends with a search of all that its workers wrote for the passwords and inputs that it planted.
func TestARunWhoseLogHoldsASecretFails(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	for text, broken := range map[string]bool{
		`{"operation":"executor_startup","reason":"started"}`: false,
		`{"fault":"cannot parse ` + leak.Secret() + `"}`:      true,
	} {
		require.NoError(t, os.WriteFile(log, []byte(text+"\n"), 0o600))
		if broken {
			require.ErrorIs(t, requireNoSecret(log), errSecret)
		} else {
			require.NoError(t, requireNoSecret(log))
		}
	}
}
