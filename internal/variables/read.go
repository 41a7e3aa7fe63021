package variables

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// ErrConfiguration is coordination.ErrConfiguration.
var ErrConfiguration = errors.New("invalid configuration")

// Lookup returns the value of a variable among NAME=value entries, without the white space around it. The last entry counts.
func Lookup(environ []string, variable string) string {
	return strings.TrimSpace(Exact(environ, variable))
}

// Exact is Lookup with the white space. It is for the variables that choose what a process does, where a blank value must be an
// error and not the default.
func Exact(environ []string, variable string) (value string) {
	for _, entry := range environ {
		if rest, found := strings.CutPrefix(entry, variable+"="); found {
			value = rest
		}
	}
	return value
}

// Worker has the variables that every worker reads, however it was started.
type Worker struct {
	Installation string
	// DrainTime and SilenceTime are nil if they are not set, and negative if they are not durations. The caller checks them, because
	// its configuration may replace them, and sets their limits.
	DrainTime, SilenceTime *time.Duration
	// Earlier marks a worker that is kept only to finish the work of an earlier version. It never makes its version the current one,
	// and fires no schedule.
	Earlier  bool
	Replay   Replay
	Failures Failures
}

// Mode is what a process does in place of becoming a worker.
type Mode string

// The modes. The empty one is that of a worker.
const (
	// Check reports whether the unfinished workflows fit.
	Check Mode = "check"
	// Gate is Check before a rollout. It also refuses work that would be left without a worker.
	Gate Mode = "gate"
	// Move gives the workflows that fit this binary's version.
	Move Mode = "move"
)

// Replay has the variables of the replay check and the move.
type Replay struct {
	Mode Mode
	// Kept are the versions that keep their own workers. Their workflows are neither checked nor moved.
	Kept         []string
	AcceptDoubts Doubts
	// Summary is the path of a file for the end of the report. With VerdictInSummary, its first line is the
	// verdict, and the process exits with 0 whatever that is.
	Summary          string
	VerdictInSummary bool
	// WorkersMove says that workers move the work of versions that have no worker left.
	WorkersMove bool
}

// ReadWorker returns the valid variables of a worker, and an error for each invalid one. The errors match ErrConfiguration.
func ReadWorker(environ []string) (Worker, []error) {
	r := &reader{environ: environ}
	w := Worker{
		Installation: Lookup(environ, Installation),
		DrainTime:    r.duration(DrainTime),
		SilenceTime:  r.duration(SilenceTime),
		Earlier:      r.flag(EarlierVersion),
		Failures:     r.failures(),
		Replay: Replay{
			Mode:             Mode(r.oneOf(ReplayMode, string(Check), string(Gate), string(Move))),
			AcceptDoubts:     r.doubts(ReplayDoubtful),
			Summary:          Exact(environ, ReplaySummary),
			VerdictInSummary: r.oneOf(ReplayVerdict, "status", "summary") == "summary",
			WorkersMove:      r.flag(MoveWorkflows),
		},
	}
	if w.Replay.VerdictInSummary && w.Replay.Summary == "" {
		r.refuse("%s=summary needs %s", ReplayVerdict, ReplaySummary)
	}
	for version := range strings.SplitSeq(Lookup(environ, KeptVersions), ",") {
		if version = strings.TrimSpace(version); version != "" {
			w.Replay.Kept = append(w.Replay.Kept, version)
		}
	}
	if err := CheckInstallation(Installation, w.Installation); err != nil {
		r.refuse("%s", err)
	}
	return w, r.faults
}

// ReadLogFormat reports whether an adopted application is to log as a service does. The error matches ErrConfiguration.
func ReadLogFormat(environ []string) (json bool, err error) {
	if value := Lookup(environ, LogFormat); value == "" || value == "json" {
		return value != "", nil
	}
	return false, fmt.Errorf("%w: %s must be json, or unset", ErrConfiguration, LogFormat)
}

// ReadServices returns the further services of the operator's commands, in lower case.
func ReadServices(environ map[string]string) []string {
	return strings.FieldsFunc(strings.ToLower(environ[Services]), func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// ReadTrustNetwork reports whether commands may reach an adopted database without verifying the server's certificate, as its
// application may.
func ReadTrustNetwork(environ map[string]string) bool { return environ[TrustNetwork] == "true" }

var installationName = regexp.MustCompile(`^[A-Za-z0-9._/-]{0,200}$`)

// CheckInstallation returns an error unless the value of a variable is empty or can be an installation's name.
func CheckInstallation(variable, name string) error {
	if !installationName.MatchString(name) {
		return fmt.Errorf("%s must consist of at most 200 letters, digits and the characters . _ / -", variable)
	}
	return nil
}

// reader collects the errors of several variables.
type reader struct {
	environ []string
	faults  []error
}

func (r *reader) refuse(format string, args ...any) {
	r.faults = append(r.faults, fmt.Errorf("%w: %s", ErrConfiguration, fmt.Sprintf(format, args...)))
}

func (r *reader) oneOf(name string, allowed ...string) string {
	if value := Exact(r.environ, name); value == "" || slices.Contains(allowed, value) {
		return value
	}
	r.refuse("%s must be one of: %s", name, strings.Join(allowed, ", "))
	return ""
}

func (r *reader) flag(name string) bool {
	text := Exact(r.environ, name)
	set, err := strconv.ParseBool(text)
	if err != nil && text != "" {
		r.refuse("%s must be true or false", name)
	}
	return set
}

func (r *reader) duration(name string) *time.Duration {
	text := Lookup(r.environ, name)
	if text == "" {
		return nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		d = -1
	}
	return &d
}
