// Package run is the workflow product.run, and applications do not need it. It runs one generation of one task, from the document's
// revision over the provider's answer to a new revision.
//
//	load -> summarise -> publish -> settle
//
// A step may have to wait: for the user's answer to a question, for the end of a pause
// that the provider asked for, for an operator after a restore. Then it runs again.
//
// The tables decide, not the checkpoints: every step checks tenant, generation
// and state again, and may run twice. No text passes a checkpoint or an input,
// only identifiers and codes: the text is read inside the step that sends it,
// and the answer goes straight to its table.
//
// A document that is too long for the provider is summarised in parts. The step summarise then runs once for each part, and once more
// for each request that the provider finds too large.
//
// A failure of the business, such as a provider's refusal, is the error of its step and carries a task.FailureCode. The workflow settles
// the task with that code and then fails, so that the log and `kesita explain` show the reason and an operator can retry it. An error that
// nobody expected is settled as internal_error. Errors of the platform never get here (see workflow.RunStep).
package run
