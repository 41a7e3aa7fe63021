-- Registering, renewing and releasing a lease. Revoking it is part of the takeover; see
-- coordination/journal/sql/recovery_takeover.sql.
--
-- Each function reads the clock after it has taken its lock, so that a lease cannot outlive its
-- expiry by waiting for a lock.

-- register_executor starts the lease of a new executor. The setting kesita.admits_sessions says that it
-- has its sessions admitted in an adopted database. Any other executor needs the triggers. The setting
-- kesita.rejoins is "on" or "patient" for an executor that can rejoin.
-- Locks: for such an executor, the application's row FOR SHARE, which waits for the removal of the triggers.
create or replace function workflow_coordination.register_executor(
    p_executor uuid, p_application text, p_version text, p_lease_ms bigint, p_transaction_ms bigint,
    p_build_version text, p_build_revision text) returns timestamptz
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    adopted constant boolean := exists (select from workflow_coordination.application a where a.adoption is not null);
    admits constant boolean := adopted and current_setting('kesita.admits_sessions', true) is not distinct from 'on';
    rejoins constant text := coalesce(current_setting('kesita.rejoins', true), '');
    owner_application text;
    at timestamptz;
begin
    if not exists (select from workflow_coordination.worker_login w where w.login = session_user) and not adopted then
        raise exception 'login % is not a worker login of this database', session_user using errcode = 'KF005';
    end if;
    select a.application_name into owner_application from workflow_coordination.application a;
    if owner_application is distinct from p_application then
        raise exception 'this database belongs to application %, not to %', coalesce(owner_application, '(none)'), p_application
            using errcode = 'KF006';
    end if;
    if adopted and not admits and (select a.adoption ? 'sessions_only' from workflow_coordination.application a for share) then
        raise exception 'this database lacks the triggers that fence a worker of this release: run kesita adopt of the same release to add them'
            using errcode = 'KF008';
    end if;
    perform workflow_coordination.advance_sequences();
    at := clock_timestamp();
    insert into workflow_coordination.executor (executor_id, application_name, application_version, worker_login, any_login, admits_sessions, rejoins, patient,
        build_version, build_revision, lease_ms, transaction_ms, timeline, registered_at, heartbeat_at, expires_at)
    values (p_executor, p_application, p_version, session_user, adopted, admits, rejoins <> '', rejoins = 'patient', p_build_version, p_build_revision,
        p_lease_ms, p_transaction_ms, workflow_coordination.timeline(), at, at, at + make_interval(secs => p_lease_ms / 1000.0));
    return at + make_interval(secs => p_lease_ms / 1000.0);
end
$$;

-- renew_executor extends a lease that is active, has not expired, and was granted on the current
-- server. It returns the new expiry, or null. Only rejoin_executor() can then still save the lease.
-- Locks: the executor's row FOR NO KEY UPDATE, which does not conflict with the guard's lock.
create or replace function workflow_coordination.renew_executor(p_executor uuid) returns timestamptz
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    renewed timestamptz;
    at timestamptz;
begin
    perform from workflow_coordination.executor e where e.executor_id = p_executor for no key update;
    at := clock_timestamp();
    if exists (select from workflow_coordination.executor e where e.executor_id = p_executor and e.timeline <> workflow_coordination.timeline()) then
        return null;
    end if;
    update workflow_coordination.executor e
       set heartbeat_at = at, expires_at = at + make_interval(secs => e.lease_ms / 1000.0)
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
       and e.state = 'active' and e.expires_at > at
    returning e.expires_at into renewed;
    return renewed;
end
$$;

