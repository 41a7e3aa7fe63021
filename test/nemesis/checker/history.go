package checker

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Kinds of events.
const (
	// Run is the header: the first event, once.
	Run = "run"
	// Submitted is a workflow whose enqueueing was confirmed.
	Submitted = "submitted"
	// Fault is something broken on purpose, from At to Until.
	Fault = "fault"
	// Promoted is a standby that became the server; what was accepted behind Position is gone.
	Promoted = "promoted"
	// Started is the begin of one worker process.
	Started = "started"
	// Ready is when it said that it serves.
	Ready = "ready"
	// Health is a change of what a process answers to a probe: Name is Live or Ready, Status its answer, 0 for none.
	Health = "health"
	// Live is the name of the other probe.
	Live = "live"
	// Exited is its end.
	Exited = "exited"
	// Log is one line of a worker's log.
	Log = "log"
	// Write is one committed change of one row.
	Write = "write"
	// Calm is when the last fault ended and nothing new is submitted.
	Calm = "calm"
	// Rest is when nothing was left to do.
	Rest = "rest"
	// End is when the workers were told to stop.
	End = "end"
)

// Event is one line of a history. Times are microseconds since 1970, of one clock.
type Event struct {
	Kind string `json:"kind"`
	At   int64  `json:"at"`

	Header *Header `json:"header,omitempty"`

	// Submitted, Log, Write of a workflow's row.
	Workflow string `json:"workflow,omitempty"`
	// Position is a place in the server's log: of a submission, or of the last record that a promoted standby had.
	Position int64 `json:"position,omitempty"`

	// Fault: its name, its end, whom it hits ("" is everybody), and how often it struck.
	Name   string `json:"name,omitempty"`
	Until  int64  `json:"until,omitempty"`
	Target string `json:"target,omitempty"`
	Count  int    `json:"count,omitempty"`

	// Started, Ready, Exited, Log, Write.
	Process   string `json:"process,omitempty"`
	Executor  string `json:"executor,omitempty"`
	Status    int    `json:"status,omitempty"`
	Operation string `json:"operation,omitempty"`
	Reason    string `json:"reason,omitempty"`

	// Write: Commit is when its transaction committed, Begun when its statement began, At when the row was written. Server is the
	// timeline() of that moment.
	Commit int64  `json:"commit,omitempty"`
	Begun  int64  `json:"begun,omitempty"`
	Serial int64  `json:"serial,omitempty"`
	Xid    string `json:"xid,omitempty"`
	Server string `json:"server,omitempty"`
	Table  string `json:"table,omitempty"`
	Key    string `json:"key,omitempty"`
	Old    *Row   `json:"old,omitempty"`
	New    *Row   `json:"new,omitempty"`
}

// Header says what was run and what it promised.
type Header struct {
	Seed     uint64         `json:"seed"`
	Replicas int            `json:"replicas"`
	Caps     map[string]int `json:"caps"` // of each queue, over all replicas
	// Adopted says that the database fences sessions, and has no guards.
	Adopted bool `json:"adopted,omitempty"`
	// Versions is how many compatibility versions the replicas have; Foreign an application whose work lies in the same
	// journal, and which has no worker.
	Versions int    `json:"versions,omitempty"`
	Foreign  string `json:"foreign,omitempty"`
	// UnknownSteps has, for each version that takes part in deploys, the names of the steps that it cannot replay.
	UnknownSteps map[string][]string `json:"unknown_steps,omitempty"`
	// Durations of the timing profile, in microseconds.
	Lease       int64 `json:"lease"`
	Renew       int64 `json:"renew"`
	Scan        int64 `json:"scan"`
	Transaction int64 `json:"transaction"`
	Watchdog    int64 `json:"watchdog"`
	Tick        int64 `json:"tick"`
	ForcedExit  int64 `json:"forced_exit"`
	SilentPeer  int64 `json:"silent_peer"`
	Statement   int64 `json:"statement"`
	// Silence is the shortest freeze after which a worker may be taken over early, or 0 if there is none.
	Silence int64 `json:"silence,omitempty"`
	// MaxAttempts and Ceiling are when a workflow is quarantined.
	MaxAttempts int `json:"max_attempts"`
	Ceiling     int `json:"ceiling"`
	// Slack is what a busy machine may add to any deadline.
	Slack int64 `json:"slack"`
}

// Row is what the rules look at in a row; the tables have different columns.
type Row struct {
	// A workflow and an executor.
	Application string `json:"application,omitempty"`
	Version     string `json:"version,omitempty"`
	// A workflow.
	Status    string  `json:"status,omitempty"`
	Executor  string  `json:"executor,omitempty"`
	Attempts  int     `json:"attempts,omitempty"`
	Queue     *string `json:"queue,omitempty"`
	Priority  int     `json:"priority,omitempty"`
	Partition *string `json:"partition,omitempty"`
	Deadline  *int64  `json:"deadline,omitempty"`
	Timeout   *int64  `json:"timeout,omitempty"`
	// An executor.
	State    string   `json:"state,omitempty"`
	Expires  int64    `json:"expires,omitempty"`
	Timeline string   `json:"timeline,omitempty"`
	Culprits []string `json:"culprits,omitempty"`
	Vanished string   `json:"vanished,omitempty"`
	// Patient is set under NewContext. Heartbeat is the executor's last renewal, and Returned when it last rejoined.
	Patient   bool  `json:"patient,omitempty"`
	Heartbeat int64 `json:"heartbeat,omitempty"`
	Returned  int64 `json:"returned,omitempty"`
	// Work that is set aside; Group is the size of the group in which it last returned.
	Group     int  `json:"group,omitempty"`
	Signalled bool `json:"signalled,omitempty"`
	Settled   bool `json:"settled,omitempty"`
	// A checkpoint, and a run of a step.
	Name string `json:"name,omitempty"`
	Step int    `json:"step,omitempty"`
	// A takeover.
	Refunds int    `json:"refunds,omitempty"`
	Action  string `json:"action,omitempty"`
	Cause   string `json:"cause,omitempty"`
}

// ErrHistory says that a history cannot be judged.
var ErrHistory = errors.New("history cannot be read")

// Read returns the events of a history, one JSON object a line.
func Read(from io.Reader) ([]Event, error) {
	const longest = 1 << 20
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, longest)
	var events []Event
	for lines.Scan() {
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return nil, fmt.Errorf("%w: line %d: %w", ErrHistory, len(events)+1, err)
		}
		events = append(events, e)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHistory, err)
	}
	if len(events) == 0 || events[0].Kind != Run || events[0].Header == nil {
		return nil, fmt.Errorf("%w: it does not begin with a header", ErrHistory)
	}
	return events, nil
}
