// Package store reads and writes the product service's tables for its workers and operators, and applications do not need it. They use
// package client. The schema product has tenants, documents with revisions, tasks with generations, runs, provider receipts, questions
// and epochs.
//
// Its statements check three things, each by itself: the tenant, on every
// statement; the generation, checked under the task's row lock wherever work
// goes on; the base revision, compared when a new one becomes current. The lease
// guard of the worker's pool comes on top and is not known here.
//
// Every function is one transaction, or one statement in the caller's. A
// decision of the domain comes back as a sentinel error; every other error is
// the database's, wrapped, and says nothing about the task. No error contains a
// document's text.
package store