-- release_executor ends a lease after a clean stop. It returns false if the lease was no longer
-- valid.
--
-- An application's transaction may outlast the caller's lock timeout. The lease then expires at
-- once instead, with an empty list of culprits. So no further write is admitted, the transaction
-- can still commit, and the takeover that follows costs no attempt. Where sessions are admitted, no write
-- holds that lock. The lease then expires if a run may still be writing, so that a takeover ends its session.
-- Locks: the executor's row FOR UPDATE, so it waits for the open writes that a guard has let through.
create or replace function workflow_coordination.release_executor(p_executor uuid) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    at timestamptz;
begin
    perform from workflow_coordination.executor e where e.executor_id = p_executor for update;
    if (select e.admits_sessions from workflow_coordination.executor e where e.executor_id = p_executor)
       and exists (select from workflow_coordination.handover h where h.executor_id = p_executor) then
        raise lock_not_available;
    end if;
    at := clock_timestamp();
    update workflow_coordination.executor e set state = 'released', released_at = at
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
       and e.state = 'active' and e.expires_at > at;
    notify kesita_released;
    return found;
exception when lock_not_available then
    update workflow_coordination.executor e set expires_at = clock_timestamp(), culprits = coalesce(e.culprits, '{}')
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
       and e.state = 'active' and e.expires_at > clock_timestamp();
    return found;
end
$$;

-- check_lease returns the remaining milliseconds of a valid lease, and otherwise raises KF001,
-- KF002, KF003 or KF010. It takes no lock. On a standby it always raises 25006, because the row there may
-- be stale.
create or replace function workflow_coordination.check_lease(p_executor uuid) returns bigint
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    until timestamptz;
begin
    if pg_is_in_recovery() then
        raise exception 'lease of executor % cannot be confirmed on a standby', p_executor using errcode = 'read_only_sql_transaction';
    end if;
    select e.expires_at into until from workflow_coordination.executor e
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
       and e.state = 'active' and e.expires_at > clock_timestamp()
       and (e.timeline = workflow_coordination.timeline()) is not false;
    if until is null then
        perform workflow_coordination.refuse(p_executor);
    end if;
    return greatest(0, floor(extract(epoch from until - clock_timestamp()) * 1000))::bigint;
end
$$;

-- hold_lease returns the caller's lease, and locks it FOR KEY SHARE as a fenced write would. It
-- raises the same errors as check_lease.
create or replace function workflow_coordination.hold_lease(p_executor uuid) returns workflow_coordination.executor
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    own workflow_coordination.executor;
begin
    select * into own from workflow_coordination.executor e
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
       and e.state = 'active' and e.expires_at > clock_timestamp() for key share;
    perform workflow_coordination.check_lease(p_executor);
    return own;
end
$$;

drop function if exists workflow_coordination.note_executor(uuid, text[], text[]);

-- note_executor records where an executor runs and which workflows it can run, or adds to its
-- culprits: the workflows because of which it is exiting. A null argument changes nothing.
create or replace function workflow_coordination.note_executor(p_executor uuid, p_workflows text[], p_culprits text[],
    p_host text default null, p_process integer default null) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    update workflow_coordination.executor e set workflows = coalesce(p_workflows, e.workflows), culprits = e.culprits || p_culprits,
           host = coalesce(p_host, e.host), process_id = coalesce(p_process, e.process_id)
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login) and e.state = 'active' and e.expires_at > clock_timestamp()
$$;

-- executor_of converts untrusted text to an executor ID, or returns null if it is not one. Always
-- use it instead of a cast for such text.
create or replace function workflow_coordination.executor_of(p_text text) returns uuid
language sql immutable set search_path = pg_catalog, pg_temp as $$
    select case when p_text ~ '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$' then p_text::uuid end
$$;

-- lost_sessions returns the process IDs of the sessions of an executor whose lease has ended. A
-- session is recognised by its admission, by its application_name or, because an application can change
-- that, by the advisory lock of session_mark(), whose key may be one number or two halves.
create or replace function workflow_coordination.lost_sessions(p_executor uuid) returns setof integer
language sql security definer set search_path = pg_catalog, pg_temp as $$
    select s.pid from pg_stat_activity s join workflow_coordination.executor e on s.usename = e.worker_login or e.any_login
     where e.executor_id = p_executor and s.datname = current_database()
       and (e.state <> 'active' or e.expires_at <= clock_timestamp() or e.timeline <> workflow_coordination.timeline())
       and (s.application_name = 'kesita:' || e.executor_id or s.pid in (select a.pid from workflow_coordination.admitted_sessions(p_executor) a) or s.pid in (
            select l.pid from pg_locks l
             where l.locktype = 'advisory' and l.granted
               and (l.classid::bigint << 32 | l.objid::bigint) = workflow_coordination.session_mark(p_executor)))
