-- The statements of package dispatch. The functions and the triggers that notify are in
-- coordination/journal/sql/run_wake.sql.

-- name: shortened_interval
-- An expression: the polling interval, in seconds, that this process's SDK reads for a queue. It is never longer than
-- the configured one, which a probe's private queue keeps. The parameter is a JSON form of pauses.
case when name like 'kesita-probe-%' then polling_interval_sec
     else least(polling_interval_sec, greatest(0.001, ($pauses::jsonb -> 'absent' ->> name)::float8,
                                               case when worker_concurrency is not null
                                                   then ($pauses::jsonb ->> 'counting')::float8 end)) end

-- name: take_turn
-- Sent inside a poll's transaction, before its first statement, with the queue's number and the longest wait in
-- milliseconds. The first statement waits for the peers' polls. The transaction then starts anew, so that its snapshot
-- includes their claims.
select workflow_coordination.await_turn(%[1]d, %[2]d); commit and chain; select workflow_coordination.keep_turn(%[1]d)

-- name: partitions
-- Replaces the SDK's list of the partitions of the queue $1; see coordination/journal/sql/run_partitions.sql.
with own (applies) as materialized (select workflow_coordination.limits_open($1))
select * from ($original) listed where not (select applies from own)
union all
select * from workflow_coordination.startable_partitions($1) where (select applies from own)

-- name: is_queue_full
select workflow_coordination.is_queue_full($1)

-- name: listen_for_work
listen kesita_work

-- name: backend
select pg_backend_pid()

-- name: listen_for_ends
-- The shared lock tells the trigger announce_end that somebody listens.
listen kesita_end; select pg_try_advisory_lock_shared(1801810295, 0)

-- name: stop_listening_for_ends
unlisten kesita_end; select pg_advisory_unlock_shared(1801810295, 0)
