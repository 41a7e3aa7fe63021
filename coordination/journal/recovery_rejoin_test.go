package journal_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// outage is a database with two executors, a scanner and a patient one whose lease has run out.
type outage struct {
	d             *fixture.Database
	o             *harness.Observer
	scanner, lost uuid.UUID
}

func newOutage(t *testing.T) outage {
	t.Helper()
	d := fixture.Copy(t)
	s := outage{d: d, o: harness.Watch(t, d), scanner: d.Executor(t, time.Hour.Milliseconds()), lost: d.Executor(t, time.Hour.Milliseconds())}
	s.set(t, s.scanner, `rejoins = true, registered_at = now() - interval '1 day'`)
	s.set(t, s.lost, `rejoins = true, patient = true, heartbeat_at = now() - interval '2 hours', expires_at = now() - interval '1 hour'`)
	s.o.Exec(t, `insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, executor_id, application_name, application_version, recovery_attempts,
		started_at_epoch_ms) values ('one', 'PENDING', 'order', 'orders', $1, $2, $3, 1, 1)`, s.lost.String(), fixture.Application, fixture.Version)
	return s
}

func (s outage) set(t *testing.T, executor uuid.UUID, columns string) {
	t.Helper()
	s.o.Exec(t, `update workflow_coordination.executor set `+columns+` where executor_id = $1`, executor)
}

// takeOver returns the outcome of a takeover, and checks that a scan would have tried it only if it succeeds.
func (s outage) takeOver(t *testing.T) (outcome string) {
	t.Helper()
	conn, found := s.d.As(t, s.scanner), false
	require.NoError(t, conn.QueryRow(t.Context(), `select $2::uuid in (select workflow_coordination.recovery_candidates($1, 100))`, s.scanner, s.lost).Scan(&found))
	require.NoError(t, conn.QueryRow(t.Context(), `select outcome from workflow_coordination.recover_executor($1, $2, 4, 100)`, s.scanner, s.lost).Scan(&outcome))
	require.Equal(t, outcome == "recovered", found)
	return outcome
}

func (s outage) rejoins(t *testing.T, executor uuid.UUID, away *int64) (renewed bool) {
	t.Helper()
	require.NoError(t, s.d.As(t, executor).QueryRow(t.Context(), `select exists (select from workflow_coordination.rejoin_executor($1, $2))`, executor, away).Scan(&renewed))
	return renewed
}

const attemptsOfOne = `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'one'`

func TestRejoin_RenewsOnlyAPatientLeaseThatNobodyHasEnded(t *testing.T) {
	t.Parallel()
	s := newOutage(t)
	for _, ended := range []string{`patient = false`, `vanished = 'gone'`, `culprits = '{}'`, `state = 'revoked'`, `state = 'released'`} {
		s.set(t, s.lost, ended)
		require.False(t, s.rejoins(t, s.lost, nil), ended)
		s.set(t, s.lost, `patient = true, vanished = null, culprits = null, state = 'active'`)
	}
	require.True(t, s.rejoins(t, s.lost, nil))
	require.Equal(t, "alive", s.takeOver(t))
}

func TestRejoin_APeerThatHasComeBackGivesTheOthersTimeAndThenChargesNoAttempt(t *testing.T) {
	t.Parallel()
	s := newOutage(t)
	s.set(t, s.scanner, `heartbeat_at = now() - interval '50 minutes'`)
	require.Equal(t, "alive", s.takeOver(t), "the scanner has not even renewed its own lease yet")
	require.True(t, s.rejoins(t, s.scanner, new(2*time.Hour.Milliseconds())))
	require.Equal(t, "alive", s.takeOver(t))

	s.set(t, s.scanner, `returned_at = now() - interval '13 minutes'`)

	require.Equal(t, "recovered", s.takeOver(t))
	require.Equal(t, "0", s.o.Text(t, attemptsOfOne))
	require.False(t, s.rejoins(t, s.lost, nil))
}

func TestRejoin_WithoutAnOutageALostWorkerIsTakenOverAtOnceAndCostsAnAttempt(t *testing.T) {
	t.Parallel()
	s := newOutage(t)
	require.Equal(t, "recovered", s.takeOver(t))
	require.Equal(t, "1", s.o.Text(t, attemptsOfOne))
}

func TestRejoin_ANewWorkerOnARestartedServerWaitsToo(t *testing.T) {
	t.Parallel()
	s := newOutage(t)
	s.set(t, s.lost, `timeline = 'started 1'`)
	s.set(t, s.scanner, `registered_at = now()`)
	require.Equal(t, "alive", s.takeOver(t))
	s.set(t, s.lost, `patient = false`)
	require.Equal(t, "recovered", s.takeOver(t), "this one cannot come back")
	require.Equal(t, "0", s.o.Text(t, attemptsOfOne))
}

func TestRejoin_AConnectedWorkerIsLeftAloneWhileItHoldsNoWork(t *testing.T) {
	t.Parallel()
	s := newOutage(t)
	s.set(t, s.lost, `silence_ms = 1, phase = 2`)
	_, err := s.d.As(t, s.lost).Exec(t.Context(), `select set_config('application_name', $1, false)`, "kesita:"+s.lost.String())
	require.NoError(t, err)
	s.o.Exec(t, `update dbos.workflow_status set status = 'SUCCESS'`)

	require.Equal(t, "alive", s.takeOver(t))
	var expired bool
	require.NoError(t, s.d.As(t, s.scanner).QueryRow(t.Context(), `select workflow_coordination.expire_silent($1, $2, 4, 100)`, s.scanner, s.lost).Scan(&expired))
	require.False(t, expired)

	s.o.Exec(t, `update dbos.workflow_status set status = 'PENDING'`)
	require.Equal(t, "recovered", s.takeOver(t))
}

func TestRejoin_AWorkerWithAnOpenTransactionIsNotIdle(t *testing.T) {
	t.Parallel()
	for _, sql := range []string{`select pg_current_xact_id()`, `select pg_advisory_xact_lock(1)`} {
		s := newOutage(t)
		s.o.Exec(t, `update dbos.workflow_status set status = 'SUCCESS'`)
		_, err := s.d.As(t, s.lost).Exec(t.Context(), `set application_name = 'kesita:`+s.lost.String()+`'; begin; `+sql)
		require.NoError(t, err)
		require.Equal(t, "recovered", s.takeOver(t), sql)
	}
}
