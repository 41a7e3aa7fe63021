package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

const probeWorkflow = "kesita.probe"

// ProbeConfig configures a Probe.
type ProbeConfig struct {
	SDK dbos.Context
	// Queue is the name of the private queue, and also the ID of the probe workflow.
	Queue string
	// Collect reports whether the probe workflow has succeeded, and if so deletes its records. If
	// it returns journal.ErrProbeLost, the probe is sent again.
	Collect func(ctx context.Context) (succeeded bool, err error)
	Version string
	Timing  timing.Timing
	Log     *event.Log
	// Probed is called after each successful probe, with the time at which the probe started.
	Probed func(began time.Time)
}

// Probe runs a small workflow on a private queue every Timing.Probe, one at a time. Its success
// shows that this process can still claim, execute and record workflows. It proves nothing about
// the service's queues, because the SDK serves each queue in a separate goroutine; see Queues.
//
// The manual calls this workflow the canary, to tell it from the probes of Kubernetes and Azure.
type Probe struct {
	*loop.Loop
	config ProbeConfig
	// ran signals that it is worth querying for the result: the workflow has run, or may have run
	// during an earlier probe that failed.
	ran chan struct{}
}

// NewProbe registers the probe workflow and its queue. Call it before the SDK is launched. It can
// be called again after an error.
func NewProbe(config ProbeConfig) (*Probe, error) {
	p := &Probe{config: config, ran: make(chan struct{}, 1)}
	p.Loop = loop.New(loop.Every(config.Timing.Probe), func(ctx context.Context) { _ = p.RunOnce(ctx) })
	if err := p.registerQueue(config.SDK); err != nil {
		return nil, err
	}
	dbos.RegisterWorkflow(config.SDK, p.answer, dbos.WithWorkflowName(probeWorkflow), dbos.WithMaxRecoveryAttempts(0))
	return p, nil
}

// registerQueue creates the private queue, or restores its settings. No other worker polls it, so a
// limit per worker is enough, and a poll need not count the running workflows.
func (p *Probe) registerQueue(sdk dbos.Context) error {
	_, err := dbos.RegisterQueue(sdk, p.config.Queue, dbos.WithWorkerConcurrency(1), dbos.WithQueueBasePollingInterval(p.config.Timing.ProbePoll()),
		dbos.WithQueueOnConflict(dbos.QueueConflictAlwaysUpdate))
	if err != nil {
		return fmt.Errorf("register private queue: %w", err)
	}
	return nil
}

// RunOnce sends one probe, waits for its result and deletes its records. The workflow's ID is
// fixed, so if an earlier call gave up on a probe, this call waits for that probe instead of adding
// a second.
func (p *Probe) RunOnce(ctx context.Context) error {
	began := time.Now()
	ctx, end := p.config.Log.Begin(ctx, event.Probe)
	err := p.roundTrip(ctx)
	end(err)
	if err == nil {
		p.config.Probed(began)
		return nil
	}
	p.noteRun()
	if ctx.Err() == nil {
		p.config.Log.Warn(ctx, event.Coordination, event.ProbeFailed, event.Fault(err))
	}
	return err
}

func (p *Probe) roundTrip(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, p.config.Timing.Probe)
	defer cancel()
	sdk := dbos.From(p.config.SDK, ctx)
	for {
		if err := p.send(sdk); err != nil {
			return err
		}
		if err := p.await(ctx); !errors.Is(err, journal.ErrProbeLost) {
			return err
		}
		if err := p.registerQueue(sdk); err != nil {
			return fmt.Errorf("send probe again: %w", err)
		}
	}
}

func (p *Probe) send(sdk dbos.Context) error {
	// Portable arguments bypass the application's serializer, which may support only that
	// application's types.
	_, err := dbos.Enqueue[string](sdk, p.config.Queue, probeWorkflow, dbos.PortableWorkflowArgs{},
		dbos.WithEnqueueWorkflowID(p.config.Queue), dbos.WithEnqueueApplicationVersion(p.config.Version))
	if err != nil {
		return fmt.Errorf("send probe: %w", err)
	}
	return nil
}

// await queries for the result once the probe has run, or when a poll should have claimed it.
func (p *Probe) await(ctx context.Context) (err error) {
	poll := p.config.Timing.QueuePoll
	next := time.After(p.config.Timing.ProbePoll() + poll)
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("await probe: %w", cmp.Or(err, ctx.Err()))
		case <-p.ran:
			next = time.After(poll / 4) // the SDK is about to write the result
		case <-next:
			var succeeded bool
			if succeeded, err = p.config.Collect(ctx); succeeded || err != nil && !pgerr.Heals(err) {
				return err
			}
			next = time.After(poll)
		}
	}
}

func (p *Probe) answer(dbos.Context, string) (string, error) {
	p.noteRun()
	return "ok", nil
}

func (p *Probe) noteRun() {
	select {
	case p.ran <- struct{}{}:
	default:
	}
}
