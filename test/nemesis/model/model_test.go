//go:build nightly

// Package model_test has the model checker Spin explore the protocol of lease, fence, pause and recovery, and the cap of a
// queue, and the same protocol broken in each way that is known: the one must keep every property, the others must not.
// It knows the models' texts and nothing of how the platform is built; README.md says what stands for what.
package model_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// scope is one exhaustive exploration of a model as it is.
type scope struct {
	name, about, model string
	search             search
	macros             []string
}

const (
	everyFault = "every fault"
	manyLosses = "many losses"
	oneVersion = "one queue"
	guessed    = "early takeover"
	silenced   = "a silent worker"
	moved      = "a move"
	adopted    = "admitted sessions"
	patient    = "patient executors"

	protocol = "protocol.pml"
	queue    = "queue.pml"
	early    = "early.pml"
	silent   = "silent.pml"
	move     = "move.pml"
	sessions = "sessions.pml"
	rejoin   = "rejoin.pml"
)

func models() []string { return []string{protocol, queue, early, silent, move, sessions, rejoin} }

func scopes() []scope {
	return []scope{
		{everyFault, "up to three faults of every kind", protocol, everywhere(), []string{"FAULTS=3"}},
		{manyLosses, "up to six losses, stops, forgotten claims and cancellations", protocol, everywhere(), []string{"FAULTS=6", "ENDS_ONLY"}},
		{"every fault ends", "no run goes on for ever: up to two faults of every kind", protocol, endless(), []string{"FAULTS=2"}},
		{"many losses end", "no run goes on for ever: up to five losses, stops, forgotten claims and cancellations", protocol, endless(), []string{"FAULTS=5", "ENDS_ONLY"}},
		{oneVersion, "four workflows, a limit of two, and any number of lost workers", queue, everywhere(), nil},
		{"a queue in a deploy", "the same, and each executor claims for its own version", queue, everywhere(), []string{"TWO_VERSIONS"}},
		{guessed, "three calls without an idempotency key, delayed messages, and a false takeover at any moment", early, everywhere(), nil},
		{silenced, "a takeover in two transactions, beside a worker that claims, freezes or wakes at any moment", silent, everywhere(), nil},
		{moved, "any number of moves between two versions, beside three executors, handovers and retries", move, everywhere(), nil},
		{adopted, "a revocation, beside a worker that reconnects and writes with a second login and through a pooler", sessions, everywhere(), nil},
		{patient, "renewals of leases that have run out, beside takeovers and any number of fail-overs that lose commits", rejoin, everywhere(), nil},
	}
}

// mutant is the protocol broken in one way, and the property that it breaks.
type mutant struct{ macro, about, scope, breaks string }

