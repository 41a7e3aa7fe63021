package coordination

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"regexp"
	"sync/atomic"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/variables"
)

// platformLogger returns the logger of a service if KESITA_LOG_FORMAT asks for it, and otherwise nil.
func platformLogger() (*slog.Logger, error) {
	if json, err := variables.ReadLogFormat(os.Environ()); !json {
		return nil, err
	}
	return event.JSON(os.Stdout, slog.LevelInfo), nil
}

// logStart writes the lines with which a service reports an attempt to start, if there is a
// platformLogger. Otherwise the error is the application's to report.
func logStart(ctx context.Context, logger *slog.Logger, err error) {
	log := event.New(logger)
	if err == nil {
		log.Info(ctx, event.Startup, event.NotReady)
		return
	}
	diagnosis := Diagnose(err)
	if diagnosis.Reason != event.Configuration { // the alert counts either line as one start
		log.Info(ctx, event.Startup, event.NotReady)
	}
	if diagnosis.Retry {
		log.Warn(ctx, event.Startup, diagnosis.Reason, event.Fault(err))
		return
	}
	log.Error(ctx, event.Startup, diagnosis.Reason, event.Fault(err))
}

// sdkLogger returns the logger for the SDK. It adds Kesita's operation and reason to the SDK's
// warnings and errors, and drops all records of lower levels.
func (r *Runtime) sdkLogger() *slog.Logger {
	return slog.New(sdkLogHandler{r.log.Slog().Handler(), r.returnDropped, r.isIntended, r.isStopping, r.progress}).With("operation", string(event.Workflow), "reason", string(event.SDK))
}

// isIntended reports whether an error that the SDK logs is no fault: a run has ended without an
// outcome, for example to wait, or the shutdown has interrupted a statement.
func (r *Runtime) isIntended(err error) bool {
	return workflow.EndsRun(err) || r.isStopping() && (errors.Is(err, context.Canceled) || errors.Is(err, context.Cause(r.sdk)))
}

// sdkLogHandler passes on the SDK's warnings and errors. It reduces each error in them to
// pgerr.Text, because a server's message may quote user data.
//
// A shutdown interrupts the SDK's statements, which the SDK logs as errors. Those records are
// dropped. An interrupted statement can also fail with a network error, so the SDK's other errors
// during a shutdown are lowered to warnings. Shutdown itself reports if it was not clean.
type sdkLogHandler struct {
	slog.Handler
	dropped  func(workflowID string)
	intended func(err error) bool
	stopping func() bool
	progress *plain.Progress
}

func (sdkLogHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (w sdkLogHandler) Handle(ctx context.Context, record slog.Record) error {
	out := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	w.progress.NoteRetry(record)
	intended := false
	if w.stopping() {
		out.Level = min(out.Level, slog.LevelWarn)
	}
	record.Attrs(func(a slog.Attr) bool {
		if err, is := a.Value.Any().(error); is && w.intended(err) {
			intended = true
		}
		out.AddAttrs(withoutData(a))
		return true
	})
	if workflowID, dropped := undocumented.DroppedClaim(record); dropped {
		defer w.dropped(workflowID)
	}
	if intended || !w.Handler.Enabled(ctx, out.Level) {
		return nil
	}
	return w.Handler.Handle(ctx, out)
}

func (w sdkLogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	clean := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		clean[i] = withoutData(a)
	}
	return sdkLogHandler{w.Handler.WithAttrs(clean), w.dropped, w.intended, w.stopping, w.progress}
}

func (w sdkLogHandler) WithGroup(name string) slog.Handler {
	return sdkLogHandler{w.Handler.WithGroup(name), w.dropped, w.intended, w.stopping, w.progress}
}

func withoutData(a slog.Attr) slog.Attr {
	if err, ok := a.Value.Any().(error); ok {
		return slog.String(a.Key, pgerr.Text(err))
	}
	return a
}

// following passes the SDK's log records on to the application's handler, and shows them to act
// once NewContext has succeeded.
type following struct {
	slog.Handler
	r        *Runtime
	followed *atomic.Bool
	act      func(slog.Record)
}

func (following) Enabled(context.Context, slog.Level) bool { return true }

func (f following) Handle(ctx context.Context, record slog.Record) error {
	if f.followed.Load() {
		f.act(record)
		f.r.progress.NoteRetry(record)
		if workflowID, dropped := undocumented.DroppedClaim(record); dropped {
			defer f.r.returnDropped(workflowID)
		}
	}
	for a := range record.Attrs {
		if err, is := a.Value.Any().(error); is && f.r.isIntended(err) {
			return nil
		}
	}
	if !f.Handler.Enabled(ctx, record.Level) {
		return nil
	}
	if !f.followed.Load() {
		record = withoutConnectionStrings(record, f.r.config.DatabaseURL)
	}
	return f.Handler.Handle(ctx, record)
}

// connectionString matches a URL, and keywords and values that include a password.
var connectionString = regexp.MustCompile(`(?i)^postgres(ql)?:|password\s*=`)

// withoutConnectionStrings replaces each connection string in a record by the address in url. The SDK
// logs that string when it opens, and masks only some of the ways to write a password.
func withoutConnectionStrings(record slog.Record, url string) slog.Record {
	out := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	for a := range record.Attrs {
		if a.Value.Kind() == slog.KindString && connectionString.MatchString(a.Value.String()) {
			a.Value = slog.StringValue(dburl.Address(url))
		}
		out.AddAttrs(a)
	}
	return out
}

func (f following) WithAttrs(attrs []slog.Attr) slog.Handler {
	f.Handler = f.Handler.WithAttrs(attrs)
	return f
}

func (f following) WithGroup(name string) slog.Handler {
	f.Handler = f.Handler.WithGroup(name)
	return f
}
