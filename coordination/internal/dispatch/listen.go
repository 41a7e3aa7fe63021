package dispatch

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
)

// digestOf is the payload of a notification about a queue or a workflow. Any login can listen, so the payload does not give the name away.
func digestOf(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:8])
}

// Listen opens the gates whenever the database announces work, until ctx ends or the connection is lost. It occupies one connection of the
// pool, and returns an error only if it could not begin to listen. Until it is called again, the queues are polled at their interval.
// It calls begun as soon as it listens.
func (d *Dispatcher) Listen(ctx context.Context, pool *pgxpool.Pool, begun func()) error {
	pooled, err := pool.Acquire(ctx)
	if err != nil {
		return fmt.Errorf("connect to listen for work: %w", err)
	}
	conn := pooled.Conn()
	defer pooled.Release()
	defer func() { _ = conn.Close(ctx) }() // a session that listens must not be used for anything else
	if _, err := conn.Exec(ctx, queries.Get("listen_for_work")); err != nil {
		return fmt.Errorf("listen for work: %w", err)
	}
	begun()
	d.wake(announced, "") // for what was committed while nobody listened
	for {
		notification, err := conn.WaitForNotification(ctx)
		if err != nil {
			return nil // losing a connection is routine, and the next call makes a new one
		}
		d.wake(announced, notification.Payload)
	}
}
