-- The statements with which a worker manages its lease and verifies the fence.

-- name: register
-- The second result says whether the executor must have its sessions admitted. The next two identify the server, as in
-- package admission.
select workflow_coordination.register_executor($1, $2, $3, $4, $5, $6, $7), (
           select a.adoption is not null from workflow_coordination.application a),
       extract(epoch from pg_catalog.pg_postmaster_start_time())::text,
       coalesce(extract(epoch from pg_catalog.pg_stat_get_bgwriter_stat_reset_time())::text, ''),
       (select m.new_mark from workflow_coordination.replace_restart_mark($1) m)
  from pg_catalog.set_config('kesita.admits_sessions', 'on', true) admits,
       pg_catalog.set_config('kesita.rejoins', case when $8 then 'patient' else 'on' end, true) rejoins

-- name: renew
select workflow_coordination.renew_executor($1)

-- name: rejoin
select found_expiry, new_expiry from workflow_coordination.rejoin_executor($1, $2)

-- name: replace_mark
select found_mark, new_mark from workflow_coordination.replace_restart_mark($1)

-- name: release
select workflow_coordination.release_executor($1)

-- name: check
select workflow_coordination.check_lease($1)

-- name: note
select workflow_coordination.note_executor($1, $2, $3, $4, $5)

-- name: end_sessions
select workflow_coordination.end_sessions($1)

-- name: lost_sessions
select array(select workflow_coordination.lost_sessions($1))

-- name: end_own_sessions
-- Terminates the sessions $1 with the rights of the login itself, whatever role it has assumed.
select count(*) filter (where pg_catalog.pg_terminate_backend(pid))
  from pg_catalog.set_config('role', 'none', true), pg_catalog.unnest($1::integer[]) pid

-- name: blocking_executors
select array(select workflow_coordination.blocking_executors())

-- name: mark_session
-- Takes the lock of session_mark(), which the login may not be allowed to call. The key is given
-- as two halves, which makes it another lock than the guard's. PostgreSQL refuses to prepare a
-- transaction that holds a lock which its session holds too.
select pg_catalog.pg_try_advisory_lock_shared((mark >> 32)::integer, mark::bit(32)::integer)
  from pg_catalog.uuid_hash_extended($1::uuid, 0) mark

-- name: try_write
-- A write that changes nothing.
select workflow_coordination.note_executor($1, null, null)

-- name: try_disk
-- Writes a temporary file of a few hundred kilobytes. An update may find room on a full disk.
set work_mem = '64kB';
select count(*) from pg_catalog.generate_series(1, 20000)

-- name: identity
select session_login, is_worker, executor_id, application_name from workflow_coordination.identity()

-- name: arrived
select pg_catalog.current_setting('kesita.executor_id', true), pg_catalog.pg_backend_pid()

-- name: synchronous_commit
select pg_catalog.current_setting('synchronous_commit')

-- name: connection_limit
-- A limit of -1 means none. No limit applies to a superuser but max_connections. reserved_connections exists from
-- PostgreSQL 16 on.
select case when r.rolsuper then s.total
       else greatest(1, least(s.total - s.reserved, nullif(r.rolconnlimit, -1), nullif(d.datconnlimit, -1))) end
  from pg_catalog.pg_roles r, pg_catalog.pg_database d,
       (select pg_catalog.current_setting('max_connections')::integer as total,
               pg_catalog.current_setting('superuser_reserved_connections')::integer
               + coalesce(pg_catalog.current_setting('reserved_connections', true)::integer, 0) as reserved) s
 where r.rolname = session_user and d.datname = pg_catalog.current_database()

-- name: verify_guards
select workflow_coordination.verify_guards()

-- name: phase
select workflow_coordination.note_phase($1, $2)

-- name: note_silence
select workflow_coordination.note_silence($1, $2)

-- name: listen
listen kesita_released

-- name: has_application
select exists (select from pg_class c join pg_namespace n on n.oid = c.relnamespace
                where (n.nspname, c.relname) = ('workflow_coordination', 'application'))

-- name: adoption
-- Older schemas lack the column.
select (select nullif(to_jsonb(a) -> 'adoption', 'null') from workflow_coordination.application a)

-- name: end_run_sessions
-- It has the rights of the login itself, like end_own_sessions. The extra second allows for the
-- difference between the speeds of the two clocks.
select count(pg_terminate_backend(a.pid))
  from set_config('role', 'none', true) login, unnest($1::integer[], $2::bigint[]) own (pid, age_ms),
       pg_stat_get_activity(case when login is not null then own.pid end) a
 where pg_has_role(session_user, a.usesysid, 'usage') and a.pid <> pg_backend_pid()
   and a.backend_start <= clock_timestamp() - (own.age_ms - 1000) * interval '1 ms'

-- name: own_settings
select pg_catalog.json_object_agg(name, pg_catalog.current_setting(name))
  from pg_catalog.unnest(
           array['application_name', 'kesita.executor_id', 'default_transaction_isolation', 'synchronous_commit',
                               'statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout']) name

-- name: restore_settings
-- A hook may strengthen the commits.
select count(pg_catalog.set_config(s.key, s.value, false)) from pg_catalog.json_each_text($1::json) s
 where (s.key, pg_catalog.current_setting('synchronous_commit')) <> ('synchronous_commit', 'remote_apply')

-- name: stop_listening
unlisten *

-- name: note_fenced_pool
select workflow_coordination.note_fenced_pool($1, $2)

-- name: name_transaction
select pg_catalog.set_config('application_name', $1, true)

-- name: has_session
select exists (select from pg_catalog.pg_stat_activity a
                where a.datname = pg_catalog.current_database() and a.application_name = $1
                  and a.pid <> pg_catalog.pg_backend_pid())

-- name: end_permitted_sessions
-- Terminates those of the sessions $1 that the login itself may end, and returns the others.
select array(
    select a.pid
      from set_config('role', 'none', true) login, unnest($1::integer[]) lost (pid),
           pg_stat_get_activity(case when login is not null then lost.pid end) a
     where case when pg_has_role(session_user, a.usesysid, 'usage') then pg_terminate_backend(a.pid) is null
           else true end)

-- name: run_sessions
-- Those of the sessions $1 that belong to the executor $2, as lost_sessions() recognises them. With
-- $3, only those that end_run_sessions leaves out because of their login.
select array(
    select a.pid from pg_stat_activity a
     where a.pid = any ($1::integer[]) and not ($3 and pg_has_role(session_user, a.usesysid, 'usage'))
       and (a.application_name = 'kesita:' || $2::uuid or exists (
            select from pg_locks l where l.pid = a.pid and l.locktype = 'advisory'
               and (l.classid::bigint << 32 | l.objid::bigint) = uuid_hash_extended($2::uuid, 0))))
