// Package inspect answers the questions of the operator's commands, and applications do not need it.
//
//   - [Database] checks that the fence is complete and that all work is making progress.
//   - [Workflow] and [Unfinished] explain why workflows are not making progress.
//   - [Revoke] ends an executor and takes over its work.
package inspect
