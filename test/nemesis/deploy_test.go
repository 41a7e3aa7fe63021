//go:build nightly

package main

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kesita/platform/test/nemesis/checker"
)

// Builds that fit and that do not replace each other under load, and work of both APIs is moved forth and back.
func TestDeploysMoveOnlyWhatFits(t *testing.T) {
	t.Parallel()
	o := small()
	o.Plain, o.Rate, o.Cap = 1, 5, 6
	scenario{o, []string{checker.RuleMove, checker.RuleFit, checker.RuleOnce, checker.RuleAccepted}, func(ctx context.Context, k *striker) error {
		if _, err := k.busy(ctx); err != nil {
			return err
		}
		dice := rand.New(rand.NewPCG(1, 1))
		for deploys := 0; deploys < 3 || k.deployer.misfits == 0; deploys++ {
			if deploys == 20 {
				return errMissed
			}
			if _, err := k.deploy(ctx, strike{Length: 2 * time.Second}, dice); err != nil {
				return err
			}
		}
		return nil
	}}.run(t)
}
