// Package undocumented holds every place where Kesita relies on behaviour of the DBOS SDK or of pgx
// that they do not promise.
//
// Some functions have contract tests in this package, and the others are tested through their
// callers. `make newest` runs both against the newest SDK. Nothing outside this package may match
// the SDK's statements, log messages or function names.
//
// # What the functions rely on
//
//   - SkipStep: a step without a function still taking a number. If that changed, all steps would
//     get one number.
//   - NoOutcome: a run whose result cannot be encoded being dropped. If that changed, waiting
//     workflows would fail.
//   - MakeRetryable, Repeats: the errors after which the SDK repeats a statement. If that changed,
//     a fail-over would end workers, or a workflow would get such an error.
//   - Classify, PolledQueue, IsOutcomeOf, Claimed, ClaimNothing, ReadIntervalAs: the statements
//     that read and poll queues. If that changed, the queue monitor would end healthy workers, work
//     would wait for the polling interval, or a worker could exceed its limit.
//   - ClaimAtMost, ListPartitionsAs: the statements that claim workflows and list partitions. If
//     that changed, one poll could claim a whole backlog, or visit every blocked partition.
//   - UseOf, StepOf, RecordsCall, EndedWorkflow: the statements on checkpoints and outcomes. If
//     that changed, an outage could become a step's result, a lost checkpoint could go unnoticed,
//     and step metrics would be missing; the fence would still hold.
//   - Refuse, Restrict, ListsAllQueues: every durable call reading a checkpoint first, and an
//     outcome that finds no row being awaited. If that changed, a run could not be aborted, and
//     processes would run each other's canaries.
//   - Started, Cancelled, KeepExecutor: the statements that start and cancel workflows. If that
//     changed, an aborted run would cancel its children, or before 1.6 a workflow would run twice.
//   - LooksUpCall, SeeTimer, LooksUpResult, PolledWorkflow, Quarantine, RecordQuarantine,
//     HandleTimeout: the statements that read a checkpoint or poll for a result, the timer of a
//     wait, the stored form of an error, and names of functions. If that changed, a step that was
//     inserted before a wait would run, and a handle that had timed out or met a quarantine would
//     park its workflow.
//   - CurrentPurpose, CurrentLookup, BeginsStep: names of functions, the goroutines that call them,
//     when a wait writes its checkpoint, and the deadline with which a handle polls. If that
//     changed, waiting workflows would lose attempts, or a draining worker would begin further steps.
//   - CurrentRunnerCall, LoadsSchedules: names of functions, and one goroutine for each queue. If
//     that changed, work would wait for the polling interval, and workers of an earlier version
//     would fire schedules.
//   - SkipPartition: a poll going on in silence when a partition is locked. If that changed, a full
//     partitioned queue would fill the log with errors.
//   - CalledBySDK, LooksUpTransaction, OnWorkflowGoroutine, FunctionOf: names of functions on the
//     stack. If that changed, an error in dbos.Tx could abort its run, an outage could fail a
//     transaction, a step without a checkpoint would hold up a drain, or the test kit would report
//     a panic.
//   - InStep: the name of the function that runs a step. If that changed, a write that a step makes
//     without its context would not be checked after a fail-over.
//   - RecordsStep: the name of the function that writes a checkpoint. If that changed, a step in
//     doubt would not wait for its parallel steps.
//   - MomentOf, ErrStopping: the texts of six log messages and one error. If that changed, no queue
//     would be polled, or a stop would keep the lease or cancel workflows.
//   - CheckDriver, DriverTracer: pgx sending a statement with the arguments and the context that a
//     tracer has left. If that changed, the worker would refuse to start.
//   - DroppedClaim: the text of one warning, before 1.6. If that changed, a claim that the SDK
//     dropped would wait up to 40 s.
//   - LookInside, Find, IsCancelled, EndingToken: unexported fields of the runs, and the type of a
//     run's context. If that changed, NewContext would refuse to start, or an aborted run's
//     outcome could be recorded.
//   - AutoUpgrades, PrecedesAutoUpgrade: an unexported field, and one log message. If that changed,
//     dbos.WithAutoUpgrade would be accepted, or refused too late.
//   - HasRecoveryLimit: the SDK's default of 100 recoveries. If that changed, the new default would
//     replace the four attempts.
//   - OnMismatch, CurrentAsker, InParallelStep, EntryOf, WrapEntry, InputTypeName, IsInputError,
//     IsDecodingError: unexported fields, names of functions, and the texts of errors and of one
//     log message. If that changed, the launch or the replay check would fail, or a workflow that
//     does not fit would fail as on plain DBOS.
//   - Sandbox, Row, InterceptLaunch, IsRead, AssumeCompletionTable, AssumeDataSources: unexported
//     fields, the statements that a replay and a start send, and the log message about a queue that
//     is nil. If that changed, the worker would refuse to start, or the replay check would fail its
//     self-test.
//   - StepGoroutines: the names of the methods that run a step. If that changed, a stop could
//     release the lease during a step of dbos.Go.
//   - CurrentAcquisition: that the methods of pgx's pool call Acquire. If that changed, a step that
//     has only read could be repeated after a fail-over.
//   - RetryOf: the log message of a failed try, and its goroutine. If that changed, a step that the
//     SDK retries would be shown as running, and raise no alert until it has failed.
//
// The package also has the names under which the SDK stores its own steps and values, such as
// DBOS.sleep. Kesita's SQL uses the same names, and waits_in_sdk recognises a workflow that waits
// in dbos.Recv by the timer that the call records.
package undocumented
