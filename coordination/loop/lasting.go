package loop

import (
	"context"
	"log/slog"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/outages"
)

// Lasting wraps the task of a loop whose failures do not end the process. It logs one error when
// the task has kept failing for longer than limit, and no further one until the task has succeeded
// again. In a worker, an outage of the database starts that time anew, because it has an alert of its own.
func Lasting(log *event.Log, part string, limit time.Duration, task func(context.Context) error) func(context.Context) {
	var since time.Time // when the current series of failures began; zero after a success
	var signs int64     // of outages, at that time
	logged := false
	var end event.End // of the activity that lasts from the error until the next success
	return func(ctx context.Context) {
		began, before := time.Now(), outages.Count(ctx)
		err := task(ctx)
		switch {
		case ctx.Err() != nil:
			return // being stopped is not a failure
		case err == nil:
			if logged {
				end(nil)
			}
			since, logged = time.Time{}, false
			return
		case since.IsZero():
			since, signs = began, before
		}
		if now := outages.Count(ctx); now != signs {
			since, signs = time.Now(), now
		}
		if age := time.Since(since); age > limit && !logged {
			logged = true
			_, end = log.Begin(ctx, event.FailingPart, slog.String("part", part))
			log.Error(ctx, event.Coordination, event.LooksStalled, slog.String("part", part), slog.Int64("age_ms", age.Milliseconds()), event.Fault(err))
		}
	}
}

// Failing is like Lasting, for a task that makes many attempts within one call. The task calls the
// returned function with the result of each attempt.
func Failing(log *event.Log, part string, limit time.Duration) func(context.Context, error) {
	var last error
	report := Lasting(log, part, limit, func(context.Context) error { return last })
	return func(ctx context.Context, err error) {
		last = err
		report(ctx)
	}
}
