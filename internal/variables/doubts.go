package variables

import (
	"slices"
	"strings"
)

// Doubts is a set of the kinds of doubt that the replay check can have.
type Doubts uint16

// The kinds of doubt, in the order of doubtNames. docs/replay-check.md explains them.
const (
	DoubtAnonymous Doubts = 1 << iota
	DoubtError
	DoubtField
	DoubtGap
	DoubtOutside
	DoubtQueue
	DoubtStalled
	DoubtUnchecked
	// EarlyEnd is the misfit of a plain workflow whose code ends before its history does. It is accepted only by name.
	EarlyEnd

	AllDoubts = DoubtUnchecked | (DoubtUnchecked - 1)
)

const doubtNames = "anonymous, error, field, gap, outside, queue, stalled, unchecked, end"

// Has reports whether d contains all of other.
func (d Doubts) Has(other Doubts) bool { return d&other == other }

// String returns the set as a value of KESITA_REPLAY_DOUBTFUL.
func (d Doubts) String() string {
	var names []string
	for i, name := range strings.Split(doubtNames, ", ") {
		if d.Has(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

func (r *reader) doubts(variable string) (accepted Doubts) {
	value := Exact(r.environ, variable)
	switch value {
	case "", "refuse":
		return 0
	case "accept":
		return AllDoubts
	}
	for name := range strings.SplitSeq(value, ",") {
		i := slices.Index(strings.Split(doubtNames, ", "), strings.TrimSpace(name))
		if i < 0 {
			r.refuse("%s must be refuse, accept, or some of these with commas between them: %s", variable, doubtNames)
			return 0
		}
		accepted |= 1 << i
	}
	return accepted
}
