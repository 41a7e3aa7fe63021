package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/test/nemesis/checker"
)

// result is what a run came to.
type result struct {
	Options options
	Report  checker.Report
	Struck  map[string]int
	Took    time.Duration
	// Err is what went wrong beside broken promises. The report is empty when the run came to no audit.
	Err error
}

// String tells a person.
func (r result) String() string {
	var text strings.Builder
	total := 0
	hit := r.hit()
	for _, kind := range slices.Sorted(maps.Keys(hit)) {
		fmt.Fprintf(&text, "%8d  %s\n", hit[kind], kind)
		total += hit[kind]
	}
	p := r.Report
	fmt.Fprintf(&text, "%8d  faults in all, in %s\n", total, r.Took.Round(time.Second))
	fmt.Fprintf(&text, "%d workflows accepted (%d lost with their server), %d succeeded, %d quarantined; %d claims, %d leases revoked, %d workflows taken over; %d processes, %d writes\n",
		p.Submitted, p.Lost, p.Succeeded, p.Quarantines, p.Claims, p.Revocations, p.Takeovers, p.Processes, p.Writes)
	fmt.Fprintf(&text, "slowest takeover, less what faults obstructed: %.2f s after the expiry\n", float64(p.SlowestTakeover)/1e6)
	for _, rule := range slices.Sorted(maps.Keys(p.Checks)) {
		fmt.Fprintf(&text, "%8d  checks: %s\n", p.Checks[rule], rule)
	}
	return text.String()
}

// hit is how often each kind of fault hit, those that were allowed and are not in the schedule included.
func (r result) hit() map[string]int {
	hit := maps.Clone(r.Report.Faults)
	for _, w := range weights() {
		if hit != nil && r.Options.allows(w.kind) {
			hit[w.kind] += 0
		}
	}
	return hit
}

// tell prints the verdict and returns the exit status.
func tell(out io.Writer, report checker.Report, err error) int {
	const most = 40
	if err != nil {
		fmt.Fprintln(out, err)
	}
	for i, v := range report.Violations {
		if i == most {
			fmt.Fprintf(out, "and %d more\n", len(report.Violations)-most)
			break
		}
		fmt.Fprintln(out, "VIOLATION", v)
	}
	if err != nil || len(report.Violations) > 0 {
		return 1
	}
	fmt.Fprintln(out, "no promise was broken")
	return 0
}
