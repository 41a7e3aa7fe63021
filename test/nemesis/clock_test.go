//go:build nightly

package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/nemesis/checker"
)

// The clock of a test binary cannot be moved, so a delayed start stands for the sleep that a wrong clock has made longer.
func TestAWorkflowThatAMovedClockDelaysIsNotLost(t *testing.T) {
	t.Parallel()
	o := small()
	o.Plain, o.Patience = 1, 10*time.Second
	scenario{o, []string{checker.RuleAccepted}, func(ctx context.Context, k *striker) error {
		k.count(clock, 1)
		return submitDelayed(ctx, k, 3*o.Patience)
	}}.run(t)
}

func submitDelayed(ctx context.Context, k *striker, delay time.Duration) error {
	client, err := workflow.OpenClient(ctx, k.s.url(k.s.front, k.s.logins.API), application, versionOf(0))
	if err != nil {
		return err
	}
	pool, err := pgxpool.New(ctx, k.s.url(k.s.front, k.s.submitter()))
	if err != nil {
		return err
	}
	defer pool.Close()
	const id = "plain-sleep/delayed"
	request := workflow.Request{Queue: work, Workflow: "load.plain-sleep", ID: id, Input: task{ID: id, Steps: 1}}
	position, ok := k.load.submit(ctx, client, pool, request, []any{id, 0, "", delay.Milliseconds(), 0, application})
	if !ok {
		return errors.New("the delayed workflow was not accepted")
	}
	k.load.accepted(id, position)
	return nil
}
