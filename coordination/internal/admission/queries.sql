-- The statements of package admission. All but record and can_be_ended run with whatever login and role an
-- application's pool has.

-- name: identify
-- When one of its processes dies, a server restarts without a new start time, but it does reset its statistics.
select pg_catalog.pg_is_in_recovery(), extract(epoch from pg_catalog.pg_postmaster_start_time())::text,
       extract(epoch from pg_catalog.pg_stat_get_bgwriter_stat_reset_time())::text

-- name: describe
-- The start has a form that does not depend on the session's DateStyle.
select pg_catalog.pg_backend_pid(), pg_catalog.to_json(workflow_coordination.session_start()) #>> '{}'

-- name: mark
-- Takes the lock of session_mark(), as mark_session of package lease does. It identifies a pooled session while a
-- statement changes its name.
select pg_catalog.pg_try_advisory_lock_shared((mark >> 32)::integer, mark::bit(32)::integer)
  from pg_catalog.uuid_hash_extended($1::uuid, 0) mark

-- name: admit
-- The three statements are one transaction, which a frozen worker cannot leave open. Its commit need not be durable,
-- because the record lasts no longer than the server's process. The arguments are the executor's ID and whether the
-- session is pooled.
set transaction isolation level read committed, read write;
set local synchronous_commit = off;
select workflow_coordination.admit_session('%s', workflow_coordination.session_start(), %t)

-- name: record
select workflow_coordination.record_session($1, $2::text::integer, nullif($3::text, '')::timestamptz, $4)

-- name: read_only
-- The second statement is for a transaction that is already open.
set default_transaction_read_only = on; set transaction_read_only = on

-- name: writable
reset default_transaction_read_only

-- name: can_be_ended
select l.rolname::text, workflow_coordination.may_end(n.nspowner, l.oid)
  from pg_catalog.pg_roles l, pg_catalog.pg_namespace n
 where l.rolname = coalesce(nullif($1::text, ''), session_user) and n.nspname = 'workflow_coordination'
