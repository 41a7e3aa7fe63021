package coordination_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/workflow"
)

// change is one workflow before and after a deploy. The code before it stops in a wait for the message
// "go". All of this code ignores its errors or compensates, which is the worst case.
type change struct {
	name          string
	before, after code
	input         any
	// verdict and reason are what the replay check says about the code after the change. parks says that
	// a worker with that code notices the change too.
	verdict, reason string
	parks           bool
	// steps is the length of the history when the workflow waits.
	steps int
}

// code registers a workflow under a name.
type code func(a *plainApp, name string)

func plainCode[P any](fn func(a *plainApp, ctx dbos.Context, in P) error) code {
	return func(a *plainApp, name string) {
		dbos.RegisterWorkflow(a.sdk, func(ctx dbos.Context, in P) (string, error) { return "done", fn(a, ctx, in) },
			dbos.WithWorkflowName(name), dbos.WithInstance(instance(name)))
	}
}

type instance string

func (i instance) ConfigName() string { return "of " + string(i) }

// calls is a plain workflow that makes these calls, and refunds if one of them fails.
func calls(list ...call) code {
	return plainCode(func(a *plainApp, ctx dbos.Context, _ any) error { return a.makeCalls(ctx, list...) })
}

func (a *plainApp) makeCalls(ctx dbos.Context, list ...call) error {
	for _, c := range list {
		if err := c(a, ctx); err != nil && ctx.Err() == nil {
			if errors.Is(err, &dbos.Error{Code: dbos.ErrorCodeUnexpectedStep}) {
				a.count("saw a mismatch")
			}
			return errors.Join(err, a.step(ctx, "refund", nothing))
		}
	}
	return nil
}

// managedCalls is calls for package workflow.
func managedCalls[P any](list ...call) code {
	return func(a *plainApp, name string) {
		workflow.Register(a, name, func(ctx workflow.Context, _ P) (string, error) { return "done", a.makeCalls(ctx, list...) })
	}
}

type call func(a *plainApp, ctx dbos.Context) error

func returning[R any](name string, result R) call {
	return func(a *plainApp, ctx dbos.Context) error {
		_, err := dbos.RunAsStep(ctx, func(context.Context) (R, error) { a.count(name); return result, nil }, dbos.WithStepName(name))
		return err
	}
}

func named(name string) call { return returning(name, "") }

func managedStep[R any](name string, result R) call {
	return func(a *plainApp, ctx dbos.Context) error {
		_, err := workflow.RunStep(ctx, name, func(context.Context) (R, error) { a.count(name); return result, nil })
		return err
	}
}

func recvGo(_ *plainApp, ctx dbos.Context) error {
	_, err := dbos.Recv[string](ctx, "go", time.Hour)
	return err
}

func receiveGo(_ *plainApp, ctx dbos.Context) error {
	_, err := workflow.Receive[string](ctx, "go", time.Hour)
	return err
}

func sleeps(_ *plainApp, ctx dbos.Context) error {
	_, err := dbos.Sleep(ctx, time.Millisecond)
	return err
}

func parallel(names ...string) call {
	return func(a *plainApp, ctx dbos.Context) (err error) {
		var results []<-chan dbos.StepOutcome[string]
		for _, name := range names {
			result, err := dbos.Go(ctx, func(context.Context) (string, error) { a.count(name); return name, nil }, dbos.WithStepName(name))
			if err != nil {
				return err
			}
			results = append(results, result)
		}
		for _, result := range results {
			err = errors.Join(err, (<-result).Err)
		}
		return err
	}
}

// message sends the workflow a message, and receives it as an R.
func message[R any](sent any, ignoresError bool) call {
	return func(_ *plainApp, ctx dbos.Context) error {
		id, _ := dbos.GetWorkflowID(ctx)
		err := dbos.Send(ctx, id, sent, "own")
		if err == nil {
			_, err = dbos.Recv[R](ctx, "own", time.Hour)
		}
		if ignoresError {
			return nil
		}
		return err
	}
}

func patched(then call) call {
	return func(a *plainApp, ctx dbos.Context) error {
		if is, err := dbos.Patch(ctx, "new"); err != nil || !is {
			return err
		}
		return then(a, ctx)
	}
}

func child(name string) call {
	return func(_ *plainApp, ctx dbos.Context) error {
		handle, err := dbos.RunWorkflow(ctx, leaf, name)
		if err == nil {
			_, err = handle.GetResult()
		}
		return err
	}
}

