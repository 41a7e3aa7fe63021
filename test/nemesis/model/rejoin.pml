/*
 * Two patient executors and one workflow. An executor may renew a lease that has run out, and that renewal races with the takeover.
 * At any moment the server may be replaced by an earlier copy of itself, which may lack checkpoints, claims and revocations.
 * No executor ever ends itself, so only the database keeps them apart.
 */

#define STEPS 2
#define NOBODY 2

typedef Database {
	bit expired[2], gone[2], revoked[2];	/* gone: a peer has ended the lease early */
	byte owner = NOBODY;
	byte steps				/* the checkpoints */
};
Database db, copy;
bit current[2] = 1;	/* the lease was granted or rejoined on this server */

/* The open transactions, which end with their server. */
bit writing[2];		/* the guard has admitted a write, which locks the lease FOR KEY SHARE */
bit rejoining[2];	/* rejoin_executor() has found that it may renew the lease */
bit revoking[2];	/* recover_executor() has locked the lease FOR UPDATE, and found it lost */

/* What the processes remember. */
bit runs[2], candidate[2];
byte seen[2];		/* the checkpoints that a run relies on */

bit revivedTheEnded, tookOverTheRenewed, wroteAfterTheEnd, wroteOnLostWork, twoRun;

#define LOST(e) (!db.revoked[e] && (db.expired[e] || !current[e]))
#define RUNNING(e) (runs[e] && current[e] && !db.revoked[e])

#ifdef REVOKED_REJOINS
#define MAY_REJOIN(e) (!db.gone[e])
#else
#ifdef GONE_REJOINS
#define MAY_REJOIN(e) (!db.revoked[e])
#else
#define MAY_REJOIN(e) (!db.revoked[e] && !db.gone[e])
#endif
#endif

#ifdef REJOIN_UNLOCKED
#define RENEWAL_LOCK(e) false
#else
#define RENEWAL_LOCK(e) rejoining[e]
#endif

#ifdef WRITES_BEFORE_CHECK
#define VALID(e) (!db.revoked[e] && !db.expired[e])
#else
#define VALID(e) (!db.revoked[e] && !db.expired[e] && current[e])
#endif

#ifdef CLAIM_NOT_CHECKED
#define INTACT(e) (db.steps >= seen[e])
#else
#ifdef CHECKPOINTS_NOT_CHECKED
#define INTACT(e) (db.owner == e)
#else
#define INTACT(e) (db.owner == e && db.steps >= seen[e])
#endif
#endif

#ifdef WRITERS_PASSED
#define LOCKABLE(e) (!RENEWAL_LOCK(e))
#else
#define LOCKABLE(e) (!RENEWAL_LOCK(e) && !writing[e])
#endif

#ifdef CANDIDATE_TRUSTED
#define STILL_LOST(e) (!db.revoked[e])
#else
#define STILL_LOST(e) LOST(e)
#endif

inline checkRuns(e) {
	if
	:: runs[e] && INTACT(e)
	:: else -> runs[e] = 0; seen[e] = 0; db.owner = (db.owner == e -> NOBODY : db.owner)
	fi
}

inline requireOneRun() { twoRun = RUNNING(0) && RUNNING(1); assert(!twoRun) }

proctype Rejoiner(bit e) {
end:	do
	:: atomic { !rejoining[e] && !revoking[e] && MAY_REJOIN(e) -> rejoining[e] = 1 }
	:: atomic {
		rejoining[e] && !revoking[e] -> rejoining[e] = 0;
		revivedTheEnded = db.revoked[e] || db.gone[e]; assert(!revivedTheEnded);
		if
		:: !current[e] -> checkRuns(e)
		:: else
		fi;
		db.expired[e] = 0; current[e] = 1;
		requireOneRun()
	   }
	od
}

/* Each transaction claims the workflow, records its next step, or writes something else. */
proctype Writer(bit e) {
end:	do
	:: atomic { !writing[e] && !revoking[e] && VALID(e) -> writing[e] = 1 }
	:: atomic {
		writing[e] -> writing[e] = 0;
		wroteAfterTheEnd = db.revoked[e]; assert(!wroteAfterTheEnd);
		if
		:: !runs[e] && db.owner == NOBODY -> db.owner = e; runs[e] = 1; seen[e] = db.steps; requireOneRun()
		:: runs[e] && seen[e] < STEPS ->
			wroteOnLostWork = db.steps < seen[e]; assert(!wroteOnLostWork);
			seen[e]++; db.steps = seen[e]
		:: skip
		fi
	   }
	od
}

/* The peers of an executor. They give it no time to come back, and do not ask whether it is idle. */
proctype Taker(bit e) {
end:	do
	:: atomic { !candidate[e] && !revoking[e] && LOST(e) -> candidate[e] = 1 }
	:: atomic { candidate[e] && LOCKABLE(e) -> candidate[e] = 0; revoking[e] = STILL_LOST(e) }
	:: atomic {
		revoking[e] -> revoking[e] = 0;
		tookOverTheRenewed = !LOST(e); assert(!tookOverTheRenewed);
		db.revoked[e] = 1; db.owner = (db.owner == e -> NOBODY : db.owner)
	   }
	:: atomic { !db.revoked[e] && !RENEWAL_LOCK(e) && !revoking[e] -> db.gone[e] = 1; db.expired[e] = 1 }
	od
}

inline assign(to, from) {
	to.expired[0] = from.expired[0]; to.gone[0] = from.gone[0]; to.revoked[0] = from.revoked[0];
	to.expired[1] = from.expired[1]; to.gone[1] = from.gone[1]; to.revoked[1] = from.revoked[1];
	to.owner = from.owner; to.steps = from.steps
}

inline endTransactions(e) { current[e] = 0; writing[e] = 0; rejoining[e] = 0; revoking[e] = 0 }

/* A restart that loses nothing is a copy that is used at once. */
proctype Server() {
end:	do
	:: db.expired[0] = 1
	:: db.expired[1] = 1
	:: d_step { assign(copy, db) }
	:: d_step { assign(db, copy); endTransactions(0); endTransactions(1) }
	od
}

init { atomic { run Rejoiner(0); run Rejoiner(1); run Writer(0); run Writer(1); run Taker(0); run Taker(1); run Server() } }
