// Package program describes a DBOS application as data, together with the events that happen to it, and generates such programs from
// a seed. Tests only. It is not meant for services.
package program

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Processes is how many processes run a program.
const Processes = 2

// Program is a sequence of rounds, which are numbered from 1.
type Program struct{ Rounds []Round }

// Round starts workflows, lets them run until each has reached a stop, and fires events. Then it opens its stops.
type Round struct {
	Workflows []Workflow
	Events    []Event
}

// Workflow is the input of the worker's main workflow function, which interprets it.
type Workflow struct {
	ID string
	// Queue is empty for a workflow that is started with dbos.RunWorkflow.
	Queue     string `json:",omitempty"`
	Partition string `json:",omitempty"`
	Priority  uint   `json:",omitempty"`
	Ops       []Op
	// Fails makes the workflow return its output as an error.
	Fails bool `json:",omitempty"`
	// Exclusive makes each run hold a lock for this workflow, which a deferred call releases.
	Exclusive bool `json:",omitempty"`
	// Tracked makes a deferred call report the run's output, unless the run has failed.
	Tracked bool `json:",omitempty"`
}

// Kind is what an operation does.
type Kind string

// The kinds of operation.
const (
	Step        Kind = "step"        // writes a row
	Transaction Kind = "transaction" // writes a row before its stop and one after it, exactly once
	Refusal     Kind = "refusal"     // a step whose statement fails with Op.Code; the workflow handles the error
	Parallel    Kind = "parallel"    // runs the steps Op.Inner with dbos.Go
	Sleep       Kind = "sleep"
	Receive     Kind = "receive"   // waits for a message, which the test sends
	GetEvent    Kind = "get-event" // waits for the event of a round's beacon
	SetEvent    Kind = "set-event"
	Write       Kind = "write" // appends to the workflow's stream
	Close       Kind = "close" // closes that stream
	Child       Kind = "child" // starts Op.Child, runs Op.Inner, and waits for the child's result
)

// Op is one operation of a workflow.
type Op struct {
	// ID is unique in the program. It is also the operation's result.
	ID   string
	Kind Kind
	// Until makes the operation a stop: it does not return before the events of this round are over.
	Until int `json:",omitempty"`
	// Stubborn makes a step ignore the end of its context.
	Stubborn bool `json:",omitempty"`
	// Connected makes a step acquire its connection before it stops.
	Connected bool `json:",omitempty"`
	// Anonymous leaves the name of a step or a transaction to the SDK.
	Anonymous bool `json:",omitempty"`
	// Locked holds the process's shared lock during the operation. No deferred call releases it.
	Locked bool `json:",omitempty"`
	// Hasty makes Parallel return at the first error, while its other steps still run.
	Hasty bool `json:",omitempty"`
	// Limited starts the child with dbos.WithTimeout and a deferred cancel.
	Limited  bool          `json:",omitempty"`
	Code     string        `json:",omitempty"`
	Duration time.Duration `json:",omitempty"`
	Inner    []Op          `json:",omitempty"`
	Child    *Workflow     `json:",omitempty"`
}

// EventKind is what happens to the application.
type EventKind string

// The kinds of event. Cut and Lock are always the last of their round, because they decide how its stops open.
const (
	Roll   EventKind = "rolling restart"
	Kill   EventKind = "kill"                  // of the process that is at Event.Stops[0]
	Reset  EventKind = "reset all connections" // of that process
	Hangup EventKind = "close all connections" // of that process, in an orderly way, as a proxy does
	Cut    EventKind = "end the sessions"      // of the steps and transactions in Event.Stops
	Lock   EventKind = "lock"                  // Event.Table for Event.Duration, while the stops open
)

// The outages of the database. An outage is always the first event of its round.
const (
	Restart    EventKind = "restart the server"        // which is away for Event.Duration
	Switchover EventKind = "switch over"               // to a standby that has every commit
	ReadOnly   EventKind = "make the server read-only" // for Event.Duration
)

// Event is something ordinary that happens to the application.
type Event struct {
	Kind  EventKind
	Stops []string
	Table string
	// Duration is how long a Lock or an outage lasts, or how long the steps beside one that was Cut go on at most.
	Duration time.Duration
}

// Queue is one of the application's queues. A limit of 0 means none.
type Queue struct {
	Name                            string
	Global, PerWorker, PerPartition int
}

// Open is the queue without limits.
const Open = "open"

// Queues returns the queues that every program has.
func Queues() []Queue {
	return []Queue{
		{Name: Open},
		{Name: "serial", Global: 1},
		{Name: "pair", Global: 2},
		{Name: "local", PerWorker: 1},
		{Name: "keyed", PerPartition: 1},
	}
}

// QueueOf returns the queue of a workflow, or the zero value if it has none.
func QueueOf(w Workflow) Queue {
	for _, q := range Queues() {
		if q.Name == w.Queue {
			return q
		}
	}
	return Queue{}
}

// Capacity returns how many workflows of one partition can run at once, or 0 if there is no limit.
func (q Queue) Capacity() int { return q.Global + q.PerPartition + q.PerWorker*Processes }

// Beacon returns the ID of the workflow that sets an event when a round opens.
func Beacon(round int) string { return fmt.Sprint("beacon", round) }

// Own returns all operations of the workflow itself, in the order in which they begin.
func (w Workflow) Own() []Op { return flatten(w.Ops) }

func flatten(ops []Op) (all []Op) {
	for _, op := range ops {
		all = append(append(all, op), flatten(op.Inner)...)
	}
	return all
}

// Family returns the workflow and its descendants.
func (w Workflow) Family() []Workflow {
	family := []Workflow{w}
	for _, op := range w.Own() {
		if op.Child != nil {
			family = append(family, op.Child.Family()...)
		}
	}
	return family
}

// Stops returns the operations in which the workflow and its descendants wait during the events of a round.
func (w Workflow) Stops(round int) []Op { return stops(w.Ops, round) }

func stops(ops []Op, round int) []Op {
	for _, op := range ops {
		var found []Op
		switch op.Kind {
		case Parallel:
			found = slices.DeleteFunc(slices.Clone(op.Inner), func(step Op) bool { return step.Until < round })
		case Child:
			own := stops(op.Inner, round)
			if found = op.Child.Stops(round); len(found) > 0 && len(own) == 0 {
				own = []Op{op}
			}
			found = append(own, found...)
		default:
			if op.Until >= round {
				found = []Op{op}
			}
		}
		if len(found) > 0 {
			return found
		}
	}
	return nil
}

// Output returns what the workflow returns when nothing goes wrong.
func (w Workflow) Output() string { return output(w.Ops) }

func output(ops []Op) string {
	var results []string
	for _, op := range ops {
		switch op.Kind {
		case Parallel:
			results = append(results, output(op.Inner))
		case Child:
			results = append(results, output(op.Inner)+"("+op.Child.Output()+")")
		case GetEvent:
			results = append(results, Beacon(op.Until))
		default:
			results = append(results, op.ID)
		}
	}
	return strings.Join(results, " ")
}

// Stream returns the values that the workflow writes to its stream.
func (w Workflow) Stream() (values []string) {
	for _, op := range w.Own() {
		if op.Kind == Write {
			values = append(values, op.ID)
		}
	}
	return values
}
