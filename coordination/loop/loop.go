// Package loop runs a worker's background tasks, and applications do not need it. Each task is a function that runs periodically until
// it is stopped.
package loop

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// ErrStopped is the cause with which Stop cancels a loop's context. Match it with errors.Is on
// context.Cause.
var ErrStopped = errors.New("loop stopped")

// Service is a background task that runs until it is stopped.
type Service interface {
	// Start starts the task in the background and returns immediately. A second call does nothing.
	Start(ctx context.Context)
	// Stop stops the task and waits until it has ended. It may be called before Start, and more
	// than once.
	Stop()
}

// Loop runs one function repeatedly in the background. Create it with New.
type Loop struct {
	every func() time.Duration
	task  func(context.Context)
	woken chan struct{}

	// mu guards the fields below.
	mu      sync.Mutex
	cancel  context.CancelCauseFunc
	done    chan struct{}
	stopped bool
}

// New returns a loop that calls task as soon as it is started. Each further call starts every()
// after the start of the previous one, or immediately if the previous one took longer than that.
func New(every func() time.Duration, task func(context.Context)) *Loop {
	return &Loop{every: every, task: task, woken: make(chan struct{}, 1)}
}

// Every returns a fixed period for New.
func Every(period time.Duration) func() time.Duration {
	return func() time.Duration { return period }
}

// Spread is like Every, but shortens the first period by a random amount of up to a tenth. Loops
// that start together then run at different moments, and can share one connection.
func Spread(period time.Duration) func() time.Duration {
	next := period - rand.N(period/10+1)
	return func() (this time.Duration) {
		this, next = next, period
		return this
	}
}

// Start implements Service.
func (l *Loop) Start(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.done != nil || l.stopped {
		return
	}
	ctx, l.cancel = context.WithCancelCause(ctx)
	l.done = make(chan struct{})
	go l.run(ctx, l.done)
}

// Stop implements Service.
func (l *Loop) Stop() {
	l.mu.Lock()
	l.stopped = true
	cancel, done := l.cancel, l.done
	l.mu.Unlock()
	if done == nil {
		return
	}
	cancel(ErrStopped)
	<-done
}

// Wake makes the next call start immediately, or as soon as the current one has returned.
func (l *Loop) Wake() {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

func (l *Loop) run(ctx context.Context, done chan struct{}) {
	defer close(done)
	for ctx.Err() == nil {
		began := time.Now()
		l.task(ctx)
		timer := time.NewTimer(l.every() - time.Since(began))
		select {
		case <-ctx.Done():
			timer.Stop()
		case <-l.woken:
			timer.Stop()
		case <-timer.C:
		}
	}
}

// Group is a list of services that are started in order and stopped in reverse order.
type Group []Service

// Start implements Service.
func (g Group) Start(ctx context.Context) {
	for _, s := range g {
		s.Start(ctx)
	}
}

// Stop implements Service.
func (g Group) Stop() {
	for _, s := range slices.Backward(g) {
		s.Stop()
	}
}
