package main

import (
	"context"
	"errors"
	"os"
	"slices"
)

func runSubcommand(ctx context.Context) error {
	if !slices.Equal(os.Args[1:], []string{"serve"}) {
		return errors.New("usage: server serve")
	}
	return run(ctx)
}
