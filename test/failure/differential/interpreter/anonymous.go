package main

import (
	"context"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/test/failure/differential/program"
)

// anonymousStep returns one of two steps that have the same type, and call different functions. The test replaces and swaps them.
//
//go:noinline
func (r run) anonymousStep(op program.Op) dbos.Step[string] {
	return []dbos.Step[string]{
		func(ctx context.Context) (string, error) { return r.even(op)(ctx) },
		func(ctx context.Context) (string, error) { return r.odd(op)(ctx) },
	}[op.ID[len(op.ID)-1]%2]
}

//go:noinline
func (r run) even(op program.Op) dbos.Step[string] { return r.step(op) }

//go:noinline
func (r run) odd(op program.Op) dbos.Step[string] { return r.step(op) }
