package replay_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

func finding(id string, verdict replay.Verdict) replay.Finding {
	return replay.Finding{Versioned: journal.Versioned{WorkflowID: id, Version: "1"}, Result: replay.Result{Verdict: verdict, Reason: "why"}}
}

func write(t *testing.T, r replay.Report) (passed bool, report, summary string) {
	t.Helper()
	var out strings.Builder
	r.Settings = variables.Replay{Mode: variables.Gate, Summary: filepath.Join(t.TempDir(), "summary"), VerdictInSummary: true}
	r.Version = "1"
	passed, err := r.Write(&out)
	require.NoError(t, err)
	text, err := os.ReadFile(r.Settings.Summary)
	require.NoError(t, err)
	return passed, out.String(), string(text)
}

func TestTheSummaryOfManyMisfitsFitsIntoAContainersLastMessage(t *testing.T) {
	t.Parallel()
	findings := []replay.Finding{finding("one\npassed", replay.Misfit)}
	for i := range 1000 {
		findings = append(findings, finding(fmt.Sprint("order/", i), replay.Misfit))
	}
	passed, report, summary := write(t, replay.Report{Findings: append(findings, finding("last", replay.Fits))})
	require.False(t, passed)
	require.True(t, strings.HasPrefix(report, "fits      last  1"), "the refused ones come last")
	require.LessOrEqual(t, len(summary), 4000)
	require.Regexp(t, `^refused\nmisfit    "one\\npassed"  1  why\n(?s:.*)\nand \d+ more; .*\nreplay gate with version 1: fits 1, misfit 1001\n`, summary)
}

func TestAWorkflowThatIsSetAsideAlreadyRefusesNoDeploy(t *testing.T) {
	t.Parallel()
	parked := finding("parked", replay.Misfit)
	parked.Stopped = true
	passed, report, summary := write(t, replay.Report{Findings: []replay.Finding{parked}})
	require.True(t, passed)
	require.Contains(t, report, "misfit    parked")
	require.True(t, strings.HasPrefix(summary, "passed\n"))
}

func TestACheckThatFailsRefusesTheDeploy(t *testing.T) {
	t.Parallel()
	passed, _, summary := write(t, replay.Report{Findings: []replay.Finding{finding("one", replay.Fits)}, Err: errors.New("no database")})
	require.False(t, passed)
	require.Equal(t, "refused\nreplay gate failed: no database\n", summary)
}
