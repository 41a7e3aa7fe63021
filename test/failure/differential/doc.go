// Package differential tests that an adopted application never behaves worse than on plain DBOS. Tests only. It is not meant for
// services.
//
// A seed generates a program (package program): about sixty workflows, and the events that happen to their two processes. The test
// plays it twice, on plain DBOS and under coordination.NewContext in an adopted database. Both use the same worker binary and TLS,
// and each has a real PostgreSQL server of its own. A process that ends is started again, on plain DBOS under its old executor ID.
//
// Each program also has two outages of the database. One is a switchover that loses nothing. In the other, the server restarts or is
// read-only, either for two seconds or for longer than a lease.
//
// Restarts and switchovers happen under traffic: further workflows, whose steps retry or write many times, keep calling another
// system. After a restart, they may make no call that plain DBOS would not. After a switchover, Kesita may repeat each running step once.
//
// # When events fire
//
// Events do not depend on the clock. Each round of a program starts workflows, and each of those runs until it reaches a stop: a step
// or a transaction that waits for the test, or a wait for a message, an event or a child. An event fires only when every workflow is
// at its stop or behind a queue's limit. After the last event the stops open, and the workflows finish.
//
// A seed therefore fixes the program, and where each workflow is when an event fires. It does not fix which process claims which
// workflow, so the rules below count the events that really hit a run.
//
// # What "worse" means
//
// Both histories are checked against what the program does when nothing goes wrong. Each of these is a finding:
//
//   - outcome: a workflow ends with another status, or its handle gives a client another result or error. This includes a child
//     that was cancelled, a workflow that was quarantined, and a deferred call that takes an unfinished run for a success.
//   - status: a client sees an unfinished workflow as anything but ENQUEUED or PENDING.
//   - stream: a client's dbos.ReadStream returns no error, but not exactly the values of the whole workflow.
//   - writes: a transaction commits twice, or a write of a workflow that finished is missing.
//   - repetition: a step begins after its result was recorded, or more often than the events explain. It may begin once more for each
//     time that its process was ended, or that a broken connection failed a step of its workflow or of an ancestor. A step that fails
//     by itself may also be repeated once in a process that lost a connection.
//   - stale write: a run commits a write after a later run of the same workflow has written.
//   - limit: more workflows of a queue are under way than it allows.
//   - order: a queue that runs one workflow at a time starts them out of order.
//   - exit: a process ends by itself, or an orderly stop fails. This is worse whatever plain DBOS does.
//   - stuck: workflows neither reach their stops nor finish within five leases.
//
// Kesita is worse if it has a finding that plain DBOS does not have. Where a broken connection failed a step, it is also worse if both
// have the finding, because Kesita promises to run that step again.
//
// The test accepts two documented differences. A workflow in whose step three processes have died may be held for a long time, and
// quarantined after a fourth, so no program does that. And a process that has lost all its connections while its peer kept its own may be
// taken over before it has connected again, and then exits. An outage of the database excuses no exit.
//
// # The replay check
//
// Programs have anonymous steps, locks and deferred calls. In each round, when the workflows are at their stops, the replay check runs
// twice: with the workers' binary, and with a rebuild that has another version, shifted lines and a further function. Any verdict but
// "fits" fails the test.
//
// A further test stops a program in its first round, and tries to move its work to versions in which the anonymous steps are
// replaced or swapped. It fails if a workflow moves that has recorded such a step, or if that workflow does not move to the rebuild.
//
// # Running it
//
// By default the test plays the seeds of CI. The variable SEEDS selects others, as in SEEDS=7 or SEEDS=1-40,99. A failure prints the
// findings, what the affected workflows did, the program, and the command that repeats it.
package differential