// awaits starts a child and, if waits is set, waits until it has its result, with this timeout for each try.
func awaits(timeout time.Duration, waits bool) call {
	return func(_ *plainApp, ctx dbos.Context) error {
		handle, err := dbos.RunWorkflow(ctx, leaf, "")
		for again := err == nil && waits; again; again = errors.Is(err, context.DeadlineExceeded) {
			_, err = handle.GetResult(dbos.WithHandleTimeout(timeout))
		}
		return err
	}
}

func leaf(_ dbos.Context, in string) (string, error) { return in, nil }

func anonymous(_ *plainApp, ctx dbos.Context) error {
	_, err := dbos.RunAsStep(ctx, func(context.Context) (int, error) { return 1, nil })
	return err
}

// unreadChild is a workflow that waits before it reads its child's result.
func unreadChild[R any](result R) code {
	return func(a *plainApp, name string) {
		quote, which := func(dbos.Context, string) (R, error) { return result, nil }, instance(name+"-quote")
		dbos.RegisterWorkflow(a.sdk, quote, dbos.WithWorkflowName(string(which)), dbos.WithInstance(which))
		calls(func(a *plainApp, ctx dbos.Context) error {
			handle, err := dbos.RunWorkflow(ctx, quote, "", dbos.WithRunInstance(which))
			if err = errors.Join(err, recvGo(a, ctx)); err == nil {
				_, err = handle.GetResult()
			}
			return err
		})(a, name)
	}
}

func unreadManagedChild[R any](result R) code {
	return func(a *plainApp, name string) {
		workflow.Register(a, name+"-quote", func(workflow.Context, string) (R, error) { return result, nil })
		managedCalls[string](func(a *plainApp, ctx dbos.Context) error {
			child, err := workflow.Start[R](ctx, workflow.Request{Queue: orders, Workflow: name + "-quote", Input: ""})
			if err = errors.Join(err, receiveGo(a, ctx)); err == nil {
				_, err = child.Result(ctx)
			}
			return err
		})(a, name)
	}
}

type (
	invoice struct {
		Amount int
		Lines  []invoiceLine
		Taxes  map[string]invoiceLine
		Note   any
	}
	document     struct{ Body json.RawMessage }
	invoiceLine  struct{ Text string }
	renamedTotal struct {
		Total int
		Lines []invoiceLine
	}
	renamedInList struct {
		Amount int
		Lines  []struct{ Label string }
	}
	renamedInMap struct {
		Amount int
		Lines  []invoiceLine
		Note   any
		Taxes  map[string]struct{ Label string }
	}
	extended struct {
		invoice
		Currency string
	}
)

func sampleInvoice() invoice {
	return invoice{7, []invoiceLine{{"secret"}}, map[string]invoiceLine{"secret": {"secret"}}, map[string]any{"free": "form"}}
}

// locking is a workflow that holds a lock of its process from its start to its end.
func locking(first call) code {
	return func(a *plainApp, name string) {
		var mu sync.Mutex
		plainCode(func(a *plainApp, ctx dbos.Context, _ any) error {
			mu.Lock()
			defer mu.Unlock()
			return a.makeCalls(ctx, first, recvGo)
		})(a, name)
	}
}

func withInput[P any](list ...call) code {
	return plainCode(func(a *plainApp, ctx dbos.Context, _ P) error { return a.makeCalls(ctx, list...) })
}