func mutants() []mutant {
	return []mutant{
		{"GUARD_OFF", "the guard is off", everyFault, "wroteAfterTheEnd"},
		{"GUARD_BY_NOW", "the guard compares the lease with the time at which the transaction began", everyFault, "admittedAfterExpiry"},
		{"PLAIN_REVOCATION", "a revocation is a plain update, which does not wait for a writer's lock", everyFault, "wroteAfterTheEnd"},
		{"TWO_TRANSACTIONS", "revoking and requeuing are two transactions", everyFault, "halfRecovered"},
		{"STATE_NOT_RECHECKED", "recovery does not read the state again after it has locked the row", everyFault, "terminalLeft"},
		{"COUNTED_TWICE", "recovery counts an attempt that the claim counts too", manyLosses, "countedWrong"},
		{"ANCHORED_AT_RESPONSE", "the watchdog counts from the response to a renewal", everyFault, "tookOverTheHealthy"},
		{"RELEASED_NOT_SCANNED", "released executors are not scanned", everyFault, "leftUnfinished"},
		{"NO_REFUND", "a graceful shutdown does not refund its claim", manyLosses, "quarantinedEarly"},
		{"NEIGHBOUR_PAYS", "a workflow loses an attempt although another one is known to be the culprit", manyLosses, "quarantinedEarly"},
		{"ACQUITTED_PAYS", "a workflow that passed its probation does not get its attempt back", manyLosses, "quarantinedEarly"},
		{"ROWS_WAITED_FOR", "a takeover waits for a locked workflow", everyFault, "heldUpByARow"},
		{"LIMIT=3", "quarantine after the third loss", manyLosses, "quarantinedEarly"},
		{"LIMIT=5", "quarantine after the fifth loss", manyLosses, "quarantinedLate"},
		{"SUSPECTS_STAY", "held work never returns", manyLosses, "leftUnfinished"},
		{"RENEWAL_AFTER_EXPIRY", "a renewal brings back the expired lease of an executor that is not patient", everyFault, "broughtBack"},
		{"WATCHDOG=3", "the watchdog waits as long as the lease is valid", everyFault, "tookOverTheHealthy"},
		{"BOUND=2", "a transaction may last as long as the lease minus the renewal interval", everyFault, "refusedInTime"},
		{"SESSIONS_STAY", "nobody ends the open sessions of a lost process", everyFault, "takenOverLate"},
		{"IDLE_NOT_SCANNED", "only executors that own work are scanned", everyFault, "neverRevoked"},
		{"SIGNALLED_UNLOCKED", "two workers signal a quarantine side by side", manyLosses, "signalledTwice"},
		{"MARKED_FIRST", "a quarantine is marked as signalled before its signal is written", manyLosses, "quarantineForgotten"},
		{"SETTLED_AT_MOST_ONCE", "a settlement that failed is not tried again", manyLosses, "quarantineForgotten"},
		{"CLAIMS_NOT_COUNTED", "nothing keeps two claims from the same queue apart", oneVersion, "capExceeded"},
		{"COUNTED_BY_PARTITION", "claims from two partitions do not exclude each other, although they share the queue's limit", oneVersion, "capExceeded"},
		{"COUNTER_ONLY_LOCKED", "a claim passes although its snapshot predates the commit of another claim", oneVersion, "capExceeded"},
		{"PHASES_SHRINK", "a delayed message erases the record that a call is open", guessed, "repeatedInFlight"},
		{"CHECKED_BEFORE_NOTED", "the lease is checked before the call is recorded", guessed, "repeatedInFlight"},
		{"QUIET_IN_A_CALL", "a call counts as open only once it has been sent", guessed, "repeatedInFlight"},
		{"PHASE_UNLOCKED", "the early takeover reads the record of open calls without a lock", guessed, "repeatedInFlight"},
		{"SESSIONS_KEPT", "the sessions of a silent worker are not ended", silenced, "heldUpBySilence"},
		{"LAST_NOT_SPARED", "a last attempt that was claimed after the guess is lost", silenced, "guessQuarantined"},
		{"REFUND_BEFORE_MOVE", "attempts are given back before the takeover has taken them", silenced, "falseTakeoverCharged"},
		{"MOVES_CLAIMED", "a workflow is moved although a worker has claimed it", moved, "twoOwners"},
		{"MOVES_AT_EXPIRY", "a workflow is moved when its owner's lease has expired, but has not been revoked", moved, "twoOwners"},
		{"MOVES_IN_HANDOVER", "a workflow is moved before its previous owner has let go", moved, "ranOnMisfit"},
		{"MOVE_UNLOCKED", "the conditions of a move are read without locking the workflow", moved, "twoOwners"},
		{"HISTORY_NOT_COMPARED", "a workflow is moved although its history has changed since the check", moved, "ranOnMisfit"},
		{"ONLY_LENGTH_COMPARED", "only the history's length is compared, although a retry can replace a step", moved, "ranOnMisfit"},
		{"MOVES_FINISHED", "a workflow is moved although it has finished since the check", moved, "movedFinished"},
		{"END_NOT_AWAITED", "a revocation signals the sessions, and does not wait until they are gone", adopted, "wroteAfterTheEnd"},
		{"ADMISSION_UNLOCKED", "an admission reads the lease without a lock", adopted, "wroteAfterTheEnd"},
		{"ADMITTED_WITHOUT_LEASE", "a session is admitted although the lease has ended", adopted, "wroteAfterTheEnd"},
		{"UNENDABLE_IGNORED", "a lease is revoked although one of its sessions could not be ended", adopted, "wroteAfterTheEnd"},
		{"PREPARED_IGNORED", "a revocation does not wait for a prepared transaction", adopted, "wroteAfterTheEnd"},
		{"NOT_READMITTED", "a pooled session is used again after a reset, without a new admission", adopted, "wroteAfterTheEnd"},
		{"NEXT_CLIENT_COUNTS", "a session counts as the executor's after a pooler has passed it on", adopted, "endedAStranger"},
		{"REVOKED_REJOINS", "a patient executor renews a lease that was revoked", patient, "revivedTheEnded"},
		{"GONE_REJOINS", "a patient executor renews a lease that a peer has ended early", patient, "revivedTheEnded"},
		{"REJOIN_UNLOCKED", "a late renewal reads the lease without a lock", patient, "revivedTheEnded"},
		{"CANDIDATE_TRUSTED", "a takeover does not read the expiry again after it has locked the lease", patient, "tookOverTheRenewed"},
		{"WRITERS_PASSED", "a takeover does not wait for the open write of a patient executor", patient, "wroteAfterTheEnd"},
		{"WRITES_BEFORE_CHECK", "an executor writes to another server before it has checked its runs", patient, "wroteOnLostWork"},
		{"CHECKPOINTS_NOT_CHECKED", "a run continues although the server has lost one of its checkpoints", patient, "wroteOnLostWork"},
		{"CLAIM_NOT_CHECKED", "a run continues although the server has lost its claim", patient, "twoRun"},
	}
}

