package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

// The releases with AwaitAll add waits for several children, closed topics, pauses between tries, limits on starts, and workflows that
// can be replaced. This folder needs the folder versioned, whose init runs first because of its file's name.

const limitedQueue = "limited"

func init() {
	configured, registered := configure, registerNewest
	configure = func(s *app.Service) {
		configured(s)
		s.Queues = append(s.Queues, limitedQueue)
		s.Rates = map[string]workflow.Rate{limitedQueue: {Starts: 100, Per: time.Hour}}
		s.OpenPerPartition = map[string]int{limitedQueue: 1}
	}
	registerNewest = func(w *app.Worker, around func(name, want string, do func(workflow.Context, string) (string, error))) error {
		workflow.Register(w, "weigh", weigh)
		around("gather", "first 0, light, failed true", gather("light", "broken"))
		around("await-all", "first 0, light, failed false", gather("light", "slow"))
		around("await-first", "first 0, slow, failed true", gather("slow", "broken"))
		around("close", "closed true", closeTopic)
		around("pause", "answered", pauseBetweenTries)
		return registered(w, around)
	}
	actions["delay"], actions["replace"] = submitOrReplace(time.Hour, workflow.Added), submitOrReplace(0, workflow.Replaced)
}

func weigh(ctx workflow.Context, parcel string) (string, error) {
	switch parcel {
	case "broken":
		return "", errors.New("the parcel is broken")
	case "slow":
		_, err := workflow.Receive[string](ctx, "payment", time.Hour)
		return parcel, err
	}
	return parcel, nil
}

// gather weighs two parcels. The second begins when the first has ended, because they share a partition.
func gather(parcels ...string) func(workflow.Context, string) (string, error) {
	return func(ctx workflow.Context, id string) (string, error) {
		var children []workflow.Child[string]
		for i, parcel := range parcels {
			child, err := workflow.Start[string](ctx, workflow.Request{
				Queue: limitedQueue, Workflow: "weigh", ID: id + "/" + parcel, Input: parcel, Partition: id, Priority: i,
			})
			if err != nil {
				return "", err
			}
			children = append(children, child)
		}
		first, err := workflow.AwaitFirst(ctx, children)
		if err != nil {
			return "", err
		}
		results, err := workflow.AwaitAll(ctx, children)
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("first %d, %s, failed %t", first, results[0].Value, results[1].Err != nil), nil
	}
}

func closeTopic(ctx workflow.Context, _ string) (string, error) {
	_, err := workflow.ReceiveOrClose[string](ctx, "payment", time.Millisecond)
	return fmt.Sprint("closed ", errors.Is(err, workflow.ErrTimeout)), nil
}

// pauseBetweenTries is told to come back later for as long as GATE is shut.
func pauseBetweenTries(ctx workflow.Context, _ string) (string, error) {
	return workflow.RunStep(ctx, "ask", func(ctx context.Context) (string, error) {
		if os.Getenv("GATE") != "shut" {
			return "answered", nil
		}
		workflow.Calling(ctx, "carrier")(http.StatusTooManyRequests)
		workflow.ObeyRetryAfter(ctx, &http.Response{StatusCode: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"30"}}})
		return "", errors.New("too many requests")
	})
}

func submitOrReplace(delay time.Duration, want workflow.Outcome) func(context.Context, *workflow.Client, pgx.Tx, workflow.Request) error {
	return func(ctx context.Context, client *workflow.Client, tx pgx.Tx, r workflow.Request) error {
		r.Delay = delay
		submission, err := client.SubmitOrReplace(ctx, tx, "newest", r)
		if err == nil && submission.Outcome != want {
			err = fmt.Errorf("the outcome is %s, not %s", submission.Outcome, want)
		}
		return err
	}
}
