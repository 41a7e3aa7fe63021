package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/timing"
)

// options are what a run is told.
type options struct {
	Seed     uint64
	Duration time.Duration
	Replicas int
	// Versions is how many compatibility versions the replicas have, by turns.
	Versions int
	// Plain is how many of the versions, counted from the last, are ordinary DBOS applications. Half of their load uses the SDK's own API.
	Plain int
	// Adopted makes the database an adopted one, whose fence admits sessions. All versions are then ordinary DBOS applications. They
	// have two logins, and half of them connect through a pooler.
	Adopted bool
	// Timing is the factor of production's profile.
	Timing float64
	// Gap is the mean pause between two strikes.
	Gap time.Duration
	// Rate is how many workflows are submitted in a second.
	Rate float64
	// Cap is the limit of each queue, over all replicas.
	Cap int
	// Stragglers are test clients that keep writing with leases that nobody renews.
	Stragglers int
	// LongSteps: steps keep their transactions open for as long as they may.
	LongSteps bool
	// Only and Without choose kinds of faults, separated by commas.
	Only, Without string
	// Strikes are the numbers of those that are struck; nil: the whole schedule.
	Strikes numbers
	// Program is what runs as a worker process.
	Program string
	// Disk is the size of the file system that the database gets, in MiB; 0: it shares the machine's.
	Disk int
	// Slack is what a busy machine may add to any deadline.
	Slack time.Duration
	// Patience is how long nothing may move on the way to rest.
	Patience time.Duration
}

func defaults() options {
	return options{
		Seed: 1, Duration: 2 * time.Minute, Replicas: 4, Versions: 2, Plain: 1, Timing: 0.1, Gap: 300 * time.Millisecond, Rate: 5, Cap: 6, Stragglers: 4,
		Patience: time.Minute, Disk: 1024, Slack: 1500 * time.Millisecond,
	}
}

var errKind = errors.New("no such kind of fault")

var errReplicas = errors.New("at least two replicas of each version are needed: one takes over what another loses")

// parse reads the command line.
func parse(args []string, out io.Writer) (options, error) {
	o := defaults()
	flags := flag.NewFlagSet("nemesis", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.Uint64Var(&o.Seed, "seed", o.Seed, "makes the schedule")
	flags.DurationVar(&o.Duration, "duration", o.Duration, "how long faults are struck")
	flags.IntVar(&o.Replicas, "replicas", o.Replicas, "worker processes")
	flags.IntVar(&o.Versions, "versions", 0, "compatibility versions of the replicas; 0 is two, or one for less than four replicas")
	flags.IntVar(&o.Plain, "plain", o.Plain, "how many of the versions are ordinary DBOS applications, opened with coordination.NewContext")
	flags.BoolVar(&o.Adopted, "adopted", false, "use an adopted database, with ordinary DBOS applications, two logins and PgBouncer")
	flags.Float64Var(&o.Timing, "timing", o.Timing, "factor of production's timing, from 0.05")
	flags.DurationVar(&o.Gap, "gap", o.Gap, "mean pause between two faults")
	flags.Float64Var(&o.Rate, "rate", o.Rate, "workflows submitted a second")
	flags.IntVar(&o.Cap, "cap", o.Cap, "limit of each queue, over all replicas")
	flags.IntVar(&o.Stragglers, "stragglers", o.Stragglers, "clients that write with leases that nobody renews")
	flags.StringVar(&o.Only, "only", "", "kinds of faults, separated by commas; default all")
	flags.StringVar(&o.Without, "without", "", "kinds of faults that are left out")
	flags.Var(&o.Strikes, "strikes", "numbers of the schedule's faults, separated by commas; default all")
	flags.IntVar(&o.Disk, "disk", o.Disk, "MiB of the database's own file system (root only); 0 is none")
	flags.DurationVar(&o.Slack, "slack", o.Slack, "what a busy machine may add to any deadline")
	flags.DurationVar(&o.Patience, "patience", o.Patience, "how long nothing may move on the way to rest after the last fault; 4m more for a dbos.Sleep if a clock was moved")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.Versions == 0 {
		o.Versions = min(2, max(1, o.Replicas/2))
	}
	if o.Versions < 1 || o.Replicas < 2*o.Versions {
		return o, errReplicas
	}
	for _, kind := range strings.FieldsFunc(o.Only+","+o.Without, func(r rune) bool { return r == ',' }) {
		if !slices.ContainsFunc(weights(), func(w weight) bool { return w.kind == kind }) {
			return o, fmt.Errorf("%w: %q", errKind, kind)
		}
	}
	var err error
	o.Program, err = os.Executable()
	return o, err
}

// isPlain reports whether the version with this number is an ordinary DBOS application.
func (o options) isPlain(version int) bool { return o.Adopted || version >= o.Versions-o.Plain }

func (o options) profile() timing.Timing { return timing.Production().Scale(o.Timing) }

// silence is the workers' time of silence: the default, scaled as far as the library allows.
func (o options) silence() time.Duration {
	return max(timing.ShortestSilence, time.Duration(o.Timing*float64(timing.Silence)))
}