// The protocol keeps every property in every reachable state, and no statement of the model is there in vain.
func TestTheProtocolKeepsEveryProperty(t *testing.T) {
	t.Parallel()
	found := make([]exploration, len(scopes()))
	t.Run("explore", func(t *testing.T) {
		for i, s := range scopes() {
			t.Run(s.name, func(t *testing.T) {
				t.Parallel()
				found[i] = explore(t, s.model, s.search, s.macros...)
				require.Empty(t, found[i].violated, s.about)
			})
		}
	})
	if t.Failed() {
		return
	}
	for _, model := range models() {
		requireReached(t, model, found)
	}
}

// requireReached fails for each statement that none of the explorations of a model executes.
func requireReached(t *testing.T, model string, found []exploration) {
	t.Helper()
	never, explorations := map[string]int{}, 0
	for i, s := range scopes() {
		if s.model != model || !slices.Equal(s.search.compiler, everywhere().compiler) {
			continue
		}
		explorations++
		for _, statement := range found[i].unreached {
			never[statement]++
		}
	}
	for statement, times := range never {
		if times == explorations && !regexp.MustCompile(`"-end-"|halfRecovered|heldUpByARow`).MatchString(statement) {
			t.Errorf("%s: no run executes %s", model, statement)
		}
	}
	if model != silent { // which has no such statement
		require.NotEmpty(t, never, "Spin names what it does not reach")
	}
}

// Each way to break it is noticed, and by the property that it is about.
func TestEveryBrokenProtocolHasACounterexample(t *testing.T) {
	t.Parallel()
	for _, m := range mutants() {
		t.Run(m.macro, func(t *testing.T) {
			t.Parallel()
			s := scopeOf(t, m.scope)
			found := explore(t, s.model, first(), append(slices.Clone(s.macros), m.macro)...)
			require.Equal(t, m.breaks, found.violated, m.about)
		})
	}
}

func scopeOf(t *testing.T, name string) scope {
	t.Helper()
	i := slices.IndexFunc(scopes(), func(s scope) bool { return s.name == name })
	require.GreaterOrEqual(t, i, 0, name)
	return scopes()[i]
}

// Every macro that the models read is that of a mutant, of a scope, or a number.
func TestEveryMutantOfTheModelIsTried(t *testing.T) {
	t.Parallel()
	tried := map[string]bool{"ENDS_ONLY": true, "FAULTS": true, "MAX_ATTEMPTS": true, "LEASE": true, "TWO_VERSIONS": true, "ROOM": true, "JOBS": true}
	for _, m := range mutants() {
		name, _, _ := strings.Cut(m.macro, "=")
		tried[name] = true
	}
	for _, model := range models() {
		text, err := os.ReadFile(filepath.Clean(model))
		require.NoError(t, err)
		for _, match := range regexp.MustCompile(`(?m)^#ifn?def (\w+)`).FindAllStringSubmatch(string(text), -1) {
			require.True(t, tried[match[1]], match[1])
		}
	}
}
