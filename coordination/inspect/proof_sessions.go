package inspect

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// briefLease is the length, in milliseconds, of a lease that lasts for one statement even on a busy server.
const briefLease = 1000

// proveSessions tests the fence of an adopted database. One session plays a worker with an open transaction.
// Another plays its peer, in a transaction that is rolled back, so that the registry does not change.
func (e *examination) proveSessions(ctx context.Context, workerURL string) error {
	var sessions [2]pgx.Tx
	for i := range sessions {
		conn, err := e.connect(ctx, workerURL)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() //nolint:gocritic // both are needed until the function returns
		if err := e.checkWorkerSession(ctx, conn); err != nil {
			return err
		}
		if sessions[i], err = conn.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}); err != nil {
			return err
		}
	}
	s := sessionTrial{e: e, worker: sessions[0], peer: sessions[1], live: uuid.New(), lost: uuid.New()}
	return s.run(ctx)
}

// sessionTrial is one test of the fence of an adopted database.
type sessionTrial struct {
	e            *examination
	worker, peer pgx.Tx
	live, lost   uuid.UUID
}

func (s sessionTrial) run(ctx context.Context) error {
	var pid int32
	var started *time.Time
	var transaction string
	if err := s.worker.QueryRow(ctx, queries.Get("begin_writing")).Scan(&pid, &started, &transaction); err != nil {
		return err
	}
	application, released := s.e.target.application, uuid.New()
	setUp := &pgx.Batch{}
	setUp.Queue(queries.Get("admits_sessions"))
	setUp.Queue(queries.Get("register"), s.live, application, longestLease, longestWrite)
	setUp.Queue(queries.Get("register"), released, application, longestLease, longestWrite)
	setUp.Queue(queries.Get("release"), released)
	setUp.Queue(queries.Get("admit_other"), s.lost, application, briefLease, pid, started)
	setUp.Queue(queries.Get("expire"), s.lost)
	if err := s.peer.SendBatch(ctx, setUp).Close(); err != nil {
		return err
	}
	err := errors.Join(s.admit(ctx, "a valid executor", s.live, ""), s.admit(ctx, "an unknown executor", uuid.New(), "KF003"),
		s.admit(ctx, "a released executor", released, "KF002"), s.admit(ctx, "an expired executor", s.lost, "KF001"))
	if err == nil {
		err = s.revoke(ctx, pid, transaction)
	}
	if err != nil {
		return err
	}
	return s.admit(ctx, "a revoked executor", s.lost, "KF002")
}

// admit asks for the admission of the peer's session. want is the SQLSTATE of the refusal, or empty if there must be none.
func (s sessionTrial) admit(ctx context.Context, name string, executor uuid.UUID, want string) error {
	savepoint, err := s.peer.Begin(ctx)
	if err != nil {
		return err
	}
	got := ""
	_, err = savepoint.Exec(ctx, queries.Get("admit"), executor)
	if refusal, refused := errors.AsType[*pgconn.PgError](err); refused {
		got = refusal.Code
	} else if err != nil {
		return err
	}
	if got != want {
		s.fail("a session of " + name + " was " + verdict(got, want))
	} else if want != "" {
		s.e.proof.Refusals++
	}
	return savepoint.Rollback(ctx)
}

// revoke takes over the lost executor, whose session has this process ID and this open transaction.
func (s sessionTrial) revoke(ctx context.Context, pid int32, transaction string) error {
	var revoked, rolledBack bool
	for began := time.Now(); !revoked; {
		if time.Since(began) > s.e.timing.Statement {
			return errNotProven("an expired executor could not be revoked")
		}
		err := s.peer.QueryRow(ctx, queries.Get("revoke"), s.live, s.lost).Scan(&revoked)
		if err == nil && !revoked {
			_, err = s.peer.Exec(ctx, queries.Get("end_other"), pid)
		}
		if err != nil {
			return err
		}
	}
	if err := s.peer.QueryRow(ctx, queries.Get("rolled_back"), transaction).Scan(&rolledBack); err != nil {
		return err
	}
	if rolledBack {
		s.e.proof.Refusals++
	} else {
		s.fail("a transaction of a revoked executor could still commit")
	}
	return nil
}

func (s sessionTrial) fail(detail string) {
	s.e.add(Finding{Check: Fence, Severity: Error, Object: s.e.target.application, Count: 1, Detail: detail})
}
