package runfence

import (
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/undocumented"
)

// usage says when the application's connections were last used in a way that may have written. That includes a
// commit, and all the time for which the application holds a connection, because pgconn has no tracer. The exception is a
// transaction that has only read; see witness.
type usage struct {
	mu sync.Mutex
	// open counts the uses that have not ended. They may have committed at any time.
	open  int
	ended time.Time
}

func (u *usage) begin() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.open++
}

func (u *usage) end(mayHaveWritten bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.open--
	if mayHaveWritten {
		u.ended = time.Now()
	}
}

func (u *usage) latest() time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.open > 0 {
		return time.Now()
	}
	return u.ended
}

// usageOf returns the usage that a call of run counts for, or nil if it concerns no step. run may be nil.
func (f *Fence) usageOf(run *Run) *usage {
	switch {
	case run != nil:
		return &run.usage
	case undocumented.InStep():
		return &f.withoutRun
	}
	return nil
}

// Wrote notes a write that a step has just made through the SDK. run is nil if its context belongs to none.
func (f *Fence) Wrote(run *Run) {
	if u := f.usageOf(run); u != nil {
		u.begin()
		u.end(true)
	}
}

// The keys under which a connection keeps the *usage of its open uses.
const (
	acquisitionKey = "kesita.run.acquisition"
	transactionKey = "kesita.run.transaction"
	statementKey   = "kesita.run.statement"
)

// effectOf does not examine the statements of a pool whose writes do not count.
func (t Tracer) effectOf(sql string) effect {
	if t.Writes == nil {
		return reads
	}
	return effectOf(sql)
}

// beginUse notes that a use of one of the application's connections begins.
func (t Tracer) beginUse(conn *pgx.Conn, key string) {
	if t.Writes == nil {
		return
	}
	endUse(conn, key)
	if u := t.Writes.usageOf(holderOf(conn)); u != nil {
		u.begin()
		conn.PgConn().CustomData()[key] = u
	}
}

func endUse(conn *pgx.Conn, key string) {
	data := conn.PgConn().CustomData()
	if u, open := data[key].(*usage); open {
		delete(data, key)
		u.end(true)
	}
}
