// Package replay checks whether the histories of unfinished workflows fit this binary's code.
//
// The real SDK runs the real workflow functions, in a context that has no database; see
// undocumented.Sandbox. Each read of a checkpoint is answered from a snapshot of the history. Where there
// is none, the answer is an invented checkpoint with a name that no call has, so no step ever runs. The
// SDK then reports the name that the code asked for, and the call blocks until the replay is ended; see ending.go.
//
// Checker is the entry point. A Run is one replay. The probes in fields.go and input.go replay again with
// a changed value, to find out what the code's types would silently ignore. anonymous.go and children.go
// check what a replay does not show. Protect makes a pool safe for a process that only checks, and Report
// writes what people and the Terraform modules read.
package replay
