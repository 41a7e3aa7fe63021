package journal

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"
)

// The reasons for which the journal refuses an operation. After each of them the transaction is
// still usable. Package workflow documents the first three.
var (
	ErrRequest  = errors.New("the request is not valid")
	ErrNotFound = errors.New("no such workflow")
	ErrEnded    = errors.New("the workflow has ended")
	// ErrTaken means that the executor no longer has the workflow's claim. The caller must roll
	// back.
	ErrTaken = errors.New("the workflow was cancelled, or another run has it")
	// ErrRecorded means that the step already has a checkpoint. The caller must roll back.
	ErrRecorded = errors.New("the step is recorded already")
	// ErrIDInUse means that the request's ID belongs to a different workflow. It is a
	// *RequestError.
	ErrIDInUse = Invalid("id", "belongs to a workflow with another name or parent")
)

// Request has the same fields as workflow.Request, which documents them.
type Request struct {
	Queue, Workflow, ID string
	Input               any
	Delay               time.Duration
	Priority            int
	Partition           string
	Deadline            time.Time
}

// Encode returns the input as JSON, or a *RequestError for the first field that the database would
// refuse.
func (r Request) Encode() ([]byte, error) {
	err := cmp.Or(CheckName("queue", r.Queue), CheckName("workflow name", r.Workflow), CheckName("id", r.ID), checkDeadline(r.Deadline))
	if err == nil && r.Partition != "" {
		err = CheckName("partition", r.Partition)
	}
	switch {
	case err != nil:
		return nil, err
	case r.Priority < 0:
		return nil, Invalid("priority", "is negative; 0 comes first")
	case r.Priority > math.MaxInt32:
		problem := fmt.Sprintf("is %d, the limit is %d", r.Priority, math.MaxInt32)
		return nil, &RequestError{Field: "priority", Problem: problem, Size: int64(r.Priority), Limit: math.MaxInt32}
	}
	return EncodeValue("input", r.Input)
}

// EncodeWithKey is like Encode, and also checks the key of SubmitOrReplace.
func (r Request) EncodeWithKey(key string) ([]byte, error) {
	if err := checkKey("key", key); err != nil {
		return nil, err
	}
	return r.Encode()
}

// options returns the p_options argument of add_workflow(). The delay is counted from now. carrier
// is the workflow's trace context, and may be nil. The result is text, which pgx can send in every query mode.
func (r Request) options(now time.Time, carrier map[string]string) string {
	options := map[string]any{"priority": r.Priority}
	for name, value := range carrier {
		options[name] = value
	}
	if r.Delay > 0 {
		options["due"] = now.Add(r.Delay).UnixMilli()
	}
	if r.Partition != "" {
		options["partition"] = r.Partition
	}
	if !r.Deadline.IsZero() {
		options["deadline"] = r.Deadline.UnixMilli()
	}
	text, _ := json.Marshal(options) // strings and numbers cannot fail
	return string(text)
}

// keyed is what WithKey returns.
type keyed struct {
	key     string
	message any
}

// WithKey implements workflow.WithKey.
func WithKey(key string, message any) any { return keyed{key, message} }

// MarshalJSON always fails. It is reached only if the result of WithKey is used other than as the
// message of Send, where the key would have no effect and the message would be lost.
func (keyed) MarshalJSON() ([]byte, error) {
	return nil, errors.New("only the whole message of Send can have a key")
}

// EncodeMessage checks the arguments of Send. It returns the message as JSON, and its key, which is
// empty unless the message comes from WithKey. The error matches *RequestError.
func EncodeMessage(id, topic string, message any) (body []byte, key string, err error) {
	err = cmp.Or(CheckName("id", id), CheckName("topic", topic))
	if k, hasKey := message.(keyed); hasKey {
		key, message, err = k.key, k.message, cmp.Or(err, checkKey("message key", k.key))
	}
	if err != nil {
		return nil, "", err
	}
	body, err = EncodeValue("message", message)
	return body, key, err
}

// checkKey validates a key. Unlike CheckName it reserves no prefix, because keys often come
// from other systems, and a random key may begin with a dash.
func checkKey(field, key string) error {
	switch {
	case key == "":
		return Invalid(field, "is empty")
	case len(key) > LongestName:
		return TooLarge(field, int64(len(key)), LongestName, "bytes")
	}
	return CheckText(field, key)
}
