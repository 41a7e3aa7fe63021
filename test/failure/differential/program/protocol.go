package program

import (
	"time"

	"github.com/kesita/platform/coordination/timing"
)

// The names that the worker and the test share.
const (
	Application  = "generated"
	Version      = "generated-v1"
	WorkflowName = "interpret"
	// Key names each workflow's stream and event.
	Key = "key"
)

// Moment is the point of a run that a Note reports.
type Moment string

// The moments of a run.
const (
	RunBegins Moment = "run begins"
	RunEnds   Moment = "run ends"
	// Succeeds is a deferred call that has found no error.
	Succeeds Moment = "succeeds"
	// Begins is the start of a step's or a transaction's function.
	Begins Moment = "begins"
	// AtGate is a step or a transaction at its stop. The test delays its Answer until the operation may go on.
	AtGate Moment = "at gate"
	// Waits comes before the workflow waits for a message, an event or a child.
	Waits Moment = "waits"
	// Breaks means that a step or a transaction got an error that the program does not contain.
	Breaks Moment = "breaks"
	// Done means that the SDK has returned the operation's result, which is therefore recorded.
	Done Moment = "done"
)

// Note is what a worker tells the test. It goes over HTTP, so that the events do not affect it.
type Note struct {
	// Run identifies one call of the workflow function.
	Run      string
	Workflow string
	Op       string
	Moment   Moment
	Error    string
	// Output is what the deferred call of Succeeds has found.
	Output string
}

// Answer is the test's reply to a Note.
type Answer struct {
	// Cut tells an operation at its gate to have the server end its session.
	Cut bool
}

// Timing returns Kesita's durations, which are about a fifth of those in production. The limits that a busy machine could exceed
// are longer than that, and the intervals for which the test would only wait are shorter.
func Timing() timing.Timing {
	t := timing.Production().Scale(0.2)
	t.Lease, t.Watchdog, t.StepSettle = 18*time.Second, 12*time.Second, 20*time.Second
	t.Renew, t.RenewAttempt, t.Connect, t.LeaseCheck = 3*time.Second, 2500*time.Millisecond, 2500*time.Millisecond, 900*time.Millisecond
	t.Scan, t.Probation = 400*time.Millisecond, 600*time.Millisecond
	return t
}
