//go:build integration

package coordination_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/pooler"
)

// A takeover cannot see an admission that has not committed, so it must not pass one.
func TestSessionFence_ATakeoverDoesNotPassAnAdmissionInProgress(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	peer, lost, session := hold(t, d.WorkerURL), hold(t, d.WorkerURL), d.Connect(t, d.WorkerURL)
	admission, err := session.Begin(t.Context())
	require.NoError(t, err)
	_, err = admission.Exec(t.Context(), `select workflow_coordination.admit_session($1, workflow_coordination.session_start(), false)`, lost.ExecutorID)
	require.NoError(t, err)
	d.Expire(t, lost.ExecutorID)
	require.Equal(t, "busy", tryTakeover(t, peer, lost.ExecutorID))

	require.NoError(t, admission.Commit(t.Context()))
	takeOverLost(t, d, peer, lost.ExecutorID)
	require.Error(t, writeNote(t.Context(), session))
}

// A takeover leaves a pooled session alone once it has neither the worker's name nor its mark.
func TestSessionFence_APooledSessionIsEndedWhileAStatementHasRenamedIt(t *testing.T) {
	t.Parallel()
	for _, before := range []string{`select`, `discard all`, `select pg_advisory_unlock_all()`} {
		t.Run(before, func(t *testing.T) {
			t.Parallel()
			d := adoptedWithNotes(t)
			peer, lost, o, blocker := hold(t, d.WorkerURL), hold(t, d.WorkerURL), harness.Watch(t, d), d.Connect(t, d.OwnerURL)
			session := lost.Session(t, pooler.Start(t, d.WorkerURL, "session", ""))
			_, err := blocker.Exec(t.Context(), `select pg_advisory_lock(7)`)
			require.NoError(t, err)
			_, err = session.Exec(t.Context(), before)
			require.NoError(t, err)
			written := make(chan error, 1)
			go func() {
				_, err := session.Exec(t.Context(), `set local application_name = 'report'; select pg_advisory_xact_lock(7);`+aNote)
				written <- err
			}()
			o.Await(t, "1", `select count(*) from pg_stat_activity where application_name = 'report' and wait_event = 'advisory' and datname = current_database()`)

			takeOverLost(t, d, peer, lost.ExecutorID)

			require.NoError(t, blocker.Close(t.Context()))
			require.Error(t, <-written)
			require.Equal(t, "0", o.Text(t, `select count(*) from note`))
		})
	}
}
