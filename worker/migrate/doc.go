// Package migrate brings a service's database up to date: the SDK's catalog, the shared coordination SQL, the service's own
// migrations, and the rights of its logins. Use it to migrate or adopt a database from your own code. A service that calls app.Main
// already has the command migrate.
//
// Everything belongs to the owner's login; workers own nothing. Run may be repeated, also while workers run, and concurrent runs
// take turns. It checks its input before it changes anything. Each of its transactions ends by granting the logins their rights and
// checking the fence, so running programs keep working wherever it fails or is killed, and the next run continues from there.
//
// Adopt is the other way in: it prepares the database of an existing DBOS application, which keeps its one login and its own
// migration tool. Undo reverses that.
package migrate
