package replay

import (
	"bytes"
	"context"
	_ "embed" // the SQL
	"encoding/binary"
	"io"
	"log/slog"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed queries.sql
var queries sqlfile.Queries

// protectedKey marks a connection that Protect has made read-only.
const protectedKey = "kesita.protected"

// Protect makes the sessions of a process that only replays read-only. The application's start-up code
// runs in such a process too. Its schema changes are left out and logged; see withoutSchemaChanges. The server
// refuses every other write, and the error is made to name the check. The pool also needs a Tracer.
func Protect(config *pgx.ConnConfig, log *event.Log) {
	next, build := config.AfterConnect, config.BuildFrontend
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if next != nil {
			if err := next(ctx, conn); err != nil {
				return err
			}
		}
		conn.CustomData()[protectedKey] = true
		return conn.Exec(ctx, queries.Get("read_only")).Close()
	}
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		return build(&explainer{server: r}, skipper{w, log})
	}
}

// LogSkip logs that something was left out of the start-up of a check.
func LogSkip(log *event.Log, what string) {
	log.Warn(context.Background(), event.Startup, event.WriteSkipped, slog.String("fault", "the replay check has skipped: "+what))
}

const headerSize = 5 // the type, and a length that includes its own four bytes

// skipper rewrites the statements that a client sends. pgx writes only whole messages.
type skipper struct {
	server io.Writer
	log    *event.Log
}

// Write implements io.Writer.
func (s skipper) Write(p []byte) (int, error) {
	sent := slices.Clone(p)
	for rest := sent; len(rest) > headerSize && rest[0] != 0; { // the first message of a connection has no type
		size := min(1+int(binary.BigEndian.Uint32(rest[1:])), len(rest))
		if field, isSQL := map[byte]int{'Q': 0, 'P': 1}[rest[0]]; isSQL {
			withoutSchemaChanges(bytes.SplitN(rest[headerSize:size], []byte{0}, 3)[field], func(what string) { LogSkip(s.log, what) })
		}
		rest = rest[size:]
	}
	return s.server.Write(sent)
}

// Unwrap lets package pgwrite find the connection.
func (s skipper) Unwrap() io.Writer { return s.server }

// explainer passes on the server's messages, and adds the cause to the refusal of a write.
type explainer struct {
	server io.Reader
	// partial is the message that is being received. A deadline may interrupt that at any point.
	partial bytes.Buffer
	// complete is what the next calls of Read return.
	complete bytes.Buffer
}

// Read implements io.Reader.
func (e *explainer) Read(p []byte) (int, error) {
	for e.complete.Len() == 0 {
		missing := headerSize - e.partial.Len()
		if missing <= 0 {
			missing = 1 + int(binary.BigEndian.Uint32(e.partial.Bytes()[1:])) - e.partial.Len()
		}
		if missing <= 0 {
			e.complete.Write(explained(e.partial.Bytes()))
			e.partial.Reset()
		} else if _, err := io.CopyN(&e.partial, e.server, int64(missing)); err != nil {
			return 0, err
		}
	}
	return e.complete.Read(p)
}

func explained(message []byte) []byte {
	const readOnly = "25006"
	var refusal pgproto3.ErrorResponse
	if message[0] == 'E' && refusal.Decode(message[headerSize:]) == nil && refusal.Code == readOnly {
		runfence.NoteRefusal()
		refusal.Message = onlyChecks + " (KESITA_REPLAY), so it writes nothing: " + refusal.Message
		message, _ = refusal.Encode(nil) // it is too short to fail
	}
	return message
}

// Tracer is for the application's pools. It keeps the SDK from setting up a data source, refuses any other
// statement of a replay, and keeps a protected session read-only.
type Tracer struct {
	// OnlySDK says that its caller passes on nothing but the SDK's statements, on sessions that can write. Those
	// that are no reads are refused.
	OnlySDK bool
}

// TraceQueryStart implements pgx.QueryTracer.
func (t Tracer) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if session := conn.PgConn(); session.CustomData()[protectedKey] == true && session.ParameterStatus("default_transaction_read_only") == "off" &&
		session.Exec(ctx, queries.Get("read_only")).Close() != nil { // after set_config
		return runfence.Refuse(ctx)
	}
	if t.OnlySDK && undocumented.IsRead(q.SQL) || !t.OnlySDK && undocumented.CalledBySDK() {
		undocumented.AssumeCompletionTable(q.SQL, q.Args)
	} else if run, _ := runfence.From(ctx); run.Ended() {
		return runfence.Refuse(ctx)
	}
	return ctx
}

// TraceQueryEnd implements pgx.QueryTracer.
func (Tracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}
