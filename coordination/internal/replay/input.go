package replay

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"sync"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// poison is valid JSON that encoding/json decodes into no ordinary type, not even into an interface: it is
// a number, and too large for each type of number.
const poison = "1e999"

// lenient matches the names of the well-known types that do accept poison.
var lenient = regexp.MustCompile(`^\**(json\.(RawMessage|Number)|jsontext\.|big\.|decimal\.)`)

// jsonOf returns a stored value as JSON, and false if it is absent or has another format.
func jsonOf(stored, serialization *string) (text []byte, isJSON bool) {
	format := ""
	if serialization != nil {
		format = *serialization
	}
	switch {
	case stored == nil:
		return nil, false
	case format == dbos.PortableSerializerName:
		return []byte(*stored), true
	case format != "" && format != undocumented.DefaultFormat:
		return nil, false
	}
	text, err := base64.StdEncoding.DecodeString(*stored)
	return text, err == nil
}

// storedAs is the reverse of jsonOf.
func storedAs(text []byte, serialization *string) *string {
	if serialization != nil && *serialization == dbos.PortableSerializerName {
		return new(string(text))
	}
	return new(base64.StdEncoding.EncodeToString(text))
}

// inputType is the Go type of a workflow's input. The SDK has erased it, but names it in an error, and
// encoding/json returns the type itself when it meets poison.
type inputType struct {
	// name is empty for an interface.
	name  string
	once  sync.Once
	found reflect.Type
}

// typeOf returns the type of a plain workflow's input, or nil if it cannot be found out.
func (c *Checker) typeOf(ctx context.Context, w *registered) reflect.Type {
	w.input.once.Do(func() {
		if w.input.name == "" || lenient.MatchString(w.input.name) {
			w.input.found = reflect.TypeFor[json.RawMessage]()
			return
		}
		types := make(chan reflect.Type, 1)
		spy := &registered{entry: func(ctx dbos.Context, input any, serialization string) (any, error) {
			_, err := w.entry(ctx, input, serialization)
			if refusal, is := errors.AsType[*json.UnmarshalTypeError](err); is && refusal.Type != nil {
				types <- refusal.Type
			}
			return nil, nil
		}}
		// After an error, the replay of the workflow itself reports it.
		_, _ = c.replay(context.WithoutCancel(ctx), spy, &journal.Snapshot{WorkflowID: "input-type", Input: storedAs([]byte(poison), nil)})
		// A type that decodes itself may have failed on another type.
		if len(types) > 0 {
			if t := <-types; strings.TrimLeft(t.String(), "*") == strings.TrimLeft(w.input.name, "*") {
				w.input.found = t
			}
		}
	})
	return w.input.found
}

// checkInput compares the input of a plain workflow with its Go type, without calling the workflow's
// function. checked is false if that is not possible, and only a replay can tell.
func (c *Checker) checkInput(ctx context.Context, w *registered, s *journal.Snapshot) (result Result, checked bool) {
	fits := Result{Verdict: Fits}
	if w.managed {
		return fits, false
	}
	text, isJSON := inputOf(w, s)
	if custom := c.config.Serializer; custom != nil && custom.Name() == s.Serialization {
		value, err := custom.Decode(s.Input)
		if err != nil || value != nil && w.input.name != "" && fmt.Sprintf("%T", value) != w.input.name {
			return misfit("the input no longer decodes into %s", cmp.Or(w.input.name, "the code's type")), true
		}
		return fits, true
	}
	if !isJSON {
		return fits, s.Input == nil || *s.Input == undocumented.NilValue
	}
	t := c.typeOf(ctx, w)
	if t == nil {
		return fits, false
	}
	err := codec.DecodeAs(text, t)
	if renamed, is := errors.AsType[*codec.RenameError](err); is {
		return doubt(variables.DoubtField, "in the input, %v", renamed), true
	} else if err != nil {
		return misfit("the input no longer decodes into %s", w.input.name), true
	}
	return fits, true
}

// inputOf returns the JSON that the SDK decodes into the workflow's input.
func inputOf(w *registered, s *journal.Snapshot) (text []byte, isJSON bool) {
	text, isJSON = jsonOf(s.Input, &s.Serialization)
	if !isJSON || s.Serialization != dbos.PortableSerializerName || w.input.name == reflect.TypeFor[dbos.PortableWorkflowArgs]().String() {
		return text, isJSON
	}
	var envelope struct{ PositionalArgs []json.RawMessage }
	if err := json.Unmarshal(text, &envelope); err != nil {
		return nil, false
	}
	return append(envelope.PositionalArgs, json.RawMessage("null"))[0], true
}
