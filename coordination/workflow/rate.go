package workflow

import (
	"math"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

// Rate limits how many workflows of a queue may begin in any period of the length Per, on all workers
// together. A workflow counts when it begins, and again after an operator's retry. It does not count,
// and is not held back, when it continues after a wait or a takeover. The zero value is no limit.
type Rate struct {
	Starts int
	Per    time.Duration
}

// Validate returns an error that matches [ErrRequest] unless r is zero, or has at least one start in
// a period of at least a millisecond.
func (r Rate) Validate() error {
	switch {
	case r.Starts > math.MaxInt32:
		return journal.TooLarge("rate", int64(r.Starts), math.MaxInt32, "starts")
	case r != Rate{} && (r.Starts < 1 || r.Per.Milliseconds() < 1):
		return journal.Invalid("rate", "must have at least 1 start in a period of at least 1 ms")
	}
	return nil
}
