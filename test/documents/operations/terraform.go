package operations

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// lockNotice is a line that Terraform adds to its standard output when it is slow to lock or unlock the state.
var lockNotice = regexp.MustCompile(`(?m)^(Acquiring|Releasing) state lock\..*$`)

// Evaluate returns, as JSON, the value of an expression in a configuration that needs no provider. The flags are those of terraform console.
func Evaluate(t testing.TB, folder, expression string, flags ...string) []byte {
	t.Helper()
	command := exec.CommandContext(t.Context(), "terraform", append([]string{"console", "-no-color"}, flags...)...)
	command.Dir, command.Stdin = folder, strings.NewReader("jsonencode("+expression+")\n")
	command.Env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+os.DevNull, "CHECKPOINT_DISABLE=1")
	var stderr bytes.Buffer
	command.Stderr = &stderr
	out, err := command.Output()
	require.NoError(t, err, "%s%s", out, &stderr)
	require.Empty(t, stderr.String())
	var encoded string
	require.NoError(t, json.Unmarshal(lockNotice.ReplaceAll(out, nil), &encoded), "%s", out)
	return []byte(encoded)
}
