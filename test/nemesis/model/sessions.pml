/*
 * The fence of an adopted database, which admits sessions and does not check writes. One executor has two connections. It ignores its
 * lease, and goes on reconnecting and writing. One connection has a second login, and the other leads through a pooler.
 */

#define SECOND_LOGIN 0
#define POOLED 1

bit expired, revoked;
bit locked;		/* a takeover has the executor's row FOR UPDATE */
bit permitted;		/* a takeover may end the sessions of the second login */
bit prepared;		/* a prepared transaction of the executor */
bit wroteAfterTheEnd, endedAStranger;

/* A connection's session, as the server knows it. */
bit exists[2];
bit admitting[2];	/* an admission has seen a valid lease, and has not committed */
bit recorded[2];	/* its row in the table of sessions */
bit named[2];		/* it has the executor's name or mark */
bit writing[2];
bit signalled[2];
/* The worker's own note that it may use the session. */
bit admitted[2];
/* The pooler has given the session to another client. */
bit passedOn;

#define HELD(i) (exists[i] && !(i == POOLED && passedOn))
#define IDLE(i) (HELD(i) && !admitting[i] && !writing[i])

#ifdef ADMITTED_WITHOUT_LEASE
#define ADMISSIBLE (!locked)
#else
#define ADMISSIBLE (!locked && !expired)
#endif

#ifdef ADMISSION_UNLOCKED
#define KEY_SHARED false
#else
#define KEY_SHARED (admitting[0] || admitting[1])
#endif

#ifdef NEXT_CLIENT_COUNTS
#define LISTED(i) (exists[i] && recorded[i])
#else
#define LISTED(i) (exists[i] && recorded[i] && (i != POOLED || named[i]))
#endif

#define MAY_END(i) (i != SECOND_LOGIN || permitted)

inline commitWrite() { wroteAfterTheEnd = revoked; assert(!wroteAfterTheEnd) }

/* A session may end at any time. One that was signalled may take any time to end, and may still commit. */
proctype Connection(byte i) {
end:	do
	:: atomic { !exists[i] -> exists[i] = 1; named[i] = 1 }
	:: atomic { IDLE(i) && named[i] && !admitted[i] && ADMISSIBLE -> admitting[i] = 1 }
	:: atomic { admitting[i] -> admitting[i] = 0; recorded[i] = 1; admitted[i] = 1 }
	:: atomic { IDLE(i) && named[i] && admitted[i] -> writing[i] = 1 }
	:: atomic { writing[i] -> writing[i] = 0; commitWrite() }
	:: atomic { writing[i] -> writing[i] = 0; prepared = 1 }
	:: atomic { IDLE(i) && named[i] -> named[i] = 0 } /* the application's DISCARD ALL */
	:: atomic {
		IDLE(i) && !named[i] -> named[i] = 1;
#ifndef NOT_READMITTED
		admitted[i] = admitted[i] && i != POOLED
#endif
	   }
	:: atomic {
		exists[i] -> exists[i] = 0; admitting[i] = 0; recorded[i] = 0; named[i] = 0; writing[i] = 0; signalled[i] = 0; admitted[i] = 0;
		passedOn = passedOn && i != POOLED
	   }
	od
}

/* It resets an idle session that the worker has left. The worker's next connection may get the same session. */
proctype Pooler() {
end:	do
	:: atomic { IDLE(POOLED) -> passedOn = 1; named[POOLED] = 0; admitted[POOLED] = 0 }
	:: atomic { passedOn -> passedOn = 0; named[POOLED] = 1 }
	od
}

proctype Surroundings() {
end:	do
	:: expired = 1
	:: permitted = 1
	:: atomic { prepared -> prepared = 0; commitWrite() }
	od
}

inline terminate(i) {
	if
	:: LISTED(i) && MAY_END(i) -> signalled[i] = 1; endedAStranger = !HELD(i); assert(!endedAStranger)
	:: else
	fi
}

#ifdef END_NOT_AWAITED
#define AWAITED(i) (LISTED(i) && !signalled[i])
#else
#ifdef UNENDABLE_IGNORED
#define AWAITED(i) (LISTED(i) && MAY_END(i))
#else
#define AWAITED(i) LISTED(i)
#endif
#endif

/* It may give up, or die, whenever it would have to wait. The next scan then begins again. */
proctype Disconnector() {
again:	atomic { expired && !KEY_SHARED -> locked = 1 }
	atomic { terminate(SECOND_LOGIN) }
	atomic { terminate(POOLED) }
	if
	:: !AWAITED(SECOND_LOGIN) && !AWAITED(POOLED)
	:: locked = 0; goto again
	fi;
#ifndef PREPARED_IGNORED
	if
	:: !prepared
	:: locked = 0; goto again
	fi;
#endif
	atomic { revoked = 1; locked = 0 }
}

init { atomic { run Connection(SECOND_LOGIN); run Connection(POOLED); run Pooler(); run Surroundings(); run Disconnector() } }