func plainChanges() []change {
	a, b, added, bill := named("a"), named("b"), named("added"), returning("bill", sampleInvoice())
	panics := func(*plainApp, dbos.Context) error { panic("secret") }
	reads := func(a *plainApp, ctx dbos.Context) error { return a.pool.QueryRow(ctx, "select 1").Scan(new(int)) }
	open := func(_ *plainApp, ctx dbos.Context) error {
		_, err := dbos.Go(ctx, func(ctx context.Context) (bool, error) { <-ctx.Done(); return false, ctx.Err() }, dbos.WithStepName("open"))
		return err
	}
	retries := func(a *plainApp, ctx dbos.Context) error {
		for reads(a, ctx) != nil && a.pool.Ping(context.Background()) == nil { // until the test closes the pool
			<-time.After(10 * time.Millisecond)
		}
		return nil
	}
	money := returning("money", map[string]json.Number{"secret": "1.50"})
	raw := json.RawMessage(`{"pages":3}`)
	raws := []call{
		returning("raw", document{raw}), returning("raws", map[string][]document{"a": {{raw}}}), returning("raw map", map[string]json.RawMessage{"a": raw}),
		message[json.RawMessage](raw, false), message[document](document{raw}, false), recvGo,
	}
	long := []call{money, a, sleeps, parallel("p", "q"), child("c"), bill, message[invoice](sampleInvoice(), false), recvGo}
	return []change{
		{"unchanged", calls(long...), calls(long...), nil, "fits", "", false, 11},
		{"appended", calls(a, recvGo), calls(a, recvGo, b), nil, "fits", "", false, 2},
		{"patched", calls(a, recvGo), calls(patched(added), a, patched(added), recvGo), nil, "fits", "", false, 2},
		{"patched-before-open-step", calls(open, a, recvGo), calls(patched(added), open, a, recvGo), nil, "fits", "", false, 2},
		{"field-added", calls(bill, recvGo), calls(returning("bill", extended{}), recvGo), nil, "fits", "", false, 2},
		{"kept-raw", calls(bill, recvGo), calls(returning("bill", json.RawMessage("1")), recvGo), nil, "fits", "", false, 2},
		{"renamed", calls(a, recvGo), calls(added, recvGo), nil, "misfit", `step 0 is "a" in the journal and "added" in the code`, true, 2},
		{"swapped", calls(a, b, recvGo), calls(b, a, recvGo), nil, "misfit", `step 0 is "a" in the journal and "b" in the code`, true, 3},
		{"removed", calls(a, b, recvGo), calls(a, recvGo), nil, "misfit", `step 1 is "b" in the journal and "DBOS.recv"`, true, 3},
		{"before-wait", calls(a, recvGo), calls(a, added, recvGo), nil, "misfit", `step 1 is "DBOS.recv" in the journal and "added"`, true, 2},
		{"sleep-before-wait", calls(recvGo), calls(sleeps, recvGo), nil, "misfit", `step 0 is "DBOS.recv" in the journal and "DBOS.sleep"`, true, 1},
		{"child-before-wait", calls(recvGo), calls(child("c"), recvGo), nil, "misfit", `step 0 is "DBOS.recv" in the journal and "leaf"`, true, 1},
		{"parallel-before-wait", calls(a, recvGo), calls(a, parallel("added"), recvGo), nil, "misfit", `step 1 is "DBOS.recv" in the journal`, true, 2},
		{"after-open-step", calls(open, recvGo), calls(open, added, recvGo), nil, "misfit", `step 1 is "DBOS.recv" in the journal`, true, 1},
		{"new-await", calls(awaits(0, false), a, recvGo), calls(awaits(0, true), a, recvGo), nil, "misfit", `step 1 is "a"`, true, 3},
		{"new-await-loop", calls(awaits(0, false), a, recvGo), calls(awaits(time.Hour, true), a, recvGo), nil, "misfit", `step 1 is "a"`, false, 3},
		{"child-replaced", calls(child("c"), recvGo), calls(added, recvGo), nil, "misfit", `step 0 is "leaf" in the journal`, true, 3},
		{"parallel", calls(parallel("p", "q"), recvGo), calls(parallel("p", "added"), recvGo), nil, "misfit", `step 1 is "q" in the journal`, true, 3},
		{"ends-early", calls(a, b, recvGo), calls(a), nil, "misfit", `the code ends before step 1 ("b")`, true, 3},
		{"ends-at-once", calls(a, recvGo), calls(), nil, "misfit", `the code ends before step 0 ("a")`, true, 2},
		{"result-type", calls(a, recvGo), calls(returning("a", 0), recvGo), nil, "misfit", "no longer decodes", true, 2},
		{"input-type", withInput[string](a, recvGo), withInput[int](a, recvGo), "secret", "misfit", "the input no longer decodes", true, 2},
		{"message-type", calls(message[string]("secret", false), recvGo), calls(message[int](0, false), recvGo), nil, "misfit", "step 3", true, 3},
		{"panics", calls(a, recvGo), calls(a, panics), nil, "misfit", "after step 0, the code panics", false, 2},
		{"unregistered", calls(a, recvGo), func(*plainApp, string) {}, nil, "misfit", "no workflow is registered", false, 2},
		{"field", calls(bill, recvGo), calls(returning("bill", renamedTotal{}), recvGo), nil, "doubtful", "lacks a recorded field", false, 2},
		{"field-in-list", calls(bill, recvGo), calls(returning("bill", renamedInList{}), recvGo), nil, "doubtful", "lacks a recorded field", false, 2},
		{"field-in-map", calls(bill, recvGo), calls(returning("bill", renamedInMap{}), recvGo), nil, "doubtful", "lacks a recorded field", false, 2},
		{"field-in-input", withInput[invoice](recvGo), withInput[renamedTotal](recvGo), sampleInvoice(), "doubtful", `"Total"`, false, 1},
		{
			"field-in-message", calls(message[invoice](sampleInvoice(), false), recvGo), calls(message[renamedTotal](0, false), recvGo), nil,
			"doubtful", "lacks a recorded field", false, 3,
		},
		{"message-ignored", calls(message[string]("secret", true), recvGo), calls(message[int](0, true), recvGo), nil, "doubtful", "would go unnoticed", false, 3},
		{"field-behind-lock", locking(bill), locking(returning("bill", renamedTotal{})), nil, "doubtful", "lacks a recorded field", false, 2},
		{"unchanged-behind-lock", locking(bill), locking(bill), nil, "fits", "", false, 2},
		{"anonymous", calls(anonymous, recvGo), calls(anonymous, recvGo), nil, "fits", "", false, 2},
		{"raw", calls(raws...), calls(raws...), nil, "fits", "", false, 8},
		{"raw-renamed", calls(raws[0], recvGo), calls(returning("raw", struct{ Text json.RawMessage }{}), recvGo), nil, "doubtful", "[field]", false, 2},
		{"child-unread", unreadChild(sampleInvoice()), unreadChild(renamedTotal{}), nil, "doubtful", `[field] a child "child-unread-quote"`, false, 2},
		{"child-unread-extended", unreadChild(sampleInvoice()), unreadChild(extended{}), nil, "fits", "", false, 2},
		{"reads-outside", calls(retries, recvGo), calls(retries, recvGo), nil, "doubtful", "outside a step", false, 1},
	}
}

