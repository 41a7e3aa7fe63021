package coordination

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/variables"
)

// Exit codes of a worker. The numbers are taken from sysexits.h.
//
//   - ExitClean: the worker stopped because it was asked to.
//   - ExitUsage: the command line is invalid.
//   - ExitUnavailable: the database or the HTTP port is unavailable.
//   - ExitInternal: an unexpected error occurred, or the shutdown was not clean.
//   - ExitRestart: the worker lost its lease, or its watchdog tripped. Start the process again.
//   - ExitSchema: the database schema is missing, or does not match this release.
//   - ExitPermission: the database refused the login, or the login lacks a privilege.
//   - ExitConfiguration: a setting is invalid.
const (
	ExitClean         = 0
	ExitUsage         = 64
	ExitUnavailable   = 69
	ExitInternal      = 70
	ExitRestart       = 75
	ExitSchema        = 76
	ExitPermission    = 77
	ExitConfiguration = 78
)

// ExitRefused is the exit status of a replay check that has found a workflow which does not fit, or of a
// move that has left one behind.
const ExitRefused = 65

// ErrConfiguration marks an error in the configuration, which retrying cannot fix. Match it with
// errors.Is.
var ErrConfiguration = variables.ErrConfiguration

// ErrNotClean is returned by [Runtime.Shutdown] when it left the lease to expire instead of
// releasing it. No work is lost, but peers may take over later than after a clean shutdown.
var ErrNotClean = errors.New("shutdown was not clean")

// ErrNotDrained is returned by [Drain] and [Runtime.Drain] if steps are still running. No work is
// lost: the shutdown that follows cancels those steps, and another worker runs them again.
var ErrNotDrained = errors.New("steps are still running")

// ErrReplaying is the error of what a process cannot do while it only runs the replay check: send a request
// through [Runtime.HTTPClient], confirm a lease, or launch.
var ErrReplaying = errors.New("this process only runs the replay check")

// errSDK marks a failure of the SDK's own start-up. The SDK hides the cause, but the permanent
// causes have been ruled out by then, so the start is retried.
var errSDK = errors.New("start sdk")

// errOverride reports an environment variable that overrides the SDK's configuration.
var errOverride = fmt.Errorf("%w: SDK override in the environment", ErrConfiguration)

// errOverBudget reports that work was still running when the time for the shutdown ran out.
var errOverBudget = errors.New("the budget of the stop is used up")

// Diagnosis says how to react to a start-up error. [Diagnose] returns it.
type Diagnosis struct {
	// Retry is true if another attempt may succeed, for example once the database is back.
	Retry bool
	// Reason is the reason with which the error is logged.
	Reason event.Reason
	// ExitCode is the status to exit with if no further attempt is made.
	ExitCode int
}

// Diagnose classifies a non-nil error of [Open], [NewContext], [Runtime.OpenPool] or
// [Runtime.Launch]. Database outages and timeouts can be retried. Errors in the configuration, the
// login or the schema cannot. An unknown error is not retried either, and has the exit code
// ExitInternal.
func Diagnose(err error) Diagnosis {
	if d, known := bySentinel(err); known {
		return d
	}
	if d, known := byClass()[pgerr.Of(err)]; known {
		return d
	}
	if errors.Is(err, errSDK) || errors.Is(err, context.DeadlineExceeded) {
		return retryable()
	}
	return fatal(event.Unclassified, ExitInternal)
}

func fatal(reason event.Reason, code int) Diagnosis { return Diagnosis{Reason: reason, ExitCode: code} }

func retryable() Diagnosis {
	return Diagnosis{Retry: true, Reason: event.DatabaseDown, ExitCode: ExitUnavailable}
}

