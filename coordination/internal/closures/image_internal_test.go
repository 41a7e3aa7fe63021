package closures

import (
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"
)

// A dependency may have helpers that run anonymous steps, and no workflow.
func TestStepCallers_FindsEachFunctionThatRunsAStep(t *testing.T) {
	t.Parallel()
	var names []string
	for _, helper := range []func(dbos.Context){
		func(ctx dbos.Context) { _, _ = dbos.RunAsStep[int](ctx, nil) },
		func(ctx dbos.Context) { _, _ = dbos.Go[string](ctx, nil) },
		func(ctx dbos.Context) { _, _ = dbos.RunAsTransaction[bool](ctx, nil, nil) },
	} {
		names = append(names, runtime.FuncForPC(reflect.ValueOf(helper).Pointer()).Name())
	}
	require.ElementsMatch(t, names, running().stepCallers())
}

func constantStep(text string) func() string { return func() string { return text } }

func TestCompare_TheInlinedCopiesOfAFunctionAreNotItsSiblings(t *testing.T) {
	t.Parallel()
	outer := constantStep("a")
	t.Run("an anonymous workflow", func(t *testing.T) {
		t.Parallel()
		record := recordOf(describe(func(name string) bool { return strings.Contains(name, "constantStep") }))
		for _, step := range []func() string{outer, constantStep("b")} {
			name := runtime.FuncForPC(reflect.ValueOf(step).Pointer()).Name()
			require.Equal(t, Unchanged, record.Compare(name), name)
		}
	})
}
