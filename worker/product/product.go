// Package product is the product service itself, and applications do not need it. The service has a tenant's documents, tasks that
// work on them, and the worker that runs those tasks. This root only assembles: the domain's words are in task, its tables in store,
// the provider's client in summarise, the control ledger in ledger, the workflows in run and purge, and what an application calls in
// client. README.md shows it from outside.
package product

import "embed"

// Migrations holds the directory "migrations": what the product's database has
// beyond the shared coordination schema.
//
//go:embed migrations/*.sql
var Migrations embed.FS
