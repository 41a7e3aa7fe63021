package program

import (
	"fmt"
	"strings"
)

// String returns the program with one line for each workflow and each event.
func (p Program) String() string {
	var text strings.Builder
	for i, round := range p.Rounds {
		fmt.Fprintf(&text, "round %d\n", i+1)
		for _, w := range round.Workflows {
			fmt.Fprintf(&text, "  start %s\n", w)
		}
		for _, e := range round.Events {
			fmt.Fprintf(&text, "  event: %s\n", e)
		}
	}
	return text.String()
}

func (w Workflow) String() string {
	return w.ID + when(w.Queue != "", " in queue "+w.Queue) + when(w.Partition != "", "/"+w.Partition) +
		when(w.Priority != 0, fmt.Sprint(" with priority ", w.Priority)) + ": " + list(w.Ops) + when(w.Fails, ", fail") +
		when(w.Exclusive, ", exclusive") + when(w.Tracked, ", tracked")
}

func (op Op) String() string {
	text := when(op.Stubborn, "stubborn ") + when(op.Connected, "connected ") + when(op.Hasty, "hasty ") + when(op.Limited, "limited ") +
		when(op.Anonymous, "anonymous ") + when(op.Locked, "locked ") + string(op.Kind) + " " + op.ID + when(op.Code != "", " "+op.Code) + when(op.Duration != 0, " "+op.Duration.String()) +
		when(op.Until != 0, fmt.Sprint(" until round ", op.Until))
	if op.Child != nil {
		text += " {" + op.Child.String() + "}"
	}
	return text + when(len(op.Inner) > 0, " ["+list(op.Inner)+"]")
}

func (e Event) String() string {
	return string(e.Kind) + when(len(e.Stops) > 0, " at "+strings.Join(e.Stops, ", ")) + when(e.Table != "", " "+e.Table) +
		when(e.Duration != 0, " ("+e.Duration.String()+")")
}

func list(ops []Op) string {
	texts := make([]string, len(ops))
	for i, op := range ops {
		texts[i] = op.String()
	}
	return strings.Join(texts, ", ")
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