func bySentinel(err error) (d Diagnosis, known bool) {
	switch {
	case errors.Is(err, lease.ErrIdentityLost):
		return fatal(event.IdentityLost, ExitConfiguration), true
	case errors.Is(err, lease.ErrNotWorker):
		return fatal(event.NotAWorker, ExitPermission), true
	case errors.Is(err, lease.ErrOtherApplication):
		return fatal(event.OtherApplication, ExitConfiguration), true
	case errors.Is(err, installation.ErrOther):
		return fatal(event.OtherInstallation, ExitConfiguration), true
	case errors.Is(err, journal.ErrSchemaOld):
		return fatal(event.SchemaMissing, ExitSchema), true
	case errors.Is(err, journal.ErrFenceChanged):
		return fatal(event.GuardsIncomplete, ExitSchema), true
	case errors.Is(err, journal.ErrSchemaNew), errors.Is(err, journal.ErrCatalog):
		return fatal(event.CatalogMismatch, ExitSchema), true
	case errors.Is(err, lease.ErrEndpoint), errors.Is(err, lease.ErrPlaintext), errors.Is(err, ErrConfiguration), errors.Is(err, timing.ErrUnsafe):
		return fatal(event.Configuration, ExitConfiguration), true
	}
	return Diagnosis{}, false
}

func byClass() map[pgerr.Class]Diagnosis {
	return map[pgerr.Class]Diagnosis{
		pgerr.Outage:           retryable(),
		pgerr.Transient:        retryable(),
		pgerr.Fenced:           retryable(),
		pgerr.Authentication:   fatal(event.Authentication, ExitPermission),
		pgerr.Permission:       fatal(event.Permission, ExitPermission),
		pgerr.NotAWorker:       fatal(event.NotAWorker, ExitPermission),
		pgerr.DatabaseMissing:  fatal(event.DatabaseMissing, ExitConfiguration),
		pgerr.SchemaMissing:    fatal(event.SchemaMissing, ExitSchema),
		pgerr.GuardsIncomplete: fatal(event.GuardsIncomplete, ExitSchema),
		pgerr.CatalogMismatch:  fatal(event.CatalogMismatch, ExitSchema),
		pgerr.OtherApplication: fatal(event.OtherApplication, ExitConfiguration),
		pgerr.IdentityLost:     fatal(event.IdentityLost, ExitConfiguration),
		pgerr.Configuration:    fatal(event.Configuration, ExitConfiguration),
	}
}

// Retry calls attempt until it succeeds, until it returns an error that [Diagnose] considers
// permanent, or until ctx ends. It logs each failure. It returns nil, the last error of attempt, or
// the error of ctx.
//
// A Runtime cannot be reused, so each call of attempt must [Open] a new one, and shut it down if a
// later step fails. number counts the attempts from 1, and pause is how long Retry will wait if
// this attempt fails. The pauses grow from at most Timing.StartupFirst (1 s) to at most
// Timing.StartupCap (30 s). They are randomised, so that workers do not all reconnect at the same
// moment.
func Retry(ctx context.Context, t timing.Timing, log *event.Log, attempt func(ctx context.Context, number int, pause time.Duration) error) error {
	pauses := newPauses(t)
	for number := 1; ; number++ {
		pause := pauses.NextBackOff()
		err := attempt(ctx, number, pause)
		if err == nil || ctx.Err() != nil {
			return err
		}
		diagnosis := Diagnose(err)
		attrs := []slog.Attr{slog.Int("attempt", number), event.Fault(err)}
		if !diagnosis.Retry {
			log.Error(ctx, event.Startup, diagnosis.Reason, attrs...)
			return err
		}
		log.Warn(ctx, event.Startup, diagnosis.Reason, append(attrs, slog.Int64("next_delay_ms", pause.Milliseconds()))...)
		timer := time.NewTimer(pause)
		select {
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		case <-timer.C:
		}
	}
}

// newPauses returns a backoff whose pauses lie between c/2 and c, for a ceiling c that doubles. The
// library takes a midpoint and a spread, which are 3c/4 and one third.
func newPauses(t timing.Timing) *backoff.ExponentialBackOff {
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval = t.StartupFirst * 3 / 4
	pauses.MaxInterval = t.StartupCap * 3 / 4
	pauses.Multiplier = 2
	pauses.RandomizationFactor = 1.0 / 3
	pauses.Reset()
	return pauses
}
