package main

import (
	"context"
	"errors"

	golangmigrate "github.com/golang-migrate/migrate/v4"
	_ "github.com/golang-migrate/migrate/v4/database/postgres"
	_ "github.com/golang-migrate/migrate/v4/source/file"
)

// migrate takes no precaution for a rollback: it fails on a database that is ahead of its files, or dirty.
func migrate(_ context.Context, url string) error {
	migrations, err := golangmigrate.New("file://migrations", url)
	if err != nil {
		return err
	}
	if err = migrations.Up(); errors.Is(err, golangmigrate.ErrNoChange) {
		err = nil
	}
	return errors.Join(err, errors.Join(migrations.Close()))
}