func managedChanges() []change {
	a, b, added, of := managedStep("a", ""), managedStep("b", ""), managedStep("added", ""), managedCalls[string]
	naps := func(_ *plainApp, ctx dbos.Context) error { return workflow.Sleep(ctx, time.Millisecond) }
	panics := func(*plainApp, dbos.Context) error { panic("secret") }
	bill, raw := managedStep("bill", sampleInvoice()), returning("raw", document{json.RawMessage(`[1]`)})
	gathers := func(n int) func(*plainApp, dbos.Context) error {
		return func(_ *plainApp, ctx dbos.Context) error {
			gone := slices.Repeat([]workflow.Child[int]{{ID: "deleted"}}, n) // such a child counts as cancelled
			_, ofAll := workflow.AwaitAll(ctx, gone)
			_, ofFirst := workflow.AwaitFirst(ctx, gone)
			return errors.Join(ofAll, ofFirst)
		}
	}
	return []change{
		{"own-children", of(gathers(2), receiveGo), of(gathers(2), receiveGo, b), "", "fits", "", false, 2},
		{"own-more-children", of(gathers(2), receiveGo), of(gathers(3), receiveGo), "", "misfit", "another number of children", true, 2},
		{"own-unchanged", of(a, naps, named("sdk"), bill, receiveGo), of(a, naps, named("sdk"), bill, receiveGo, b), "", "fits", "", false, 4},
		{"own-renamed", of(a, receiveGo), of(added, receiveGo), "", "misfit", `step 0 is "a" in the journal and "added" in the code`, true, 1},
		{"own-before-wait", of(a, receiveGo), of(a, added, receiveGo), "", "misfit", `step 1 is "receive go" in the journal`, true, 1},
		{"own-before-sdk-wait", of(a, recvGo), of(a, added, recvGo), "", "misfit", `step 1 is "DBOS.recv" in the journal`, true, 2},
		{"own-sdk-step", of(named("a"), receiveGo), of(named("added"), receiveGo), "", "misfit", `step 0 is "a" in the journal`, true, 1},
		{"own-sdk-step-before-wait", of(a, receiveGo), of(a, named("added"), receiveGo), "", "misfit", `step 1 is "receive go" in the journal`, true, 1},
		{"own-both-sdk-wait", of(a, recvGo), of(a, named("added"), recvGo), "", "misfit", `step 1 is "DBOS.recv" in the journal`, true, 2},
		{"own-sdk-type", of(named("a"), receiveGo), of(returning("a", 0), receiveGo), "", "misfit", "the result of step 0", true, 1},
		{"own-ends-early", of(a, receiveGo), of(a), "", "misfit", "the code ends before step 1", true, 1},
		{"own-field", of(bill, receiveGo), of(managedStep("bill", renamedTotal{}), receiveGo), "", "misfit", `"Total"`, true, 1},
		{"own-anonymous", of(anonymous, receiveGo), of(anonymous, receiveGo), "", "fits", "", false, 1},
		{"own-raw", of(raw, a, receiveGo), of(raw, a, receiveGo), "", "fits", "", false, 2},
		{"own-child-unread", unreadManagedChild(sampleInvoice()), unreadManagedChild(renamedTotal{}), "", "doubtful", "[field] a child", false, 1},
		{"own-input", of(a, receiveGo), managedCalls[int](a, receiveGo), "secret", "misfit", "the input", true, 1},
		{"own-panics", of(a, receiveGo), of(a, panics), "", "misfit", "the code panics", false, 1},
	}
}
