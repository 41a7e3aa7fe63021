package undocumented

import (
	"context"
	"errors"
	"reflect"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// Inside reads the SDK's private record of the workflows that it is running. No Kesita code runs in
// a workflow of dbos.RegisterWorkflow, and the SDK has no function that lists its runs.
//
// It relies on the names and types of unexported fields. LookInside checks them, so if a release
// has other fields, coordination.NewContext fails and nothing runs unprotected.
type Inside struct {
	// active has one key for each run. The key is the workflow's ID or, from DBOS 1.6 on, a struct
	// that contains it.
	active *sync.Map
	// stateKey is the context key of the SDK's workflow state.
	stateKey any
	// contextType is the struct behind a dbos.Context.
	contextType reflect.Type
	// state is set by the first call of RunOf that finds a run.
	state atomic.Pointer[stateFields]
}

// ErrUnknownSDK means that the linked SDK does not have the fields that this package expects.
var ErrUnknownSDK = errors.New("this release of the DBOS SDK is not supported: its runs cannot be observed")

// LookInside returns the Inside of a context from dbos.NewContext, or ErrUnknownSDK.
func LookInside(sdk dbos.Context) (*Inside, error) {
	spy := &keySpy{Context: context.Background()}
	_, _ = dbos.From(sdk, spy).GetWorkflowID() // fails, after it has asked for the state
	fields := reflect.Indirect(reflect.ValueOf(sdk))
	if spy.key == nil || fields.Kind() != reflect.Struct {
		return nil, ErrUnknownSDK
	}
	for _, name := range []string{"activeWorkflowIDs", "activeExecutions"} {
		if field := fields.FieldByName(name); field.IsValid() && field.Type() == reflect.TypeFor[*sync.Map]() && !field.IsNil() {
			return &Inside{active: (*sync.Map)(field.UnsafePointer()), stateKey: spy.key, contextType: fields.Type()}, nil
		}
	}
	return nil, ErrUnknownSDK
}

// keySpy is a context that remembers which value it was asked for.
type keySpy struct {
	context.Context
	key any
}

// Value implements context.Context.
func (s *keySpy) Value(key any) any {
	s.key = key
	return nil
}

// Running returns the workflow ID of each run in this process. A run is listed from just before its
// function starts until that function has returned.
func (i *Inside) Running() (workflowIDs []string) {
	for key := range i.active.Range {
		id, _ := runOfKey(key)
		workflowIDs = append(workflowIDs, id)
	}
	return workflowIDs
}

func runOfKey(key any) (workflowID, token string) {
	if id, is := key.(string); is {
		return id, ""
	}
	fields := reflect.ValueOf(key)
	return fields.FieldByName("workflowID").String(), fields.FieldByName("ownerXID").String()
}

// Listed is the entry of a run in the SDK's list.
type Listed struct {
	// Queued is true if the run was claimed from a queue. Otherwise it was started by
	// dbos.RunWorkflow, whose caller has its handle.
	Queued bool

	active     *sync.Map
	key, value any
}

// Find returns the entry of a run. With an empty token, it returns that of any run of the workflow.
func (i *Inside) Find(workflowID, token string) (entry Listed, found bool) {
	listed := func(key, value any) Listed {
		return Listed{Queued: reflect.ValueOf(value).FieldByName("queueName").String() != "", active: i.active, key: key, value: value}
	}
	if value, found := i.active.Load(workflowID); found {
		return listed(workflowID, value), true
	}
	for key, value := range i.active.Range {
		if _, byID := key.(string); byID {
			break
		}
		if id, own := runOfKey(key); id == workflowID && (token == "" || token == own) {
			return listed(key, value), true
		}
	}
	return Listed{}, false
}

// Has reports whether a run of the workflow is listed.
func (i *Inside) Has(workflowID string) bool {
	_, found := i.Find(workflowID, "")
	return found
}

// Lasts reports whether the run is still listed. Before DBOS 1.6, a later run of the same workflow
// has the same entry.
func (l Listed) Lasts() bool {
	_, found := l.active.Load(l.key)
	return found
}

// Remove takes the run off the list, which frees its slot and lets its workflow run again.
func (l Listed) Remove() { l.active.Delete(l.key) }

// Restore puts the run on the list again.
func (l Listed) Restore() { l.active.LoadOrStore(l.key, l.value) }

// Forget removes a run that is only waiting for the outcome of another run. Before DBOS 1.6 the SDK
// keeps such a run on its list, and therefore drops every later claim of that workflow. With later
// releases Forget does nothing.
func (i *Inside) Forget(workflowID string) { i.active.Delete(workflowID) }

// OnWorkflowGoroutine reports whether the SDK started the calling goroutine to run a workflow's
// function. It is slow.
//
// It relies on the name of a function of the SDK. If that changed, a step that ended without a
// checkpoint would hold up a drain.
func OnWorkflowGoroutine() bool {
	return strings.Contains(string(debug.Stack()), "\ncreated by github.com/dbos-inc/dbos-transact-golang/dbos.(*dbosContext).executeWorkflow")
}

// Run is one execution of a workflow.
type Run struct {
	WorkflowID string
	// Token is the SDK's own name for the execution from DBOS 1.6 on, and empty before.
	Token string
	// Anchor identifies the execution: all of its contexts have the same one, including those of
	// its steps. Use it only for comparisons and weak pointers.
	Anchor *byte
}

// RunOf returns the execution that ctx belongs to. When a child was started without a queue, the
// statements that record its outcome carry the context of its parent.
func (i *Inside) RunOf(ctx context.Context) (run Run, found bool) {
	state := reflect.Indirect(reflect.ValueOf(ctx.Value(i.stateKey)))
	if state.Kind() != reflect.Struct {
		return Run{}, false
	}
	fields := i.fieldsOf(state.Type())
	if fields.context == nil || fields.workflowID == nil {
		return Run{}, false
	}
	own := state.FieldByIndex(fields.context)
	if own.Kind() != reflect.Interface || !own.Elem().IsValid() || own.Elem().Type() != reflect.PointerTo(i.contextType) {
		return Run{}, false
	}
	run = Run{WorkflowID: state.FieldByIndex(fields.workflowID).String(), Anchor: (*byte)(own.Elem().UnsafePointer())}
	if fields.token != nil {
		run.Token = state.FieldByIndex(fields.token).String()
	}
	return run, true
}

// stateFields has the indexes of the fields of the SDK's workflow state, or nil for a missing one.
// RunOf is called several times for each statement, and finding a field by its name is slow.
type stateFields struct{ context, workflowID, token []int }

func (i *Inside) fieldsOf(state reflect.Type) *stateFields {
	if known := i.state.Load(); known != nil {
		return known
	}
	index := func(name string) []int {
		field, _ := state.FieldByName(name)
		return field.Index
	}
	fields := &stateFields{context: index("workflowCtx"), workflowID: index("workflowID"), token: index("ownerXID")}
	i.state.Store(fields)
	return fields
}

// IsCancelled reports whether the context of the execution with this anchor has ended. It returns
// false for nil.
func (i *Inside) IsCancelled(anchor *byte) bool {
	if anchor == nil {
		return false
	}
	ctx, _ := reflect.TypeAssert[context.Context](reflect.NewAt(i.contextType, unsafe.Pointer(anchor))) //nolint:gosec // RunOf took it from a value of this type
	return ctx.Err() != nil
}
