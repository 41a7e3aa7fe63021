package main

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

// The releases with `kesita versions` add schedules with names, forks, parking for code that does not fit, and a client that follows
// the current version. This folder needs the folder continuing, whose init runs first because of its file's name.

func init() {
	currentVersion = workflow.CurrentVersion
	earlier := registerNewest
	registerNewest = func(w *app.Worker, around func(name, want string, do func(workflow.Context, string) (string, error))) error {
		if err := earlier(w, around); err != nil {
			return err
		}
		around("misfit", "paid", new(misfit).run)
		around("fork", "ready noted", forked)
		workflow.Register(w, "count", func(ctx workflow.Context, _ time.Time) (bool, error) {
			return workflow.RunStep(ctx, "gate", func(ctx context.Context) (bool, error) {
				if os.Getenv("GATE") == "shut" {
					<-ctx.Done()
				}
				return true, ctx.Err()
			})
		})
		return workflow.Schedule(w, workflow.Cron{
			Name: "shelves", Spec: "*/2 * * * * *", Zone: "Europe/Berlin", Queue: queue, Workflow: "count", SkipOverlap: true,
		})
	}
}

type misfit struct{ ran atomic.Bool }

// run stands for a deploy of changed code: with GATE=shut, its step has another name when the message wakes it.
func (m *misfit) run(ctx workflow.Context, _ string) (string, error) {
	step := "pack"
	if m.ran.Swap(true) && os.Getenv("GATE") == "shut" {
		step = "wrap"
	}
	if _, err := workflow.RunStep(ctx, step, func(context.Context) (bool, error) { return true, nil }); err != nil {
		return "", err
	}
	return workflow.Receive[string](ctx, "payment", time.Hour)
}

// forked is forked at its Receive, so the fork needs its copies of the message and of the event.
func forked(ctx workflow.Context, _ string) (string, error) {
	if err := workflow.SetEvent(ctx, "state", "ready"); err != nil {
		return "", err
	}
	if err := workflow.Send(ctx, workflow.ID(ctx), "memo", "noted"); err != nil {
		return "", err
	}
	message, err := workflow.Receive[string](ctx, "memo", time.Second)
	if err != nil {
		return "", err
	}
	event, err := workflow.GetEvent[string](ctx, workflow.ID(ctx), "state", time.Second)
	return event + " " + message, err
}
