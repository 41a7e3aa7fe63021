package program

// TrafficName is the name of the workflow that keeps the application busy during a restart or a switchover. Its input is a Traffic.
const TrafficName = "traffic"

// Traffic is a way in which a workflow calls another system and writes.
type Traffic string

// The kinds of traffic.
const (
	// Mailing is one step that makes many calls. It notes each, so that a repetition skips it, and ignores a failure of the note.
	Mailing Traffic = "mailing"
	// Charge is a step with retries. It makes its call in a transaction, and is answered only after the outage.
	Charge Traffic = "charge"
	// Chain has a step for each call, which repeats its write until that succeeds.
	Chain Traffic = "chain"
)

// Call is a call to the other system, which the test plays. The answer says whether it was the workflow's last.
type Call struct {
	Workflow string
	Number   int
}
