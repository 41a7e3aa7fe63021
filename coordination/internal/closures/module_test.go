package closures_test

import (
	"os/exec"
	"reflect"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/closures"
)

func TestOfApplication_CoversTheModuleHoweverTheProgramIsNamed(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"./testdata/importer", "./testdata/importer/main.go"} {
		out, err := exec.CommandContext(t.Context(), "go", "run", program).CombinedOutput()
		require.NoError(t, err, string(out))
		require.Contains(t, string(out), "github.com/kesita/platform/internal/variables.", program)
	}
}

func stepFor(text string) func() string { return func() string { return text } }

func TestIsName_KnowsAFunctionOfAHelperThatIsInlinedIntoAnAnonymousOne(t *testing.T) {
	t.Parallel()
	t.Run("an anonymous workflow", func(t *testing.T) {
		t.Parallel()
		name := runtime.FuncForPC(reflect.ValueOf(stepFor("a")).Pointer()).Name()
		require.True(t, closures.IsName(name), name)
		require.True(t, closures.IsGenerated(name), name)
		require.False(t, closures.IsName("item.1"))
	})
}
