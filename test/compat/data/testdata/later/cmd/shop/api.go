package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/workflow"
)

// Later releases add transactions, children with results, events, messages and branches. `shop send TOPIC ID` sends a message.

func registerMore(around func(name, want string, do func(workflow.Context, string) (string, error))) {
	around("transact", "noted", func(ctx workflow.Context, id string) (string, error) {
		return workflow.RunTransaction(ctx, "transaction", func(ctx context.Context, tx pgx.Tx) (string, error) {
			_, err := tx.Exec(ctx, insertNote, id, "transaction")
			return "noted", err
		})
	})
	around("call", "größe <1>", func(ctx workflow.Context, id string) (string, error) {
		result, err := workflow.Call[parcel](ctx, workflow.Request{Queue: queue, Workflow: "child", Input: id})
		return result.Label, err
	})
	around("branch", "true false", func(ctx workflow.Context, _ string) (string, error) {
		changed, err := workflow.Changed(ctx, "by courier")
		if err != nil {
			return "", err
		}
		now, err := workflow.Now(ctx)
		return fmt.Sprint(changed, now.IsZero()), err
	})
	around("receive", "ready paid", func(ctx workflow.Context, id string) (string, error) {
		if err := workflow.SetEvent(ctx, "state", "ready"); err != nil {
			return "", err
		}
		message, err := workflow.Receive[string](ctx, "payment", time.Hour)
		if err != nil {
			return "", err
		}
		event, err := workflow.GetEvent[string](ctx, id, "state", time.Hour)
		return event + " " + message, err
	})
}

// The folder waiting adds further ways to submit.
var actions = map[string]func(context.Context, *workflow.Client, pgx.Tx, workflow.Request) error{}

func request(ctx context.Context, url string, tx pgx.Tx, action, name, id string) error {
	target := version
	if action == "follow" {
		target = currentVersion
	}
	client, err := workflow.OpenClient(ctx, url, application, target)
	if err != nil {
		return err
	}
	if action == "send" {
		return client.Send(ctx, tx, id, name, "paid")
	}
	r := workflow.Request{Queue: queue, Workflow: name, ID: id, Input: id}
	if submit := actions[action]; submit != nil {
		return submit(ctx, client, tx, r)
	}
	return client.Submit(ctx, tx, r)
}
