//go:build nightly

package main

import (
	"context"
	"testing"
	"time"

	"github.com/kesita/platform/test/nemesis/checker"
)

// Workers that are ordinary DBOS applications lose their connections again and again, in steps that keep a transaction open.
func TestPlainWorkflowsSurviveLostConnections(t *testing.T) {
	t.Parallel()
	o := small()
	o.Plain, o.Rate = 1, 4
	scenario{o, []string{checker.RuleResult, checker.RuleAccepted, checker.RuleEffect}, func(ctx context.Context, k *striker) error {
		if _, err := k.busy(ctx); err != nil {
			return err
		}
		for i := range 12 {
			k.crew[i%2].way.Reset()
			if err := pause(ctx, time.Second); err != nil {
				return err
			}
		}
		return nil
	}}.run(t)
}
