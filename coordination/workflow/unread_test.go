package workflow_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
)

// gather waits for a message on "go", takes the items until none is left, and waits on "go" again.
func gather(ctx workflow.Context, _ string) (items string, _ error) {
	if _, err := receive(ctx, ""); err != nil {
		return "", err
	}
	for {
		item, err := workflow.ReceiveOrClose[string](ctx, "item", 0)
		if errors.Is(err, workflow.ErrTimeout) {
			_, err = receive(ctx, "")
			return items, err
		} else if err != nil {
			return "", err
		}
		items += item
	}
}

func (s *site) awaitClosed(t *testing.T, id string) {
	t.Helper()
	s.Await(t, "1", `select count(*) from workflow_coordination.closed_topic where workflow_id = $1`, id)
}

// begin opens a transaction of the application on a connection of its own.
func (s *site) begin(t *testing.T, level pgx.TxIsoLevel) pgx.Tx {
	t.Helper()
	tx, err := s.d.Connect(t, s.d.APIURL).BeginTx(t.Context(), pgx.TxOptions{IsoLevel: level})
	require.NoError(t, err)
	return tx
}

func requireRepeatable(t *testing.T, err error) {
	t.Helper()
	var pg *pgconn.PgError
	require.ErrorAs(t, err, &pg)
	require.Equal(t, "40001", pg.Code)
}

func TestReceiveOrClose_RefusesLaterMessagesOnItsTopic(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.work(t, gather)
	s.submit(t, "a")
	require.NoError(t, s.client.Send(t.Context(), s.api, "a", "item", workflow.WithKey("first", "x")))
	s.send(t, "a", "")
	s.awaitClosed(t, "a")

	require.ErrorIs(t, s.client.Send(t.Context(), s.api, "a", "item", "y"), workflow.ErrEnded)
	require.ErrorIs(t, s.client.Send(t.Context(), s.api, "a", "item", workflow.WithKey("second", "y")), workflow.ErrEnded)
	require.NoError(t, s.client.Send(t.Context(), s.api, "a", "item", workflow.WithKey("first", "x")), "it was received")
	s.send(t, "a", "")
	require.Equal(t, "x", s.result(t, "a"))
}

func TestReceiveOrClose_WaitsForASenderThatIsCommitting(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.work(t, gather)
	s.submit(t, "a")
	tx := s.begin(t, pgx.ReadCommitted)
	require.NoError(t, s.client.Send(t.Context(), tx, "a", "item", "x"))
	_, err := tx.Exec(t.Context(), `set constraints workflow_coordination.check_receiver immediate`) // the first half of a commit
	require.NoError(t, err)
	s.send(t, "a", "")
	s.Await(t, "1", `select count(*) from pg_locks l join pg_database d on d.oid = l.database
		where d.datname = current_database() and l.locktype = 'advisory' and l.classid = 1801810296 and not l.granted`)

	require.NoError(t, tx.Commit(t.Context()))
	s.send(t, "a", "")
	require.Equal(t, "x", s.result(t, "a"))
}

func TestSend_DoesNotCommitAfterItsReceiverHasClosedOrEnded(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.work(t, gather)
	for _, level := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead} {
		id := string(level)
		s.submit(t, id)
		toClosed, toEnded, inTime := s.begin(t, level), s.begin(t, level), s.begin(t, level)
		require.NoError(t, s.client.Send(t.Context(), toClosed, id, "item", "x"))
		require.NoError(t, s.client.Send(t.Context(), toEnded, id, "other", "x"))
		require.NoError(t, s.client.Send(t.Context(), inTime, id, "go", ""))

		s.send(t, id, "")
		s.awaitClosed(t, id)
		requireRepeatable(t, toClosed.Commit(t.Context()))
		require.NoError(t, inTime.Commit(t.Context()))
		require.Empty(t, s.result(t, id))
		requireRepeatable(t, toEnded.Commit(t.Context()))
	}
}

func TestSend_CommitsWithACancellationOfItsReceiver(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.submit(t, "a")
	tx := s.begin(t, pgx.ReadCommitted)
	require.NoError(t, s.client.Cancel(t.Context(), tx, "a"))
	require.NoError(t, s.client.Send(t.Context(), tx, "a", "go", ""))
	require.NoError(t, tx.Commit(t.Context()))
	require.Equal(t, "CANCELLED", s.Status(t, "a"))
}

func TestReceive_GetsAMessageThatArrivesBetweenItsTimeoutAndTheEnd(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Concurrency = 2
	gate := make(chan struct{})
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		message, err := workflow.Receive[string](ctx, "go", 0)
		if err == nil || id == "fails" {
			return message, errors.Join(err, until(ctx, gate))
		}
		return "nothing", until(ctx, gate)
	})
	for _, id := range []string{"succeeds", "fails"} {
		s.submit(t, id)
		s.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = $1`, id)
		s.send(t, id, "late")
	}
	close(gate)
	require.Equal(t, "late", s.result(t, "succeeds"))
	require.Equal(t, "late", s.result(t, "fails"))
}

func TestUnreadMessages_AreLoggedOnceAndExplained(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.submit(t, "read", "left", "cancelled")
	for _, id := range []string{"read", "left", "left", "cancelled"} {
		s.send(t, id, "secret")
	}
	s.Exec(t, `insert into dbos.notifications (destination_uuid, topic, message) values ('left', 'of the SDK', '')`)
	require.NoError(t, s.client.Cancel(t.Context(), s.api, "cancelled"))
	s.work(t, receive)
	s.work(t, receive)
	s.await(t, "SUCCESS", "read", "left")

	s.Await(t, "true", `select (ended_ms >= (select max(completed_at) from dbos.workflow_status where name = 'shop.order'))::text from workflow_coordination.unread_search`)
	harness.Await(t, "both are logged", func() bool { return strings.Count(s.logged(), "messages_unread") >= 2 })
	require.Equal(t, 2, strings.Count(s.logged(), "messages_unread"))
	require.Regexp(t, `messages_unread.*"workflow_id":"left".*"messages":2,"topics":\["go","of the SDK"\]`, s.logged())
	require.NotContains(t, s.logged(), "secret")
	for id, why := range map[string]string{"read": `^it succeeded$`, "left": `left unread: 2, on the topics \["go" "of the SDK"\]`, "cancelled": `left unread: 1`} {
		e, err := inspect.Workflow(t.Context(), s.d.Connect(t, s.d.ReaderURL), id)
		require.NoError(t, err)
		require.Regexp(t, why, e.Why)
	}
}