$$;

-- blocking_executors returns the revoked executors that have a session for whose lock another
-- session is waiting. A frozen process can hold such a lock without having written anything.
create or replace function workflow_coordination.blocking_executors() returns setof uuid
language plpgsql security definer set search_path = pg_catalog, pg_temp set jit = off as $$
declare
    blockers constant integer[] := array(select unnest(pg_blocking_pids(l.pid)) from pg_locks l where not l.granted);
begin
    if cardinality(blockers) > 0 then
        return query
        select e.executor_id from workflow_coordination.executor e
         where e.state = 'revoked' and (
               e.executor_id in (select workflow_coordination.executor_of(substr(s.application_name, 8)) from pg_stat_activity s where s.pid = any (blockers))
               or workflow_coordination.session_mark(e.executor_id) in (
                  select l.classid::bigint << 32 | l.objid::bigint from pg_locks l where l.locktype = 'advisory' and l.pid = any (blockers)));
    end if;
end
$$;

-- end_sessions terminates the sessions of lost_sessions() with the rights of the schema's owner, and
-- returns how many there were. Without it, a transaction that was admitted and then froze would
-- block the takeover.
create or replace function workflow_coordination.end_sessions(p_executor uuid) returns integer
language sql security definer set search_path = pg_catalog, pg_temp as $$
    select (count(*) filter (where pg_terminate_backend(pid)))::integer from workflow_coordination.lost_sessions(p_executor) pid
$$;

-- note_phase records whether an executor may be taken over early. The executor sets an odd phase
-- before a call that must not be repeated, and the next even phase when no such call is open.
-- Phases only increase, so a delayed statement has no effect.
--
-- An early takeover locks the same row. So either the takeover sees the odd phase, or this function
-- raises an error and the call is not made. The result and the errors are those of check_lease.
create or replace function workflow_coordination.note_phase(p_executor uuid, p_phase bigint) returns bigint
language sql security definer set search_path = pg_catalog, pg_temp as $$
    update workflow_coordination.executor e set phase = p_phase where e.executor_id = p_executor and e.phase < p_phase;
    select workflow_coordination.check_lease(p_executor)
$$;

-- look_at_peers returns the other executors of the caller's version that have a valid lease, with
-- its remaining time and whether they have a session. If the caller was taken over early, the call
-- also records that it was alive.
create or replace function workflow_coordination.look_at_peers(p_executor uuid) returns table (peer uuid, lease_left interval, connected boolean)
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    own workflow_coordination.executor;
begin
    select * into own from workflow_coordination.executor e where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login);
    if own.vanished = 'gone' then
        update workflow_coordination.executor e set vanished = 'returned' where e.executor_id = p_executor and e.vanished = 'gone';
    end if;
    return query
    select e.executor_id, e.expires_at - clock_timestamp(), 'kesita:' || e.executor_id = any (array(select s.application_name from pg_stat_get_activity(null) s))
      from workflow_coordination.executor e
     where e.state = 'active' and e.application_name = own.application_name and e.application_version = own.application_version
       and e.executor_id <> p_executor and e.expires_at > clock_timestamp() and not pg_is_in_recovery();
end
$$;

-- note_fenced_pool records whether an executor has a fenced pool for the application's tables. Once
-- that is true, it stays so.
create or replace function workflow_coordination.note_fenced_pool(p_executor uuid, p_has boolean) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    update workflow_coordination.executor e set fenced_pool = p_has
     where e.executor_id = p_executor and e.any_login and e.state = 'active' and e.fenced_pool is not true
$$;
