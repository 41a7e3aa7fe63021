package replay

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// The SDK decodes a recorded value into a type that Kesita cannot see, and drops the keys that the type
// lacks. A probe finds those keys: it replaces one value with poison, and replays. If the code notices, its
// type has that key. The answer depends only on the type, so it is kept for each place in the code.
//
// A field that takes any value, such as a json.RawMessage, looks as if it were missing. So before a doubt is
// raised, the code is given the decoding error. If it returns that error, the type is known.
//
// When a step's result does not decode, the replay is stopped at once. For a message, an event or a child's
// result the SDK gives no sign, and the code gets the error. Only the way in which the replay then ends
// shows that it noticed.

// novelKey is a key that no struct has. It is a number, so that every map fails on its value or on itself.
const novelKey = "2718281828"

// prober probes the value of one checkpoint.
type prober struct {
	checker  *Checker
	workflow *registered
	baseline *Run
	step     int
	// value is the whole decoded value. A probe changes it in place, and restores it.
	value any
	// stalled is set when a probe has not reached its end, and so has no answer.
	stalled bool
	err     error
}

// question identifies a probe.
type question struct {
	workflow   *registered
	site       uint64
	step, path string
}

// typeAt asks for the type into which a checkpoint is decoded.
type typeAt question

// checkFields returns a doubt for each place at which the code would silently ignore a part of a recorded value.
func (c *Checker) checkFields(ctx context.Context, w *registered, baseline *Run) (result Result, err error) {
	if c.config.Accepted.Has(variables.DoubtField | variables.DoubtUnchecked) {
		return Result{}, nil
	}
	reported := map[question]bool{}
	for _, step := range slices.Sorted(maps.Keys(baseline.sites)) {
		p, stored := &prober{checker: c, workflow: w, baseline: baseline, step: step}, baseline.snapshot.Steps[step]
		silent := isAwaited(stored.Name)
		ofSDK := strings.HasPrefix(stored.Name, undocumented.StepPrefix) && stored.Name != undocumented.SelectStep
		text, isJSON := jsonOf(stored.Output, stored.Serialization)
		if !isJSON || stored.Error != nil || ofSDK && (!silent || c.config.Exited == nil) || !silent && !bytes.ContainsRune(text, '{') || reported[p.question("")] {
			continue
		}
		if p.value = decoded(text); p.value == nil {
			continue
		}
		found := p.examine(ctx, text, silent)
		if p.err != nil {
			return Result{}, p.err
		}
		result, reported[p.question("")] = result.and(found), found.Doubts != 0
	}
	return result, nil
}

func decoded(text []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&value) // invalid text has no value
	return value
}

func (p *prober) question(path string) question {
	return question{p.workflow, p.baseline.sites[p.step], p.baseline.nameAt(p.step), path}
}

// examine returns a doubt, or nothing. The reason names no key, because the keys of a map are data.
func (p *prober) examine(ctx context.Context, text []byte, silent bool) Result {
	value, what := p.value, p.baseline.describe(p.step)
	// An opaque type, such as json.RawMessage, keeps everything. It refuses only what is no JSON.
	switch opaque := !p.rejects(ctx, "", func(poison any) { p.value = poison }, func() { p.value = value }); {
	case opaque && silent && !p.ask("syntax", func() bool { return p.notices(ctx, []byte("?")) }):
		return doubt(variables.DoubtUnchecked, "the code goes on in the same way if the value of %s does not decode, so a changed type would go unnoticed", what)
	case !opaque && p.ignores(ctx, "", value) && !keeps(p.revealType(ctx), text):
		return doubt(variables.DoubtField, "the code's type for %s lacks a recorded field, which may have been renamed", what)
	case p.stalled:
		return doubt(variables.DoubtStalled, "the code stands still when it is replayed again, so its type for %s cannot be examined", what)
	}
	return Result{}
}

