//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
)

func TestFailOver_RepeatsTheStepOfATransactionOnlyIfThatHasWritten(t *testing.T) {
	t.Parallel()
	type part = func(ctx context.Context, a *plainApp, id string) error
	transact := func(end func(pgx.Tx, context.Context) error, do func(context.Context, pgx.Tx, string) error) part {
		return func(ctx context.Context, a *plainApp, id string) error {
			tx, err := a.pool.Begin(ctx)
			if err != nil {
				return err
			}
			return errors.Join(do(ctx, tx, id), end(tx, ctx))
		}
	}
	read := func(ctx context.Context, tx pgx.Tx, id string) error {
		return tx.QueryRow(ctx, readOrders, id).Scan(nil)
	}
	// The text of this statement shows no write.
	const disguised = `select shop.length($1)`
	hidden := func(ctx context.Context, tx pgx.Tx, id string) error {
		return tx.QueryRow(ctx, disguised, id).Scan(nil)
	}
	untraced := func(ctx context.Context, tx pgx.Tx, id string) error {
		return errors.Join(tx.SendBatch(ctx, &pgx.Batch{}).Close(),
			tx.Conn().PgConn().Exec(ctx, fmt.Sprintf(`select shop.book('%s'); commit and chain`, id)).Close())
	}
	afterCommit := func(ctx context.Context, tx pgx.Tx, id string) error {
		_, err := tx.Exec(ctx, `commit`)
		return errors.Join(err, hidden(ctx, tx, id))
	}
	inSavepoint := func(ctx context.Context, tx pgx.Tx, id string) error {
		return pgx.BeginFunc(ctx, tx, func(inner pgx.Tx) error { return hidden(ctx, inner, id) })
	}
	inBatch := func(ctx context.Context, tx pgx.Tx, id string) error {
		var batch pgx.Batch
		batch.Queue(disguised, id)
		return tx.SendBatch(ctx, &batch).Close()
	}
	withDatabaseSQL := func(sql string) part {
		return func(ctx context.Context, a *plainApp, id string) error {
			db := stdlib.OpenDBFromPool(a.pool)
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			_, err = tx.ExecContext(ctx, sql, id)
			return errors.Join(err, tx.Commit(), db.Close())
		}
	}
	scripts := map[string]struct {
		do   part
		rows int
	}{
		"read":                  {transact(pgx.Tx.Commit, read), 0},
		"read, rolled back":     {transact(pgx.Tx.Rollback, read), 0},
		"read, database/sql":    {withDatabaseSQL(readOrders), 0},
		"hidden":                {transact(pgx.Tx.Commit, hidden), 1},
		"hidden, database/sql":  {withDatabaseSQL(disguised), 1},
		"hidden, after commit":  {transact(pgx.Tx.Rollback, afterCommit), 1},
		"hidden, then a read":   {inTurn(transact(pgx.Tx.Commit, hidden), transact(pgx.Tx.Commit, read)), 1},
		"hidden, in a batch":    {transact(pgx.Tx.Commit, inBatch), 1},
		"hidden, savepoint":     {transact(pgx.Tx.Commit, inSavepoint), 1},
		"untraced":              {transact(pgx.Tx.Commit, untraced), 1},
		"untraced, rolled back": {transact(pgx.Tx.Rollback, untraced), 1},
	}
	b := newBank(t, true)
	b.d.Exec(t, b.d.OwnerURL, `create function shop.length(id text) returns void language sql as 'select shop.book(id)'`)
	b.scripts = map[string]transfer{}
	for name, script := range scripts {
		b.scripts[name] = transfer{inTurn(b.await("begin"), script.do, b.await("end")), inTurn()}
	}
	a := b.open(t, patient())
	for name := range scripts {
		b.submit(t, a, name)
	}
	awaitRuns(t, "at begin", len(apis)*len(scripts), a)

	b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", len(apis)*len(scripts), a) })
	close(b.gate("end"))

	o := harness.Watch(t, b.d)
	for name, script := range scripts {
		for _, api := range apis {
			id := api + " " + name
			o.AwaitStatus(t, "SUCCESS", id)
			require.Equal(t, fmt.Sprint(script.rows), o.Text(t, readOrders, id), id)
			require.Equal(t, 1+script.rows, a.runs(id+" debit"), id)
		}
	}
}
