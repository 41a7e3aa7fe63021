// Package workflow is the API for writing durable workflows. It is meant for services.
//
// A workflow is a Go function that is registered with [Register]. It does its work in steps:
// [RunTransaction] for writes to the service's database, and [RunStep] for everything else. The
// result of each step is recorded in the database as a checkpoint. If the worker is lost, another
// worker continues the workflow from its last checkpoint.
//
// A workflow can also [Sleep], [Start] children, [Send] and [Receive] messages, and run on a
// [Schedule]. An application submits workflows and reads their results with a [Client]. Package
// workflowtest runs workflows in a test.
//
// # Replay
//
// To continue a workflow, a worker runs its function again from the start. Steps that have a
// checkpoint return their recorded result instead of running. This is called a replay, and the
// checkpoints of a workflow are its history.
//
// Calls are matched with checkpoints by their order, so the code between steps must make the same
// calls every time. It must not read the clock (use [Now]), use random numbers or range over a map.
// To change the steps of a workflow that has unfinished instances, see [Changed].
//
// Call the operations of this package only from the goroutine that runs the workflow's function. In
// any other goroutine, or inside RunStep, they return an error and do nothing. For concurrent work,
// start children.
//
// # Waiting
//
// A workflow that waits in [Sleep], [Receive], [GetEvent], [Child.Result], [AwaitAll] or
// [AwaitFirst] occupies no worker and no slot in its queue, and uses up none of its attempts. The
// same holds for a long pause between two tries of a step. The call ends the current run as
// runtime.Goexit does: deferred functions run, but any steps that they call do not. When the wait
// is over, some worker replays the workflow, and this time the call returns.
//
// Deferred functions therefore run at every wait, and not only when the workflow ends.
//
// # Errors
//
// A failure of Kesita's infrastructure, such as an unreachable database or a lost lease, never
// becomes the result of a step or a workflow. The worker either waits until the problem has passed,
// or exits so that another worker continues.
//
// Besides the errors that it documents, every operation can return an error that ends the run. That
// happens when the workflow was cancelled, when another worker has taken it over, when the worker
// is shutting down, or when the history does not match the code. No further step runs after such an
// error, and whatever the function returns is discarded. Simply return the error.
//
// # Limits
//
// [Limits] bounds the size of results and the length of a history. A workflow that loops for a long
// time calls [Continue] to start a new history.
package workflow
