// Package coordination keeps DBOS workflows running on PostgreSQL when a worker dies, hangs or
// freezes. Another worker of the same service then continues each workflow from its last
// checkpoint, and the database refuses further writes from the old worker.
//
// It is meant for services that already use the DBOS SDK, and for those that need a main function
// of their own. A new service normally starts with package worker/app, which does the rest of this
// for it.
//
// A [Runtime] is one worker. It holds a lease in the service's database, and can write only while
// it has that lease. The database enforces this with the fence: a trigger on each table or, in an
// adopted database, a takeover that ends the worker's sessions. A Runtime also takes over the
// workflows of workers that were lost, and has a watchdog that ends its own process when it stalls.
//
// # Where to start
//
//   - To protect an existing DBOS application, call [NewContext] instead of dbos.NewContext, and
//     [NewPool] or [NewEarlyPool] instead of pgxpool.New.
//   - To write your own main function, call [Open], register workflows with [workflow.Register],
//     and call [Runtime.Launch]. Wrap these calls in [Retry], and stop with [Runtime.Shutdown].
//   - To submit a workflow, use [workflow.Client.Submit].
//   - To write to the database outside [workflow.RunTransaction], use [Runtime.OpenPool], or
//     [Runtime.ConfigurePool] for a pool of your own.
//   - To call another system, send the request through [Runtime.HTTPClient]. With any other
//     client, call [Runtime.ConfirmLease] first.
//   - To answer health checks, use [Runtime.Health] or [Runtime.Readiness].
//
// # Risks
//
// A Runtime exits the process with status 75 when it has lost its lease or has stalled. Run it
// under a supervisor that restarts it.
//
// The fence covers the tables of one database. It cannot recall a request that was sent to another
// system, and it does not stop someone who misuses a worker's database login.
package coordination
