package main

import (
	"context"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
)

func shared(ctx context.Context) (dbos.Context, record) {
	pool := must(pgxpool.New(ctx, url))
	write := migrated(ctx, pool)
	sdk := must(dbos.NewContext(ctx, dbos.Config{AppName: "shop", ApplicationVersion: "1", SystemDBPool: pool}))
	return sdk, write
}

// migrated runs migrations, one of which writes to a table of the application.
func migrated(ctx context.Context, pool *pgxpool.Pool) record {
	write := through(ctx, pool)
	must(pool.Exec(ctx, `delete from effect where step is null`))
	return write
}
