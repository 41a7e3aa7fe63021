package main

import (
	"context"
	"errors"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/test/failure/differential/program"
)

const (
	noteCall  = `insert into call (workflow, number, last) values ($1, $2, $3)`
	readCalls = `select json_object_agg(number, last) from call where workflow = $1`
	callPause = 50 * time.Millisecond
)

func (a *application) traffic(ctx dbos.Context, kind program.Traffic) (last bool, err error) {
	id, err := dbos.GetWorkflowID(ctx)
	if err != nil {
		return false, err
	}
	switch kind {
	case program.Mailing:
		return dbos.RunAsStep(ctx, func(ctx context.Context) (bool, error) { return true, a.mail(ctx, id) })
	case program.Charge:
		return dbos.RunAsStep(ctx, func(ctx context.Context) (bool, error) { return true, a.charge(ctx, id) }, dbos.WithStepMaxRetries(8))
	default:
		for call := (program.Call{Workflow: id}); !last && err == nil; call.Number++ {
			last, err = dbos.RunAsStep(ctx, func(ctx context.Context) (bool, error) { return a.callAndNote(ctx, call) })
		}
		return last, err
	}
}

func (a *application) mail(ctx context.Context, id string) error {
	var noted map[int]bool
	if err := a.quick.pool.QueryRow(ctx, readCalls, id).Scan(&noted); err != nil {
		return err
	}
	for number := 0; ; number++ {
		last, sent := noted[number]
		if !sent {
			if err := a.test.call(ctx, "call", program.Call{Workflow: id, Number: number}, &last); err != nil {
				return err
			}
			_, _ = a.quick.pool.Exec(ctx, noteCall, id, number, last)
			<-time.After(callPause)
		}
		if last {
			return nil
		}
	}
}

func (a *application) charge(ctx context.Context, id string) error {
	return pgx.BeginFunc(ctx, a.lasting.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, noteCall, id, 0, true); err != nil {
			return err
		}
		return a.test.call(ctx, "call", program.Call{Workflow: id}, new(bool))
	})
}

func (a *application) callAndNote(ctx context.Context, call program.Call) (last bool, err error) {
	if err := a.test.call(ctx, "call", call, &last); err != nil {
		return false, err
	}
	for {
		_, err = a.quick.pool.Exec(ctx, noteCall, call.Workflow, call.Number, last)
		<-time.After(callPause)
		if err == nil || errors.Is(err, context.Canceled) {
			return last, err
		}
	}
}
