package timing

import "time"

// MigrationPoll is the pause between two attempts to get a database's migration lock. No guarantee
// depends on it.
const MigrationPoll = 200 * time.Millisecond

// MigrationLock is how long a migration waits for a table lock before it yields to the sessions
// that are queued behind it. It also pauses for this long before it tries again.
const MigrationLock = 2 * time.Second

// MigrationEviction is how long a migration waits, by default, before it ends the sessions of the API and
// of readers that hold it up.
const MigrationEviction = 20 * time.Second

// RecentFailure is how long a failed workflow is reported to operators, unless it is retried.
const RecentFailure = 24 * time.Hour

// RecentLoss is how long the console's metrics report a lost worker. The alert rules rely on it.
const RecentLoss = 30 * time.Minute

// LongWait is how long a workflow may wait in its queue before workers report it. It is a matter of
// the users' patience, so it does not scale. The alert rule for Prometheus has the same threshold.
const LongWait = 15 * time.Minute

// ReadinessKept is the longest time for which the result of the readiness checks is cached.
const ReadinessKept = time.Second

// Look is the interval at which a worker polls the sessions of its peers. Vanished is how long a
// peer must have had no session before it is taken over early. They do not scale, because a live
// worker needs the same time to reconnect in every profile.
const (
	Look     = 500 * time.Millisecond
	Vanished = time.Second
)

// Silence is how long a worker may begin no statement before its peers take it over early, unless it
// sets another time. It leaves room for a pause of 10 s between two polls. ShortestSilence is the least
// time that a worker may set. Like Look, they do not scale.
const (
	Silence         = 12 * time.Second
	ShortestSilence = 3 * time.Second
)

// SessionEnd is how long a session that was told to end is expected to keep its locks.
const SessionEnd = 50 * time.Millisecond

// SessionEndRetryCap is the longest pause between two attempts to end the sessions of an aborted run.
const SessionEndRetryCap = 500 * time.Millisecond

// ResultPoll is the longest pause between two polls of a client for a workflow's result.
const ResultPoll = time.Second

// ListenRetry is the pause before a client tries again to listen for the ends of workflows.
const ListenRetry = time.Second

// IdleConnection is how long a pool keeps an unused connection. The pool checks for these once a
// minute.
const IdleConnection = 30 * time.Second

// Batch is how long a checkpoint waits for the checkpoints of other workflows before it is written
// without them.
const Batch = 10 * time.Millisecond

// WaitReport is how long a worker collects the waits of plain DBOS workflows before it reports them
// in one statement. A wait that is younger than this when its worker is lost may cost an attempt.
const WaitReport = 100 * time.Millisecond

// WaitWithdrawal is how long before the timeout of a wait its report is withdrawn, so that the
// database has the withdrawal before the workflow's code runs again.
const WaitWithdrawal = 3 * WaitReport

// DrainPoll is the interval at which a stopping worker looks for workflows that it can hand over.
const DrainPoll = 100 * time.Millisecond

// DrainSettle is how long a draining worker delays a workflow's outcome, so that a parallel step which
// the workflow has just started can be seen.
const DrainSettle = 10 * time.Millisecond

// RoundTrip is roughly the shortest time that a query can take. A result that is younger than this
// is as fresh as a new one would be.
const RoundTrip = 100 * time.Microsecond

// ShortSleep is the longest sleep, or pause between two tries of a step, during which a workflow keeps
// its slot. It equals the interval at which the SDK wakes sleeping workflows.
const ShortSleep = time.Second

// The pauses between the polls of a queue that is woken; see package dispatch. They do not scale,
// and none exceeds Timing.QueuePoll.
const (
	// FirstFollowUp is the pause before a worker that has claimed work polls for more. Further
	// pauses grow from it.
	FirstFollowUp = time.Millisecond
	// FruitlessPause is the least pause when runs keep ending and the polls that follow claim
	// nothing.
	FruitlessPause = 20 * time.Millisecond
	// LongestSDKRetry is the SDK's longest pause before it repeats a statement, with its jitter.
	LongestSDKRetry = 32 * time.Second
	// QuickSearch is how long the server may take to find a queue's next workflows before the
	// polls are spaced out.
	QuickSearch = time.Millisecond
	// FullQueuePause is the least pause before new work makes a worker poll a queue that it has
	// just found full. It is also the pause of a queue that has long been at its worker's limit.
	FullQueuePause = 100 * time.Millisecond
	// PausePerRun is how much each run in the process adds to the least pause of a queue with a
	// limit per worker, because the SDK counts all runs before each poll.
	PausePerRun = 10 * time.Microsecond
	// TurnWait is the longest that a poll waits for the polls of peers before it goes ahead beside
	// them.
	TurnWait = 100 * time.Millisecond
)

// How long the replay check waits for a workflow's code to make its next call.
const (
	// ReplaySettle applies when the code has read its whole history, and has parallel steps.
	ReplaySettle = 50 * time.Millisecond
	// ReplayQuiet applies when only parallel steps, or only code beyond the history, can still move.
	ReplayQuiet = time.Second
	// ReplayStall applies otherwise. After it, the workflow is doubtful.
	ReplayStall = 5 * time.Second
	// ReplayLimit bounds one whole replay.
	ReplayLimit = time.Minute
)

// MemoryPoll is how often the process that parses a document checks its memory use.
//
// Deprecated: the library does not use it. The parser defines its own.
const MemoryPoll = 10 * time.Millisecond

// ModelAnswer is how long a language model may take to respond, unless PROVIDER_TIMEOUT is set.
//
// Deprecated: the library does not use it. A service defines its own durations.
const ModelAnswer = 5 * time.Minute

// MigrationCatalog is how long the SDK may take to upgrade its catalog, which may mean building
// indexes over the whole journal.
const MigrationCatalog = time.Hour
