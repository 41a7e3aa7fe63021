package timing

import "time"

// AdoptionWatch is how long an adoption watches the SDK's sessions, to tell a process that runs
// workflows from a client. Such a process polls every second, so it will have used a session within
// the last AdoptionRecent of that time.
const (
	AdoptionWatch  = 3 * time.Second
	AdoptionRecent = 2 * time.Second
)

// GuardRemoval is how long an adoption waits for a table from which it removes an earlier release's triggers. Every
// other use of the table waits behind it.
const GuardRemoval = 200 * time.Millisecond

// LongestFreeze is how long after its loss a worker of an earlier release is assumed to be gone, and not frozen.
const LongestFreeze = 24 * time.Hour
