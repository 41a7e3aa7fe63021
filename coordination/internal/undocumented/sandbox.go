package undocumented

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// Sandbox makes contexts in which the real SDK runs an application's workflow functions without a
// database. Such a context is a copy of the application's whose system database has another pool, so
// none of the SDK's statements can reach a server, whatever their text.
//
// It relies on the names and types of five unexported fields, which NewSandbox checks, and on the text
// of the SDK's reads. If that changed, the replay check would fail its self-test.
type Sandbox struct {
	sdk dbos.Context
	// database is a copy of the SDK's system database from before the launch. Nothing changes it.
	database reflect.Value
	// starter has a registry of its own, with start as its only workflow.
	starter dbos.Context
}

// NewSandbox returns the Sandbox of a context from dbos.NewContext, or ErrUnknownSDK. Call it before
// the context is launched.
func NewSandbox(sdk dbos.Context) (*Sandbox, error) {
	database := databaseOf(sdk)
	if !database.IsValid() || fieldOf[dbos.Pool](database.Interface(), "pool") == nil || fieldOf[*slog.Logger](database.Interface(), "logger") == nil {
		return nil, ErrUnknownSDK
	}
	s := &Sandbox{sdk: sdk, database: copyOf(database.Elem())}
	s.starter = s.detach(sdk, sdk, nil)
	launched, serializer := fieldOf[*atomic.Bool](s.starter, "launched"), fieldOf[dbos.Serializer[any]](s.starter, "serializer")
	if launched == nil || serializer == nil || fieldOf[*slog.Logger](sdk, "logger") == nil {
		return nil, ErrUnknownSDK
	}
	*launched, *serializer = new(atomic.Bool), nil
	renew(s.starter, func(string) bool { return true })
	dbos.RegisterWorkflow(s.starter, start)
	(*launched).Store(true)
	return s, nil
}

