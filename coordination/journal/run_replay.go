package journal

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/internal/runfence"
)

// Streamer is a Store that handles long histories and large values with bounded memory. Database
// implements it.
type Streamer interface {
	// History is like Store.Past, but returns the size of the checkpoints instead of their content.
	History(ctx context.Context, id string) (Past, HistorySize, error)
	// Checkpoints returns a page of about 1 MiB of checkpoints, starting at step from, and the step
	// at which the next page starts. After the last checkpoint the page is empty.
	Checkpoints(ctx context.Context, id string, from int) (page map[int]Record, next int, err error)
	// Succeed ends a workflow with the given output. It may return ErrTaken.
	Succeed(ctx context.Context, id string, output json.RawMessage) error
}

// Continuer is a Tx that can restart a workflow with a fresh history. The transactions of both
// implementations of Store implement it.
type Continuer interface {
	// Continue replaces the workflow's input, makes first its only checkpoint, deletes the messages
	// that it has received, and puts it back into its queue. It may return ErrTaken.
	Continue(ctx context.Context, id string, input json.RawMessage, first Record) error
}

// HistorySize measures a workflow's checkpoints.
type HistorySize struct {
	// Steps is the number of the last checkpoint plus one.
	Steps int
	// Bytes is the sum of Record.Size, and Largest the size of the largest result.
	Bytes, Largest int64
}

// Size is what the checkpoint adds to a history: the bytes of its name and of its result or error.
func (r Record) Size() int64 {
	value, failure := base64.StdEncoding.EncodedLen(len(r.Value)), ""
	if r.Err != nil {
		value, failure = len(noValue), r.encodeError()
	}
	return int64(len(r.Name) + base64.StdEncoding.DecodedLen(value) + base64.StdEncoding.DecodedLen(len(failure)))
}

// History implements Streamer.
func (d Database) History(ctx context.Context, id string) (p Past, size HistorySize, err error) {
	var own bool
	err = d.Pool.QueryRow(ctx, runQueries.Get("history_size"), d.Executor, id).Scan(&own, &size.Steps, &size.Bytes, &size.Largest, &p.Wait, &p.Now)
	switch {
	case err != nil:
		return p, size, fmt.Errorf("read history: %w", err)
	case !own:
		return p, size, ErrTaken
	}
	return p, size, nil
}

// Checkpoints implements Streamer.
func (d Database) Checkpoints(ctx context.Context, id string, from int) (page map[int]Record, next int, err error) {
	const pageRows, pageBytes = 2000, 1 << 20
	found, err := d.Pool.Query(ctx, runQueries.Get("checkpoint_page"), id, from, pageRows, pageBytes)
	if err != nil {
		return nil, 0, fmt.Errorf("read checkpoints: %w", err)
	}
	var (
		step          int
		name, failure string
		value         parts
	)
	page = map[int]Record{}
	_, err = pgx.ForEachRow(found, []any{&step, &name, &failure, &value.size, &value}, func() error {
		if text, complete := value.take(); complete {
			page[step], next = Record{Name: name, Value: text, Err: decodeError(failure)}, step+1
		}
		return nil
	})
	if err != nil {
		return nil, 0, fmt.Errorf("read checkpoints: %w", err)
	}
	return page, next, nil
}

// Past implements Store. It holds the whole history in memory; workers use History and Checkpoints
// instead.
func (d Database) Past(ctx context.Context, id string) (Past, error) {
	p, _, err := d.History(ctx, id)
	if err != nil {
		return p, err
	}
	p.Steps = map[int]Record{}
	for from := 0; ; {
		page, next, err := d.Checkpoints(ctx, id, from)
		if len(page) == 0 {
			return p, err
		}
		maps.Copy(p.Steps, page)
		from = next
	}
}

// Succeed implements Streamer.
func (d Database) Succeed(ctx context.Context, id string, output json.RawMessage) error {
	args := []any{d.Executor, id, []byte(output), runfence.Token(ctx)}
	if len(output) >= codec.Large { // a large value would delay the rest of its batch
		return d.Transact(ctx, func(tx Tx) error { return doLarge(ctx, tx.SQL(), "succeed", args...) })
	}
	return do(ctx, d.Pool, "succeed", args...)
}

// doLarge is like do, for a query with a large []byte argument. It bypasses the argument encoding
// of pgx, which would copy the value and keep the copy for as long as the connection lives.
func doLarge(ctx context.Context, tx pgx.Tx, query string, args ...any) error {
	values, formats := make([][]byte, len(args)), make([]int16, len(args))
	for i, arg := range args {
		if large, is := arg.([]byte); is {
			values[i], formats[i] = large, pgx.BinaryFormatCode
		} else {
			values[i] = fmt.Append([]byte{}, arg) // nil would be NULL
		}
	}
	result := tx.Conn().PgConn().ExecParams(ctx, runQueries.Get(query), values, nil, formats, nil).Read()
	if result.Err != nil {
		return result.Err
	}
	return refusal(string(result.Rows[0][0]))
}

// Continue implements Continuer.
func (t *transaction) Continue(ctx context.Context, id string, input json.RawMessage, first Record) error {
	return t.ContinueOn(ctx, id, input, first, false)
}

// ContinueOn is like Continue. With current, the workflow also gets the current version.
func (t *transaction) ContinueOn(ctx context.Context, id string, input json.RawMessage, first Record, current bool) error {
	output, _ := first.Encode()
	return do(ctx, t.tx, "continue", t.db.Executor, t.db.Application, id, base64.StdEncoding.EncodeToString(input), first.Name, output, current)
}

// parts reassembles a stored value from the rows that the SQL function parts() returns. For each
// row, scan size first and then the part.
type parts struct {
	size   int
	joined []byte
}

// ScanBytes implements pgtype.BytesScanner.
func (p *parts) ScanBytes(part []byte) error {
	p.joined = append(slices.Grow(p.joined, p.size-len(p.joined)), part...)
	return nil
}

// take returns the value as JSON once its last part has been scanned, and starts the next value.
func (p *parts) take() (text json.RawMessage, complete bool) {
	if len(p.joined) < p.size {
		return nil, false
	}
	text, p.joined = decodeValue(p.joined), nil
	return text, true
}
