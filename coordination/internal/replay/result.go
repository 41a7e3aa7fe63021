package replay

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kesita/platform/internal/variables"
)

// Verdict says whether a history fits the code.
type Verdict string

// The verdicts.
const (
	Fits   Verdict = "fits"
	Misfit Verdict = "misfit"
	// Doubtful means that the check cannot tell.
	Doubtful Verdict = "doubtful"
	// Elsewhere means that this binary neither knows the workflow nor listens to its queue.
	Elsewhere Verdict = "skipped"
)

// Result is a Verdict and its reason. With Fits, a reason says what could not be compared. It contains no value of the workflow.
type Result struct {
	Verdict Verdict
	Reason  string
	// Doubts has the kinds of all doubts.
	Doubts variables.Doubts
}

func misfit(format string, args ...any) Result {
	return Result{Verdict: Misfit, Reason: fmt.Sprintf(format, args...)}
}

func doubt(kind variables.Doubts, format string, args ...any) Result {
	return Result{Doubtful, fmt.Sprintf("[%s] ", kind) + fmt.Sprintf(format, args...), kind}
}

// and combines two results, either of which may be empty. The first misfit counts alone. Doubts add up, but a long reason takes only
// those of a new kind.
func (r Result) and(other Result) Result {
	const long = 600
	switch {
	case r.Verdict == Misfit:
		return r
	case other.Verdict == Misfit:
		return other
	case !strings.Contains(r.Reason, other.Reason) && (len(r.Reason) < long || !r.Doubts.Has(other.Doubts)):
		r.Reason = strings.TrimPrefix(r.Reason+"; "+other.Reason, "; ")
	}
	if r.Doubts |= other.Doubts; r.Doubts != 0 {
		r.Verdict = Doubtful
	}
	r.Verdict = cmp.Or(r.Verdict, Fits)
	return r
}