// databaseOf returns the context's field for its system database, or the zero Value.
func databaseOf(sdk dbos.Context) reflect.Value {
	field := reflect.Indirect(reflect.ValueOf(sdk)).FieldByName("systemDB")
	if field.Kind() != reflect.Interface || field.Elem().Kind() != reflect.Pointer {
		return reflect.Value{}
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

func copyOf(pointer reflect.Value) reflect.Value {
	clone := reflect.New(pointer.Type().Elem())
	clone.Elem().Set(pointer.Elem())
	return clone
}

// renew gives a context maps and wait groups of its own in the chosen fields.
func renew(sdk dbos.Context, chosen func(field string) bool) {
	for field, value := range reflect.ValueOf(sdk).Elem().Fields() {
		if (field.Type == reflect.TypeFor[*sync.Map]() || field.Type == reflect.TypeFor[*sync.WaitGroup]()) && chosen(field.Name) {
			reflect.NewAt(field.Type, value.Addr().UnsafePointer()).Elem().Set(reflect.New(field.Type.Elem()))
		}
	}
}

// detach returns a copy of sdk that has the values of ctx, logs nothing, and sends its statements to pool.
func (s *Sandbox) detach(ctx context.Context, sdk dbos.Context, pool standIn) dbos.Context {
	detached, database, silent := dbos.From(sdk, context.WithoutCancel(ctx)), copyOf(s.database), slog.New(slog.DiscardHandler)
	*fieldOf[dbos.Pool](database.Interface(), "pool") = pool
	*fieldOf[*slog.Logger](database.Interface(), "logger") = silent
	databaseOf(detached).Set(database)
	if logger := fieldOf[*slog.Logger](detached, "logger"); logger != nil {
		*logger = silent
	}
	return detached
}

type startKey struct{}

// start hands over its context, which carries the SDK's state of a new run.
func start(ctx dbos.Context, _ bool) (bool, error) {
	started, _ := ctx.Value(startKey{}).(chan context.Context)
	started <- ctx
	return false, nil
}

// Begin returns a context that has the values of ctx and the SDK's state of a new run with these options.
func (s *Sandbox) Begin(ctx context.Context, options ...dbos.WorkflowOption) (context.Context, error) {
	started := make(chan context.Context, 1)
	starter := s.detach(context.WithValue(context.WithoutCancel(ctx), startKey{}, started), s.starter, func(_ context.Context, sql string, args []any) dbos.Row {
		for _, table := range []string{"workflow_status", "workflow_input"} {
			if row := inserted(table, sql, args); row != nil {
				return row.Answer(sql)
			}
		}
		return nil // which also makes the SDK give up recording an outcome
	})
	renew(starter, func(field string) bool {
		return !strings.HasPrefix(field, "workflowRegistry") && !strings.HasPrefix(field, "workflowCustom")
	})
	handle, err := dbos.RunWorkflow(starter, start, true, options...)
	if err == nil {
		_, err = handle.GetResult() // an error, whether or not start has run
	}
	select {
	case state := <-started:
		return context.WithoutCancel(state), nil
	default:
		return nil, fmt.Errorf("%w: a replay does not start: %w", ErrUnknownSDK, err)
	}
}

// Journal is what a replay reads in place of the database. Its methods run on the goroutines of the
// workflow, and may block them.
type Journal interface {
	// Checkpoint returns the checkpoint of a step. If it returned nil, the step would run, except that the GetResult of
	// a handle goes on to Await.
	Checkpoint(step int) Row
	// Await returns the error of such a wait. timed says that it has a timeout.
	Await(awaited string, timed bool) error
	// Patch returns the checkpoint by which dbos.Patch decides: the one at this step, or else any later
	// one. It may return nil.
	Patch(step int) Row
	// Other is called for any other statement, which then fails.
	Other()
	// NoQueue is called when the SDK refuses to start a child, because dbos.WithQueue was given nil.
	NoQueue(step int, child string)
}

// Enter returns the context for an Entry. state comes from Begin, or is derived from its result.
func (s *Sandbox) Enter(state context.Context, journal Journal) dbos.Context {
	entered := s.detach(state, s.sdk, func(ctx context.Context, sql string, args []any) dbos.Row {
		reads := func(table string) bool { return strings.HasPrefix(sql, "SELECT ") && strings.Contains(sql, "."+table) }
		_, numbered := argument[any](args, 1).(int)
		switch step := argument[int](args, 1); {
		case reads("workflow_status") && strings.HasPrefix(sql, "SELECT status FROM ") && len(args) == 1:
			return Row{"status": dbos.WorkflowStatusPending}.Answer(sql)
		case PolledWorkflow(sql, args) != "":
			_, timed := ctx.Deadline()
			return failedRow{journal.Await(argument[string](args, 0), timed)}
		case !reads("operation_outputs") || len(args) != 2 || !numbered:
			journal.Other()
			return nil
		case strings.HasPrefix(sql, patchLookup), strings.HasPrefix(sql, "SELECT function_id, function_name FROM "):
			return journal.Patch(step).Answer(sql)
		default:
			return journal.Checkpoint(step).Answer(sql)
		}
	})
	*fieldOf[*slog.Logger](entered, "logger") = slog.New(queueWatch{slog.DiscardHandler, entered, journal})
	return entered
}

// queueWatch calls Journal.NoQueue. It relies on the texts of one log message and one error. If they changed,
// such a workflow would be a misfit.
type queueWatch struct {
	slog.Handler
	run     dbos.Context
	journal Journal
}

func (queueWatch) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelError }

func (w queueWatch) Handle(_ context.Context, record slog.Record) error {
	attrs := map[string]string{}
	for a := range record.Attrs {
		attrs[a.Key] = a.Value.String()
	}
	if record.Message != "invalid workflow options" || !strings.Contains(attrs["error"], "queue cannot be nil") {
		return nil
	}
	for _, child := range dbos.ListRegisteredWorkflows(w.run) {
		if last, err := w.run.GetStepID(); err == nil && child.FQN == attrs["workflow_name"] {
			w.journal.NoQueue(last+1, cmp.Or(child.Name, child.FQN))
		}
	}
	return nil
}

var callSiteSeed = maphash.MakeSeed() //nolint:gochecknoglobals // constant

// CallSite identifies the stack of the calling goroutine, within this process.
func CallSite() uint64 {
	var callers [48]uintptr
	runtime.Callers(2, callers[:])
	return maphash.Comparable(callSiteSeed, callers)
}
