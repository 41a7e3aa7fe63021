package undocumented

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/internal/startup"
)

// The SDK has one goroutine for each queue, which polls and then sleeps for the queue's polling interval. It offers no way to wake that
// goroutine. So Kesita makes the sleep very short, and holds each poll back until there is a reason for it.

// RunnerCall is what the SDK's queue runner is doing when it uses the pool.
type RunnerCall int

// The calls of the queue runner.
const (
	// NoRunnerCall is any other use of the pool.
	NoRunnerCall RunnerCall = iota
	// ReadingQueues reads the configuration of the queues, once a second.
	ReadingQueues
	// ListingPartitions begins a poll of a partitioned queue.
	ListingPartitions
	// Dequeuing is a poll of a queue, or of one of its partitions.
	Dequeuing
)

// CurrentRunnerCall tells a tracer of the SDK's pool whether the queue runner is its caller, and why.
//
// It relies on the names of three functions of the SDK, and on each queue being polled from one goroutine. ReadingQueues is recognised in
// the same way as the polls, so a release with other names would simply keep the configured polling interval.
func CurrentRunnerCall() RunnerCall { return runnerCalls.ofCaller(runnerCallOf) }

var runnerCalls stackMemo[RunnerCall] //nolint:gochecknoglobals // a cache of what follows from the program's code

func runnerCallOf(frames *runtime.Frames) RunnerCall {
	for {
		frame, more := frames.Next()
		switch {
		case strings.HasSuffix(frame.Function, "sysdb.(*SysDB).DequeueWorkflows"):
			return Dequeuing
		case strings.HasSuffix(frame.Function, "sysdb.(*SysDB).GetQueuePartitions"):
			return ListingPartitions
		case strings.HasSuffix(frame.Function, "dbos.(*queueRunner).queuesToListen"):
			return ReadingQueues
		case !more:
			return NoRunnerCall
		}
	}
}

const pollingColumn = " polling_interval_sec,"

// ReadIntervalAs makes a ListQueues statement return an SQL expression in place of each queue's polling interval. Call it from
// pgx.QueryTracer.TraceQueryStart, with the arguments that it was given. The table keeps the configured interval, which is what workers of
// older releases must go on reading. In the expression, $pauses stands for the JSON form of pauses.
//
// It relies on the name of the column, on the statement having an argument, and on pgx looking for a pgx.QueryRewriter in the same slice
// that it showed to the tracer. If any of that changed, the SDK would poll at the configured interval.
func ReadIntervalAs(args []any, expression string, pauses any) {
	if len(args) > 0 {
		args[0] = intervalRewriter{args: slices.Clone(args), expression: expression, pauses: pauses}
	}
}

type intervalRewriter struct {
	args       []any
	expression string
	pauses     any
}

// RewriteQuery implements pgx.QueryRewriter.
func (r intervalRewriter) RewriteQuery(_ context.Context, _ *pgx.Conn, sql string, _ []any) (string, []any, error) {
	const placeholder = "$pauses"
	sql = strings.Replace(sql, pollingColumn, " "+r.expression+"\n,", 1)
	if !strings.Contains(sql, placeholder) {
		return sql, r.args, nil
	}
	text, err := json.Marshal(r.pauses) // as text, which every query mode of pgx can send
	args := append(slices.Clone(r.args), string(text))
	return strings.ReplaceAll(sql, placeholder, fmt.Sprintf("$%d", len(args))), args, err
}

// ListPartitionsAs replaces a ListPartitions statement by one in which $original stands for the SDK's. Call it like ReadIntervalAs.
//
// It relies on the statement having one column, and the queue as its first argument. If the statement were no longer
// recognised, the SDK would visit every partition.
func ListPartitionsAs(args []any, statement string) {
	if len(args) > 0 {
		args[0] = listRewriter{args: slices.Clone(args), statement: statement}
	}
}

type listRewriter struct {
	args      []any
	statement string
}

// RewriteQuery implements pgx.QueryRewriter.
func (r listRewriter) RewriteQuery(_ context.Context, _ *pgx.Conn, sql string, _ []any) (string, []any, error) {
	return strings.Replace(r.statement, "$original", sql, 1), r.args, nil
}

// SkipPartition returns a context with which the poll of one partition fails before it gets a connection. Return it from
// pgxpool.AcquireTracer.TraceAcquireStart.
//
// It relies on the SDK going on to the next partition in silence when a lock is not available. If that changed, the SDK would log errors.
func SkipPartition(ctx context.Context) context.Context {
	return startup.Refuse(ctx, &pgconn.PgError{Severity: "ERROR", Code: "55P03", Message: "the queue is full"})
}
