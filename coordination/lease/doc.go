// Package lease decides which workers may write, and applications do not need it except for the [Pool] that worker/app gives them.
//
// Each worker process holds a lease in PostgreSQL, and the connections that this package opens carry
// its executor's ID. In a database of migrate, triggers refuse the writes of an executor whose lease
// has ended. An adopted database has no such triggers. It admits a session only while the executor
// has its lease, and a revocation ends the admitted sessions.
//
// Only the database's clock decides whether a lease is valid. The local clock is used to stop
// trusting a lease: that happens Timing.Lease after the last successful renewal was sent.
//
//	            renew (every Timing.Renew)
//	              +----+
//	              |    v
//	register --> active --- Release (after a clean stop) ---> released
//	              |
//	              +-------- Abandon, crash, pause: expiry ---> revoked by a peer
//
// A lost lease can never be renewed. The SQL is in the folder sql, where fence.sql defines the
// triggers, and sessions.sql the admission.
package lease
