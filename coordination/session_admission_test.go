package coordination_test

import (
	"testing"

	"github.com/stretchr/testify/require"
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