// revealType returns the type into which the SDK decodes the checkpoint, or nil if the code does not pass on the error.
func (p *prober) revealType(ctx context.Context) reflect.Type {
	return remember(p.checker, typeAt(p.question("")), func() (reflect.Type, bool) {
		failures := make(chan error, 1)
		p.replay(ctx, &registered{revealing: true, entry: func(ctx dbos.Context, input any, serialization string) (any, error) {
			_, err := p.workflow.entry(ctx, input, serialization)
			failures <- err
			return nil, err
		}}, []byte(poison))
		if len(failures) == 0 {
			return nil, p.err == nil
		}
		err := <-failures
		switch refusal, found := errors.AsType[*json.UnmarshalTypeError](err); {
		case !found || refusal.Field != "":
			return nil, true
		case !undocumented.IsDecodingError(err): // the code has decoded a raw value by itself
			return reflect.TypeFor[json.RawMessage](), true
		default:
			return refusal.Type, true
		}
	})
}

// keeps reports whether a value still has its fields after it was decoded into t and encoded again. t may be nil.
func keeps(t reflect.Type, text []byte) bool {
	if t == nil {
		return false
	}
	value := reflect.New(t).Interface()
	if json.Unmarshal(text, value) != nil {
		return false
	}
	again, err := json.Marshal(value)
	return err == nil && !loses(decoded(bytes.ToLower(text)), decoded(bytes.ToLower(again))) // keys match in any case
}

func loses(before, after any) bool {
	switch before := before.(type) {
	case []any:
		list, _ := after.([]any)
		return !slices.EqualFunc(before, list, func(was, is any) bool { return !loses(was, is) })
	case map[string]any:
		fields, _ := after.(map[string]any)
		for key, was := range before {
			if is, has := fields[key]; !isEmpty(was) && (!has || loses(was, is)) {
				return true
			}
		}
	}
	return false
}

// ignores reports whether the code's type lacks a field at or below node. In a path, a star stands for every
// element of a list or a map.
func (p *prober) ignores(ctx context.Context, path string, node any) bool {
	switch node := node.(type) {
	case []any:
		return slices.ContainsFunc(node, func(element any) bool { return p.ignores(ctx, path+".*", element) })
	case map[string]any:
		poisons := func(key string) bool {
			was, had := node[key]
			return p.rejects(ctx, path+"."+key, func(poison any) { node[key] = poison }, func() {
				if node[key] = was; !had {
					delete(node, key)
				}
			})
		}
		isMap := len(node) > 0 && poisons(novelKey)
		return slices.ContainsFunc(slices.Sorted(maps.Keys(node)), func(key string) bool {
			switch {
			case isEmpty(node[key]): // nothing would be lost
				return false
			case isMap:
				return p.ignores(ctx, path+".*", node[key])
			}
			return !poisons(key) || p.ignores(ctx, path+"."+key, node[key])
		})
	}
	return false
}

func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case map[string]any:
		return len(value) == 0
	}
	return value == nil || value == false || value == "" || value == json.Number("0")
}

// rejects reports whether the code notices a poison that spoil puts into the value. The second poison is for
// the types that take any number, such as decimals.
func (p *prober) rejects(ctx context.Context, path string, spoil func(poison any), restore func()) bool {
	return p.ask(path, func() bool {
		return slices.ContainsFunc([]any{json.Number(poison), []any{json.Number(poison)}}, func(poison any) bool {
			spoil(poison)
			text, _ := json.Marshal(p.value) // it was decoded from JSON
			restore()
			return p.notices(ctx, text)
		})
	})
}

// ask returns the remembered answer of a probe. Without an answer it returns true, which raises no doubt of its own.
func (p *prober) ask(path string, probe func() bool) bool {
	return remember(p.checker, p.question(path), func() (answer, sure bool) {
		answer = p.err != nil || p.stalled || probe()
		return answer, p.err == nil && !p.stalled
	})
}

// replay replays with another value in the checkpoint. It may set p.err.
func (p *prober) replay(ctx context.Context, w *registered, text []byte) (r *Run) {
	r, p.err = p.checker.replayWith(ctx, w, p.baseline, p.step, func(s *journal.StoredStep) { s.Output = storedAs(text, s.Serialization) })
	return r
}

// notices reports whether another value in the checkpoint makes a difference.
func (p *prober) notices(ctx context.Context, text []byte) bool {
	r := p.replay(ctx, p.workflow, text)
	if p.err != nil {
		return true
	}
	result, usual := r.result(), p.baseline.result()
	p.stalled = !r.halted && result != usual && result.Doubts.Has(variables.DoubtStalled)
	return result != usual || r.end != p.baseline.end || r.beyond != p.baseline.beyond
}
