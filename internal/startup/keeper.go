package startup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	nameSetting = "application_name"
	// imposedKey is where a connection keeps its imposed.
	imposedKey = "kesita.settings"
)

// imposed is what a session was given after its start.
type imposed struct {
	name     string
	settings []byte
	// provisional is set while a rollback would remove them.
	provisional bool
	// unlocked is set from a statement that releases all advisory locks until the next use.
	unlocked bool
}

// Impose gives settings to a session that has already started. If they include application_name, a Keeper can restore them.
func Impose(ctx context.Context, conn *pgconn.PgConn, settings map[string]string) error {
	text, err := json.Marshal(settings)
	if err == nil {
		_, err = apply(ctx, conn, text)
	}
	if err != nil {
		return fmt.Errorf("set the session's parameters: %w", err)
	}
	conn.CustomData()[imposedKey] = imposed{name: settings[nameSetting], settings: text, provisional: conn.TxStatus() != 'I'}
	return nil
}

// Postpone notes that a session in a failed transaction will be given settings when that transaction has ended.
func Postpone(conn *pgconn.PgConn) { conn.CustomData()[imposedKey] = imposed{provisional: true} }

// Provisional reports whether the session is still in the transaction in which it was given its settings.
func Provisional(conn *pgconn.PgConn) bool {
	wanted, _ := conn.CustomData()[imposedKey].(imposed)
	return wanted.provisional && conn.TxStatus() != 'I'
}

func apply(ctx context.Context, conn *pgconn.PgConn, settings []byte) (pid string, err error) {
	result := conn.ExecParams(ctx, sqlText("impose.sql"), [][]byte{settings}, nil, nil, nil).Read()
	if result.Err != nil {
		return "", result.Err
	}
	return string(result.Rows[0][0]), nil
}

// Keeper is a tracer that restores imposed settings before the next statement, when RESET ALL, DISCARD ALL or a rollback has removed
// them. It notices that by application_name, whose changes the server reports. Other sessions are left alone.
type Keeper struct {
	// Then is called before each use of any session, with whether it has just lost its settings or its advisory locks. After
	// an error, nothing is sent. It may be nil.
	Then func(ctx context.Context, session *pgconn.PgConn, restored bool) error
	// Failed is called with the error of a use, before its caller gets it. It may be nil.
	Failed func(session *pgconn.PgConn, err error)
}

func (k Keeper) ended(conn *pgx.Conn, err error) {
	if err != nil && k.Failed != nil {
		k.Failed(conn.PgConn(), err)
	}
}

// statementStart matches what comes before the first word of a statement.
const statementStart = `(?is)(^|;)(\s|--[^\n]*\n|/\*.*?\*/)*`

var (
	resetAndMore    = regexp.MustCompile(statementStart + `(reset|discard)\s+all\s*;[\s;]*[^\s;]`)
	endAndMore      = regexp.MustCompile(statementStart + `(rollback|abort|commit|end)\b[^;]*;[\s;]*[^\s;]`)
	errEndAndMore   = errors.New("this transaction began before the lease, so what follows its end would not be fenced; send it separately")
	errResetAndMore = errors.New("on this connection, what follows RESET ALL or DISCARD ALL would not be fenced; send it separately")
)

func (k Keeper) keep(ctx context.Context, conn *pgx.Conn, sql func() string) context.Context {
	restored, err := restore(ctx, conn.PgConn(), sql)
	if err == nil && k.Then != nil {
		err = k.Then(ctx, conn.PgConn(), restored)
	}
	if err != nil {
		return Refuse(ctx, err)
	}
	return ctx
}

func restore(ctx context.Context, session *pgconn.PgConn, sql func() string) (restored bool, err error) {
	wanted, has := session.CustomData()[imposedKey].(imposed)
	if !has {
		return false, nil
	}
	unlocked := wanted.unlocked
	wanted.provisional, wanted.unlocked = wanted.provisional && session.TxStatus() != 'I', strings.Contains(strings.ToLower(sql()), "pg_advisory_unlock_all")
	session.CustomData()[imposedKey] = wanted
	switch {
	case wanted.provisional && endAndMore.MatchString(sql()):
		return false, errEndAndMore
	case resetAndMore.MatchString(sql()):
		return false, errResetAndMore
	case session.ParameterStatus(nameSetting) == wanted.name, session.TxStatus() == 'E': // a failed transaction can only end
		return unlocked, nil
	}
	if _, err := apply(ctx, session, wanted.settings); err != nil {
		return false, fmt.Errorf("restore the session's parameters: %w", err)
	}
	return true, nil
}

func noSQL() string { return "" }

// TraceQueryStart implements pgx.QueryTracer.
func (k Keeper) TraceQueryStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	return k.keep(ctx, conn, func() string { return data.SQL })
}

// TraceQueryEnd implements pgx.QueryTracer.
func (k Keeper) TraceQueryEnd(_ context.Context, conn *pgx.Conn, data pgx.TraceQueryEndData) {
	k.ended(conn, data.Err)
}

// TraceBatchStart implements pgx.BatchTracer.
func (k Keeper) TraceBatchStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	return k.keep(ctx, conn, func() string {
		var all strings.Builder
		for _, queued := range data.Batch.QueuedQueries {
			all.WriteString(queued.SQL + ";")
		}
		return all.String()
	})
}

// TraceBatchQuery implements pgx.BatchTracer.
func (k Keeper) TraceBatchQuery(_ context.Context, conn *pgx.Conn, data pgx.TraceBatchQueryData) {
	k.ended(conn, data.Err)
}

// TraceBatchEnd implements pgx.BatchTracer.
func (k Keeper) TraceBatchEnd(_ context.Context, conn *pgx.Conn, data pgx.TraceBatchEndData) {
	k.ended(conn, data.Err)
}

// TraceCopyFromStart implements pgx.CopyFromTracer.
func (k Keeper) TraceCopyFromStart(ctx context.Context, conn *pgx.Conn, _ pgx.TraceCopyFromStartData) context.Context {
	return k.keep(ctx, conn, noSQL)
}

// TraceCopyFromEnd implements pgx.CopyFromTracer.
func (k Keeper) TraceCopyFromEnd(_ context.Context, conn *pgx.Conn, data pgx.TraceCopyFromEndData) {
	k.ended(conn, data.Err)
}

// TraceAcquireStart implements pgxpool.AcquireTracer.
func (Keeper) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	return ctx
}

// TraceAcquireEnd implements pgxpool.AcquireTracer. The connection's user may go straight to pgconn, which has no tracer.
func (k Keeper) TraceAcquireEnd(ctx context.Context, _ *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	if data.Conn == nil {
		return
	}
	if _, failed := k.keep(ctx, data.Conn, noSQL).(refusal); failed {
		_ = data.Conn.Close(ctx)
	}
}

// Refuse returns a context that has already ended. If a tracer returns it, pgx sends nothing and fails with reason.
func Refuse(ctx context.Context, reason error) context.Context {
	ended, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	cancel(reason)
	return refusal{ended, reason}
}

type refusal struct {
	context.Context
	reason error
}

// Err implements context.Context.
func (r refusal) Err() error { return r.reason }
