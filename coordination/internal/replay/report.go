package replay

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// summarySize is what Kubernetes keeps of a container's last message, less a margin.
const summarySize = 4000

// The words that begin a line of the report, besides the verdicts.
const (
	stranded = "stranded"
	moved    = "moved"
	held     = "held"
)

// Report is what a process that has checked or moved workflows tells its caller.
type Report struct {
	Settings variables.Replay
	// Version is the binary's.
	Version  string
	Findings []Finding
	// Err is why the check could not be completed.
	Err error
}

// judge returns the first word and the reason of a finding's line, and whether it makes the command fail.
func (r Report) judge(f Finding) (word, reason string, refused bool) {
	accepted := Survey{AcceptDoubts: r.Settings.AcceptDoubts}.Accepts(f.Result)
	switch {
	case f.Move == journal.Moved:
		return moved, f.Reason, false
	case f.Move != "":
		return held, "it fits, but a worker is running it; repeat the move when that worker has stopped", true
	case f.Verdict == Elsewhere:
		return string(f.Verdict), f.Reason, false
	case f.Stopped && !accepted && r.Settings.Mode != variables.Move:
		return string(f.Verdict), f.Reason + " (it is parked or quarantined already, so this does not count)", false
	case accepted && r.Settings.Mode == variables.Gate && f.Version != "" && f.Version != r.Version && !r.Settings.WorkersMove && !f.Stopped:
		return stranded, "it fits, but its version would have no worker", true
	}
	return string(f.Verdict), f.Reason, !accepted
}

// printable quotes a name unless it is one word.
func printable(name string) string {
	if name == "" || strings.ContainsFunc(name, func(c rune) bool { return unicode.IsSpace(c) || !unicode.IsPrint(c) || c == '"' }) {
		return strconv.Quote(name)
	}
	return name
}

// Write prints one line for each workflow, the refused ones last, and then the totals. It also writes the
// summary's file. It returns whether the command has passed.
func (r Report) Write(out io.Writer) (passed bool, err error) {
	var others, refusals []string
	counts, advice := map[string]int{}, map[string]bool{}
	for _, f := range r.Findings {
		word, reason, refused := r.judge(f)
		counts[word]++
		line := strings.TrimSpace(fmt.Sprintf("%-8s  %s  %s  %s", word, printable(f.WorkflowID), printable(f.Version), reason))
		if refused {
			refusals, advice[word] = append(refusals, line), true
		} else {
			others = append(others, line)
		}
	}
	passed = len(refusals) == 0 && r.Err == nil
	ending := r.ending(counts, advice)
	if _, err := io.WriteString(out, strings.Join(slices.Concat(others, refusals, []string{ending}), "\n")); err != nil {
		return false, fmt.Errorf("write the report: %w", err)
	}
	if r.Settings.Summary == "" {
		return passed, nil
	}
	if err := os.WriteFile(r.Settings.Summary, []byte(r.summary(passed, refusals, ending)), 0o600); err != nil {
		return false, fmt.Errorf("write %s: %w", variables.ReplaySummary, err)
	}
	return passed, nil
}

// ending returns the totals, and what to do about each kind of refusal.
func (r Report) ending(counts map[string]int, advice map[string]bool) string {
	var totals []string
	for _, word := range slices.Sorted(maps.Keys(counts)) {
		totals = append(totals, fmt.Sprintf("%s %d", word, counts[word]))
	}
	if len(totals) == 0 {
		totals = []string{"no workflows"}
	}
	text := fmt.Sprintf("replay %s with version %s: %s\n", r.Settings.Mode, printable(r.Version), strings.Join(totals, ", "))
	if r.Err != nil {
		text = fmt.Sprintf("replay %s failed: %.1000s\n", r.Settings.Mode, r.Err)
	}
	if advice[string(Misfit)] {
		text += "For the misfits, change the code so that it fits, or give it a new version and keep workers of the old one until they have ended.\n"
	}
	if advice[string(Doubtful)] {
		kinds := r.Settings.AcceptDoubts
		for _, f := range r.Findings {
			if _, _, refused := r.judge(f); refused {
				kinds |= f.Doubts
			}
		}
		text += "If you know that the doubtful workflows fit, set " + variables.ReplayDoubtful + "=" + kinds.String() + ".\n"
	}
	if advice[stranded] {
		text += "For the stranded workflows, let the new workers move them (" + variables.MoveWorkflows + "=true), or keep workers of their version (" + variables.KeptVersions + ").\n"
	}
	return text
}

// summary returns as many refusals as there is room for, and the ending.
func (r Report) summary(passed bool, refusals []string, ending string) string {
	const reserve = 50 // for the line that counts the rest
	var text strings.Builder
	if r.Settings.VerdictInSummary {
		text.WriteString(map[bool]string{true: "passed\n", false: "refused\n"}[passed])
	}
	for i, line := range refusals {
		if text.Len()+len(line)+len(ending)+reserve > summarySize {
			fmt.Fprintf(&text, "and %d more; the log lists all of them\n", len(refusals)-i)
			break
		}
		text.WriteString(line + "\n")
	}
	return text.String() + ending
}
