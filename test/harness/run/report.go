package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

const module = "github.com/kesita/platform"

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// result is how a test ended, or a package when it has no test.
type result struct {
	pkg, test string
	took      time.Duration
}

// String is the shortest name that says which test it is.
func (r result) String() string {
	return strings.TrimSpace(strings.TrimPrefix(strings.TrimPrefix(r.pkg, module), "/") + " " + r.test)
}

// report tells people how a run of go test goes.
type report struct {
	out     io.Writer
	flags   []string
	began   time.Time
	running map[result]bool     // packages and their top-level tests that did not end yet
	output  map[result][]string // of tests that did not end yet, and of packages
	passed  []result
	failed  []result
}

func newReport(out io.Writer, flags []string) *report {
	return &report{out: out, flags: flags, began: time.Now(), running: map[result]bool{}, output: map[result][]string{}}
}

// add takes the next event and says whether it was worth a line.
func (r *report) add(e event) (said bool) {
	of := result{pkg: e.Package, test: e.Test}
	top := !strings.Contains(e.Test, "/")
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
		return true
	case "start", "run":
		if top {
			r.running[of] = true
		}
	case "output":
		r.output[of] = append(r.output[of], e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.unfinished(e.Package)
		}
		delete(r.running, of)
		said = r.ended(e, result{of.pkg, of.test, time.Duration(e.Elapsed * float64(time.Second))})
		delete(r.output, of)
	}
	return said
}

// unfinished prints and forgets the tests that were still running when their package ended. After a timeout or a crash, go test reports
// no result for them, and puts the reason into the output of one of them.
func (r *report) unfinished(pkg string) {
	byName := func(a, b result) int { return cmp.Compare(a.test, b.test) }
	for _, of := range slices.SortedFunc(maps.Keys(r.output), byName) {
		if of.pkg != pkg || of.test == "" {
			continue
		}
		if text := shorten(r.output[of]); len(text) > 0 {
			fmt.Fprintf(r.out, "UNFINISHED  %s\n%s", of, strings.Join(text, ""))
		}
		delete(r.output, of)
		delete(r.running, of)
	}
}

// ended takes the result of a test or a package.
func (r *report) ended(e event, of result) (said bool) {
	switch {
	case e.Test == "" && e.Action == "skip": // a package without tests
		return false
	case e.Action == "pass" && e.Test == "":
		fmt.Fprintf(r.out, "ok    %6s  %s\n", of.took.Round(100*time.Millisecond), of)
	case e.Action == "pass":
		r.passed = append(r.passed, of)
		return false
	case e.Test == "" && slices.ContainsFunc(r.failed, func(f result) bool { return f.pkg == of.pkg }):
		fmt.Fprintf(r.out, "FAIL  %6s  %s\n", of.took.Round(100*time.Millisecond), of)
	default:
		text := shorten(r.output[result{pkg: of.pkg, test: of.test}])
		fmt.Fprintf(r.out, "%s  %s\n%s", strings.ToUpper(e.Action), of, strings.Join(text, ""))
		r.failed = append(r.failed, of)
	}
	return true
}

// shorten keeps of each log that a test printed the first errors: they say why a worker ended, which a repetition may not show.
func shorten(lines []string) []string {
	const most = 3
	kept := 0
	return slices.DeleteFunc(lines, func(line string) bool {
		switch {
		case !strings.HasPrefix(strings.TrimSpace(line), "{"):
			kept = 0
			return strings.HasPrefix(line, "=== ")
		case strings.Contains(line, `"level":"ERROR"`):
			kept++
			return kept > most
		}
		return true
	})
}

// progress says what runs.
func (r *report) progress() {
	var tests []string
	for of := range r.running {
		if of.test != "" {
			tests = append(tests, of.String())
		}
	}
	slices.Sort(tests)
	doing := "compiling"
	if len(tests) > 0 {
		doing = fmt.Sprintf("%d tests passed, %d run, such as %s", len(r.passed), len(tests), tests[0])
	}
	fmt.Fprintf(r.out, "      %6s  %s\n", time.Since(r.began).Round(time.Second), doing)
}

// end says how it went, and returns the commands that repeat what failed.
func (r *report) end() (repeat []string) {
	for _, f := range r.failed {
		inner := func(other result) bool { return other.pkg == f.pkg && strings.HasPrefix(other.test, f.test+"/") }
		if f.test == "" || !slices.ContainsFunc(r.failed, inner) {
			repeat = append(repeat, "To repeat it:  "+r.repeat(f))
		}
	}
	r.slowest()
	fmt.Fprintf(r.out, "\n%d tests passed, %d failed, in %s\n", len(r.passed), len(repeat), time.Since(r.began).Round(time.Second))
	if len(repeat) > 0 {
		fmt.Fprintln(r.out, strings.Join(repeat, "\n"))
	}
	return repeat
}

// slowest names the ten tests that took longest, because a quick run stays quick only while somebody looks. A test took as long as its
// longest subtest: go test leaves parallel ones out of its time.
func (r *report) slowest() {
	longest := map[result]time.Duration{}
	for _, p := range r.passed {
		top, _, _ := strings.Cut(p.test, "/")
		of := result{pkg: p.pkg, test: top}
		longest[of] = max(longest[of], p.took)
	}
	tests := slices.SortedFunc(maps.Keys(longest), func(a, b result) int { return cmp.Compare(longest[b], longest[a]) })
	fmt.Fprintln(r.out, "\nThe slowest tests:")
	for _, test := range tests[:min(10, len(tests))] {
		fmt.Fprintf(r.out, "      %6s  %s\n", longest[test].Round(100*time.Millisecond), test)
	}
}

// repeat is the command that runs one test again.
func (r *report) repeat(f result) string {
	command := append([]string{"go test -count=1"}, r.flags...)
	if major := os.Getenv("HARNESS_POSTGRES"); major != "" {
		command[0] = "HARNESS_POSTGRES=" + major + " " + command[0]
	}
	if f.test != "" {
		command = append(command, "-run '^"+strings.ReplaceAll(f.test, "/", "$/^")+"$'")
	}
	return strings.Join(append(command, "."+strings.TrimPrefix(f.pkg, module)), " ")
}
