package coordination

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
)

// Exit codes, after sysexits.
const (
	ExitClean         = 0
	ExitUsage         = 64
	ExitUnavailable   = 69
	ExitInternal      = 70
	ExitRestart       = 75 // the watchdog gave up, or the lease is lost: start the process again
	ExitSchema        = 76
	ExitPermission    = 77
	ExitConfiguration = 78
)

// errSDK marks a failure of the SDK's own start, which hides its cause. It is tried again: what cannot heal was checked
// before.
var errSDK = errors.New("start sdk")

// ErrConfiguration marks a configuration that no waiting can heal.
var ErrConfiguration = errors.New("invalid configuration")

// Diagnosis is what a start-up error means.
type Diagnosis struct {
	// Retry says that waiting can heal it.
	Retry bool
	// Reason is what the log calls it.
	Reason event.Reason
	// ExitCode is the status for the process to end with when nobody tries again.
	ExitCode int
}

// Diagnose says what a start-up error means. An error that it does not know cannot heal.
func Diagnose(err error) Diagnosis {
	if d, known := bySentinel(err); known {
		return d
	}
	if d, known := byClass()[pgerr.Of(err)]; known {
		return d
	}
	if errors.Is(err, errSDK) || errors.Is(err, context.DeadlineExceeded) {
		return again()
	}
	return fatal(event.Unclassified, ExitInternal)
}

func fatal(reason event.Reason, code int) Diagnosis { return Diagnosis{Reason: reason, ExitCode: code} }

func again() Diagnosis {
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
		pgerr.Outage:           again(),
		pgerr.Transient:        again(),
		pgerr.Fenced:           again(),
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

// Retry calls attempt until it succeeds, fails for good, or ctx ends. Each call must Open a Runtime of its own. number
// counts from 1; pause is how long Retry will wait should this attempt fail. Pauses grow from Timing.StartupFirst to
// Timing.StartupCap and are random, so that workers do not come back all at once.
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

// newPauses draws each pause from the upper half of a ceiling c: a middle of 3c/4 with a spread of one third gives
// [c/2, c].
func newPauses(t timing.Timing) *backoff.ExponentialBackOff {
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval = t.StartupFirst * 3 / 4
	pauses.MaxInterval = t.StartupCap * 3 / 4
	pauses.Multiplier = 2
	pauses.RandomizationFactor = 1.0 / 3
	pauses.Reset()
	return pauses
}
