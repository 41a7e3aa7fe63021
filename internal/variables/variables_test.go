package variables_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/variables"
)

func TestAll_DurationsAgreeWithPackageTiming(t *testing.T) {
	t.Parallel()
	stated := map[string][]time.Duration{} // the default, and those in the accepted values
	for _, v := range variables.All() {
		for word := range strings.FieldsSeq(v.Default + " " + v.Accepts) {
			if d, err := time.ParseDuration(strings.TrimSuffix(word, ",")); err == nil {
				stated[v.Name] = append(stated[v.Name], d)
			}
		}
	}
	require.Equal(t, map[string][]time.Duration{
		variables.DrainTime:   {timing.Production().Drain(), 0, timing.Production().StepExecute},
		variables.SilenceTime: {timing.Silence, timing.ShortestSilence, timing.LongestLease, 0},
	}, stated)
}

func TestAll_ListsForAWorkerExactlyWhatItReads(t *testing.T) {
	t.Parallel()
	var read []variables.Variable
	for _, v := range variables.All() {
		if w, faults := variables.ReadWorker([]string{v.Name + "=%"}); len(faults) > 0 || !assert.ObjectsAreEqual(variables.Worker{}, w) {
			read = append(read, v)
		}
	}
	require.Equal(t, variables.Of(variables.ByWorker), read)
}

func TestAll_ADefaultHasTheEffectOfAnUnsetVariable(t *testing.T) {
	t.Parallel()
	var environ []string
	for _, v := range variables.All() {
		environ = append(environ, v.Name+"="+v.Default)
	}
	w, faults := variables.ReadWorker(environ)
	require.Empty(t, faults)
	w.DrainTime, w.SilenceTime = nil, nil // their defaults come from package timing
	require.Equal(t, variables.Failures{Percent: 25, Minimum: 5, Minutes: 10}, w.Failures, "as in the SQL function failure_settings")
	w.Failures = variables.Failures{}
	require.Zero(t, w)
}

func TestLookup_TrimsTheLastEntryOfTheName(t *testing.T) {
	t.Parallel()
	environ := []string{"KESITA_REPLAY=check", "KESITA_REPLAY= gate\n", "KESITA_REPLAY_DOUBTFUL=accept"}
	require.Equal(t, "gate", variables.Lookup(environ, variables.ReplayMode))
	require.Empty(t, variables.Lookup(environ, variables.DrainTime))
}

func TestReadWorker_ReadsEachVariable(t *testing.T) {
	t.Parallel()
	w, faults := variables.ReadWorker([]string{
		"KESITA_INSTALLATION=shop/live", "KESITA_DRAIN_TIME=90s", "KESITA_SILENCE_TIME=0s", "KESITA_EARLIER_VERSION=true",
		"KESITA_MOVE_WORKFLOWS=1", "KESITA_KEPT_VERSIONS=a, b,,", "KESITA_REPLAY=gate", "KESITA_REPLAY_DOUBTFUL=accept",
		"KESITA_REPLAY_SUMMARY=summary.txt", "KESITA_REPLAY_VERDICT=summary",
	})
	require.Empty(t, faults)
	require.Equal(t, variables.Worker{
		Installation: "shop/live", DrainTime: new(90 * time.Second), SilenceTime: new(time.Duration(0)), Earlier: true,
		Replay: variables.Replay{
			Mode: variables.Gate, Kept: []string{"a", "b"}, AcceptDoubts: variables.AllDoubts, Summary: "summary.txt", VerdictInSummary: true, WorkersMove: true,
		},
	}, w)
}

func TestReadWorker_ReadsKindsOfDoubt(t *testing.T) {
	t.Parallel()
	w, faults := variables.ReadWorker([]string{"KESITA_REPLAY_DOUBTFUL=unchecked, field,anonymous"})
	require.Empty(t, faults)
	require.Equal(t, variables.DoubtAnonymous|variables.DoubtField|variables.DoubtUnchecked, w.Replay.AcceptDoubts)
	require.Equal(t, "anonymous,field,unchecked", w.Replay.AcceptDoubts.String())
	require.False(t, variables.AllDoubts.Has(variables.EarlyEnd))
}

func TestReadWorker_ReportsEachInvalidVariable(t *testing.T) {
	t.Parallel()
	var all []string
	for entry, want := range map[string]string{
		"KESITA_INSTALLATION=my shop":   "KESITA_INSTALLATION must consist of",
		"KESITA_EARLIER_VERSION=yes":    "KESITA_EARLIER_VERSION must be true or false",
		"KESITA_REPLAY_DOUBTFUL=field,": "KESITA_REPLAY_DOUBTFUL must be refuse, accept, or some of these",
		"KESITA_REPLAY=chek":            "KESITA_REPLAY must be one of: check, gate, move",
		"KESITA_REPLAY_VERDICT=summary": "KESITA_REPLAY_VERDICT=summary needs KESITA_REPLAY_SUMMARY",
	} {
		_, faults := variables.ReadWorker([]string{entry})
		require.Len(t, faults, 1, entry)
		require.ErrorIs(t, faults[0], variables.ErrConfiguration)
		require.ErrorContains(t, faults[0], want)
		all = append(all, entry)
	}
	_, faults := variables.ReadWorker(all)
	require.Len(t, faults, len(all))
}

func TestReadWorker_LeavesAnInvalidDurationToTheCaller(t *testing.T) {
	t.Parallel()
	w, faults := variables.ReadWorker([]string{"KESITA_DRAIN_TIME=90"})
	require.Empty(t, faults)
	require.Negative(t, *w.DrainTime)
}

func TestReadLogFormat_AcceptsOnlyJSON(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{"": false, "json": true} {
		json, err := variables.ReadLogFormat([]string{"KESITA_LOG_FORMAT=" + value})
		require.NoError(t, err)
		require.Equal(t, want, json)
	}
	_, err := variables.ReadLogFormat([]string{"KESITA_LOG_FORMAT=text"})
	require.ErrorIs(t, err, variables.ErrConfiguration)
}

func TestReadServices_SplitsAtCommasAndSpaces(t *testing.T) {
	t.Parallel()
	require.Equal(t, []string{"shop", "billing", "mail"}, variables.ReadServices(map[string]string{"KESITA_SERVICES": "Shop, billing mail\n"}))
}

func TestReadTrustNetwork_NeedsTheWordTrue(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]bool{"true": true, "": false, "false": false, "1": false} {
		require.Equal(t, want, variables.ReadTrustNetwork(map[string]string{"KESITA_TRUST_NETWORK": value}), value)
	}
}

// A replay job whose template has left the variable blank must not become a worker.
func TestReadWorker_RefusesABlankMode(t *testing.T) {
	t.Parallel()
	for _, name := range []string{variables.ReplayMode, variables.EarlierVersion, variables.MoveWorkflows, variables.ReplayDoubtful} {
		_, faults := variables.ReadWorker([]string{name + "= \n"})
		require.Len(t, faults, 1, name)
	}
}
