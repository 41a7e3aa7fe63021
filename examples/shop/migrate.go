package main

import (
	"context"
	"database/sql"
	"embed"
	"errors"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"
	"github.com/pressly/goose/v3"
)

//go:embed migrations/*.sql
var migrations embed.FS

// migrate applies the shop's own migrations. It runs once before each deploy, and not when a worker starts.
func migrate(ctx context.Context, url string) error {
	db, err := sql.Open("pgx", url)
	if err != nil {
		return err
	}
	goose.SetBaseFS(migrations)
	return errors.Join(goose.UpContext(ctx, db, "migrations"), db.Close())
}
