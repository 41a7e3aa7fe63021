package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/test/failure/differential/program"
)

// forever is longer than any test.
const forever = time.Hour

type application struct {
	test   test
	queues map[string]dbos.Queue
	// Operations that keep a connection at their stop use lasting, so that they cannot exhaust the small pool of the others.
	quick, lasting database
	// shared is the lock of program.Op.Locked. own has the *sync.Mutex of each exclusive workflow.
	shared sync.Mutex
	own    sync.Map
}

type database struct {
	pool   *pgxpool.Pool
	source *dbos.DataSource
}

// run is one call of the workflow function.
type run struct {
	*application
	id, workflow string
}

func (a *application) interpret(ctx dbos.Context, w program.Workflow) (output string, err error) {
	r := run{a, rand.Text()[:8], w.ID}
	r.note(program.Note{Moment: program.RunBegins})
	defer r.note(program.Note{Moment: program.RunEnds})
	if w.Exclusive {
		stored, _ := a.own.LoadOrStore(w.ID, &sync.Mutex{})
		mu, _ := stored.(*sync.Mutex)
		mu.Lock()
		defer mu.Unlock()
	}
	defer func() {
		if w.Tracked && err == nil {
			r.note(program.Note{Moment: program.Succeeds, Output: output})
		}
	}()
	output, err = r.sequence(ctx, w.Ops)
	if err == nil && w.Fails {
		return "", errors.New(output)
	}
	return output, err
}

// note tells the test where the run is. The test cannot judge a history with gaps, so a failure ends the process.
func (r run) note(n program.Note) {
	if _, err := r.ask(context.Background(), n); err != nil {
		fmt.Fprintln(os.Stderr, "report to the test:", err)
		os.Exit(1)
	}
}

func (r run) ask(ctx context.Context, n program.Note) (answer program.Answer, err error) {
	n.Run, n.Workflow = r.id, r.workflow
	err = r.test.call(ctx, "note", n, &answer)
	return answer, err
}

func (r run) sequence(ctx dbos.Context, ops []program.Op) (string, error) {
	var results []string
	for _, op := range ops {
		if op.Locked {
			r.shared.Lock()
		}
		result, err := r.perform(ctx, op)
		if op.Locked {
			r.shared.Unlock()
		}
		if err != nil {
			return "", fmt.Errorf("%s %s: %w", op.Kind, op.ID, err)
		}
		r.note(program.Note{Op: op.ID, Moment: program.Done})
		results = append(results, result)
	}
	return strings.Join(results, " "), nil
}

func (r run) perform(ctx dbos.Context, op program.Op) (string, error) {
	var name []dbos.StepOption
	if !op.Anonymous {
		name = append(name, dbos.WithStepName(op.ID))
	}
	switch op.Kind {
	case program.Step:
		return dbos.RunAsStep(ctx, r.anonymousStep(op), name...)
	case program.Transaction:
		transaction := func(ctx context.Context, tx dbos.Tx) (string, error) { return r.transaction(op)(ctx, tx) }
		return dbos.RunAsTransaction(ctx, r.databaseOf(op).source, transaction, name...)
	case program.Refusal:
		_, err := dbos.RunAsStep(ctx, r.refusal(op), dbos.WithStepName(op.ID))
		if refusedAsPlanned(op, err) {
			return op.ID, nil
		}
		return "not refused", err
	case program.Parallel:
		return r.parallel(ctx, op)
	case program.Child:
		return r.child(ctx, op)
	default:
		return r.communicate(ctx, op)
	}
}

// communicate performs the operations that are a single call of the SDK.
func (r run) communicate(ctx dbos.Context, op program.Op) (string, error) {
	switch op.Kind {
	case program.Sleep:
		_, err := dbos.Sleep(ctx, op.Duration)
		return op.ID, err
	case program.Receive:
		r.note(program.Note{Op: op.ID, Moment: program.Waits})
		return dbos.Recv[string](ctx, op.ID, forever)
	case program.GetEvent:
		r.note(program.Note{Op: op.ID, Moment: program.Waits})
		return dbos.GetEvent[string](ctx, program.Beacon(op.Until), program.Key, forever)
	case program.SetEvent:
		return op.ID, dbos.SetEvent(ctx, program.Key, r.workflow)
	case program.Write:
		return op.ID, dbos.WriteStream(ctx, program.Key, op.ID)
	case program.Close:
		return op.ID, dbos.CloseStream(ctx, program.Key)
	default:
		return "", errors.New("unknown operation")
	}
}

func (r run) parallel(ctx dbos.Context, op program.Op) (string, error) {
	var outcomes []<-chan dbos.StepOutcome[string]
	for _, step := range op.Inner {
		outcome, err := dbos.Go(ctx, r.step(step))
		if err != nil {
			return "", err
		}
		outcomes = append(outcomes, outcome)
	}
	var results []string
	var failure error
	for i, channel := range outcomes {
		outcome := <-channel
		if outcome.Err == nil {
			r.note(program.Note{Op: op.Inner[i].ID, Moment: program.Done})
		} else if failure = errors.Join(failure, outcome.Err); op.Hasty {
			break
		}
		results = append(results, outcome.Result)
	}
	return strings.Join(results, " "), failure
}

func (r run) child(ctx dbos.Context, op program.Op) (string, error) {
	parent := ctx
	if op.Limited {
		limited, cancel := dbos.WithTimeout(ctx, forever)
		defer cancel()
		parent = limited
	}
	options := []dbos.WorkflowOption{dbos.WithWorkflowID(op.Child.ID)}
	if op.Child.Queue != "" {
		options = append(options, dbos.WithQueue(r.queues[op.Child.Queue]))
	}
	handle, err := dbos.RunWorkflow(parent, r.interpret, *op.Child, options...)
	if err != nil {
		return "", err
	}
	meanwhile, err := r.sequence(ctx, op.Inner)
	if err != nil {
		return "", err
	}
	r.note(program.Note{Op: op.ID, Moment: program.Waits})
	result, err := handle.GetResult()
	return meanwhile + "(" + result + ")", err
}
