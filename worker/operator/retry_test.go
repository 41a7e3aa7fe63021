package operator_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// plainShop is a plain DBOS application in an adopted database.
type plainShop struct {
	t     *testing.T
	d     *fixture.Database
	sdk   dbos.Context
	calls calls
}

// newPlainShop launches an application with one workflow, whose input is its ID, and returns a function that starts it.
func newPlainShop(t *testing.T, fn func(s *plainShop, ctx dbos.Context, id string) error) (s *plainShop, start func(id string)) {
	t.Helper()
	s = &plainShop{t: t, d: fixture.Unmigrated(t)}
	s.do("adopt --application shop --yes").ok(t)
	var err error
	s.sdk, err = coordination.NewContext(t.Context(), dbos.Config{AppName: "shop", ApplicationVersion: "v1", DatabaseURL: s.d.AdminURL, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(func() { _ = dbos.Shutdown(s.sdk, time.Minute) })
	order := func(ctx dbos.Context, id string) (string, error) { return id, fn(s, ctx, id) }
	dbos.RegisterWorkflow(s.sdk, order, dbos.WithWorkflowName("order"))
	require.NoError(t, dbos.Launch(s.sdk))
	return s, func(id string) {
		_, err := dbos.RunWorkflow(s.sdk, order, id, dbos.WithWorkflowID(id))
		require.NoError(t, err)
	}
}

func (s *plainShop) do(line string) answer {
	return run(s.t, tool(), []string{"DATABASE_URL=" + s.d.AdminURL}, "", strings.Fields(line)...)
}

func (s *plainShop) await(state, id string) {
	s.t.Helper()
	harness.Await(s.t, id+" has "+state, func() bool { return s.do("workflows show -o json "+id).field(s.t, "state") == `"`+state+`"` })
}

// step returns how often it has run for this ID. With failsFirst, it fails the first time.
func (s *plainShop) step(ctx dbos.Context, name, id string, failsFirst bool) (int, error) {
	return dbos.RunAsStep(ctx, func(context.Context) (int, error) {
		if n := s.calls.add(name + " " + id); n > 1 || !failsFirst {
			return n, nil
		}
		return 0, errors.New("the provider is down")
	}, dbos.WithStepName(name))
}

func TestRetry_FindsTheStepOfAPlainWorkflowOrSaysThatThereIsNone(t *testing.T) {
	t.Parallel()
	s, start := newPlainShop(t, func(s *plainShop, ctx dbos.Context, id string) error {
		n, err := s.step(ctx, "reserve", id, false)
		switch id {
		case "cleanup":
			if _, err = s.step(ctx, "charge", id, true); err != nil {
				_, _ = s.step(ctx, "release", id, false)
			}
		case "timeout", "own-error":
			if _, err = dbos.Recv[bool](ctx, "approval", time.Second); err != nil && id == "own-error" {
				err = errors.New("not approved")
			}
		case "result":
			if n == 1 {
				err = errors.New("sold out")
			}
		}
		return err
	})
	for _, id := range []string{"cleanup", "timeout", "own-error", "result"} {
		start(id)
	}
	for _, id := range []string{"cleanup", "timeout", "own-error"} {
		s.await("failed", id)
		require.NoError(t, dbos.Send(s.sdk, id, true, "approval"))
		retried := s.do("workflows retry --yes " + id)
		require.NotContains(t, retried.stderr, "fork")
		s.await("succeeded", id)
		require.Equal(t, 1, s.calls.of("reserve "+id))
	}

	s.await("failed", "result")
	s.do("workflows retry result").refused(t, coordination.ExitUsage, "a retry repeats none")
	require.Contains(t, s.do("workflows fork result").stdout, "the fork repeats no step")
	require.Contains(t, s.do("explain result").stdout, "workflows fork --step 0 result")
	require.Contains(t, s.do("workflows retry --yes result").stderr, "workflows fork --step STEP result")
}

// Both approvals are equal. The workflow "paid" fails after them, and "restored" between them.
func TestForkAndRetry_UseNoMessageTwice(t *testing.T) {
	t.Parallel()
	s, start := newPlainShop(t, func(s *plainShop, ctx dbos.Context, id string) error {
		_, managerErr := dbos.Recv[bool](ctx, "manager", time.Hour)
		var checkErr error
		if id == "restored" {
			_, checkErr = s.step(ctx, "check", id, true)
		}
		_, financeErr := dbos.Recv[bool](ctx, "finance", time.Hour)
		if id != "restored" {
			_, checkErr = s.step(ctx, "prepare", id, true)
		}
		return errors.Join(managerErr, checkErr, financeErr)
	})
	for _, id := range []string{"paid", "restored"} {
		start(id)
		require.NoError(t, dbos.Send(s.sdk, id, true, "finance"))
		s.d.Exec(t, s.d.AdminURL, `update dbos.notifications set created_at_epoch_ms = 1 where destination_uuid = $1`, id) // older than the manager's
		require.NoError(t, dbos.Send(s.sdk, id, true, "manager"))
		s.await("failed", id)
	}

	s.do("workflows fork paid --step 2 --id copy --yes").ok(t)
	s.await("succeeded", "copy")

	s.d.Exec(t, s.d.AdminURL, `update dbos.notifications set consumed = consumed where destination_uuid = 'restored'`) // new rows, as after a restore
	s.do("workflows fork restored --yes --force").refused(t, coordination.ExitUsage, "could use a message twice")
	s.do("workflows retry restored --yes").refused(t, coordination.ExitUsage, "could use a message twice")
	s.d.Exec(t, s.d.AdminURL, `select workflow_coordination.operator_retry_failed('{restored}')`)
	require.Equal(t, `"failed"`, s.do("workflows show -o json restored").field(t, "state"))
	s.do("workflows fork restored --step 0 --id anew --yes").ok(t)
	s.await("succeeded", "anew")
}
