-- The fence of an adopted database. A worker's session is admitted once, while its lease is valid. A
-- revocation keeps new sessions out, ends the admitted ones and waits until they are gone, all before it
-- commits. So no write follows a revocation, and a write costs nothing. Package admission is the worker's half.

-- The admitted sessions. The server reuses process IDs, so a row also has the session's login and start.
-- Rows are never updated, so a purge cannot delete one that a new session has taken over. The table is unlogged,
-- because a crash of the server also ends the sessions.
create unlogged table if not exists workflow_coordination.session (
    executor_id uuid not null,
    pid integer not null,
    login oid not null,
    started timestamptz,
    -- Whether a pooler passes the session on to another client when the worker has left it.
    pooled boolean not null
);

-- session_start returns when the calling session began. The server shows that to the session's login, but need
-- not show it to a role that the login has assumed, or to the schema's owner.
create or replace function workflow_coordination.session_start() returns timestamptz
language sql set role = none set search_path = pg_catalog, pg_temp as $$
    select s.backend_start from pg_stat_get_activity(pg_backend_pid()) s
$$;

-- record_session admits the session p_pid, or raises the errors of check_lease(). It also deletes the rows of
-- sessions that have ended. It must run at READ COMMITTED, and commit before the session writes.
-- Locks: the executor's row FOR KEY SHARE, but only if its lease is valid or may be rejoined. Any other executor that
-- keeps reconnecting can therefore not delay its revocation.
create or replace function workflow_coordination.record_session(p_executor uuid, p_pid integer, p_started timestamptz, p_pooled boolean) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp set jit = off as $$
begin
    perform from workflow_coordination.executor e
      where e.executor_id = p_executor and e.state = 'active' and (e.expires_at > clock_timestamp() or workflow_coordination.may_rejoin(e))
        and (e.timeline = workflow_coordination.timeline()) is not false for key share;
    if not found then
        perform workflow_coordination.refuse(p_executor);
    end if;
    -- The list of the server's sessions must be younger than the next statement's snapshot. It is read when it is first used.
    perform pg_stat_clear_snapshot();
    delete from workflow_coordination.session where ctid = any (array(
        select s.ctid from workflow_coordination.session s
         where s.pid = p_pid or s.pid not in (select a.pid from pg_stat_get_activity(null) a) for update skip locked));
    insert into workflow_coordination.session (executor_id, pid, login, started, pooled)
    select p_executor, a.pid, a.usesysid, p_started, p_pooled from pg_stat_get_activity(p_pid) a;
    if not found then
        raise exception 'session % does not exist on this server', p_pid using errcode = 'connection_does_not_exist';
    end if;
end
$$;

-- admit_session is record_session for the calling session. Every login may call it.
create or replace function workflow_coordination.admit_session(p_executor uuid, p_started timestamptz, p_pooled boolean) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    select workflow_coordination.record_session(p_executor, pg_backend_pid(), p_started, p_pooled)
$$;

-- admitted_sessions returns the admitted sessions of an executor that still exist. One whose start is hidden from
-- the schema's owner counts as existing, unless the server has restarted since.
--
-- A pooled session is the executor's for as long as it has its name or its mark, both of which the pooler's reset
-- removes. If the application removes them itself, the worker has the session admitted again before its next statement.
create or replace function workflow_coordination.admitted_sessions(p_executor uuid) returns table (pid integer, login oid)
language plpgsql security definer set search_path = pg_catalog, pg_temp set jit = off as $$
begin
    if pg_is_in_recovery() then -- a standby cannot read an unlogged table
        return;
    end if;
    perform pg_stat_clear_snapshot();
    return query
    select distinct a.pid, a.usesysid from workflow_coordination.session s join pg_stat_activity a on (a.pid, a.usesysid) = (s.pid, s.login)
     where s.executor_id = p_executor and a.datname = current_database() and (a.backend_start = s.started) is not false
       and (s.started >= pg_postmaster_start_time()) is not false
       and (not s.pooled or a.application_name = 'kesita:' || p_executor or a.pid in (
            select l.pid from pg_locks l
             where l.locktype = 'advisory' and (l.classid::bigint << 32 | l.objid::bigint) = workflow_coordination.session_mark(p_executor)));
end
$$;

-- may_end returns whether the role p_by may end the sessions of p_login. Only a superuser may end those of a superuser.
create or replace function workflow_coordination.may_end(p_by oid, p_login oid) returns boolean
language sql stable set search_path = pg_catalog, pg_temp as $$
    select b.rolsuper or has_function_privilege(b.oid, 'pg_terminate_backend(integer, bigint)', 'execute')
           and not exists (select from pg_roles l where l.oid = p_login and l.rolsuper)
           and (pg_has_role(b.oid, p_login, 'usage') or pg_has_role(b.oid, 'pg_signal_backend', 'usage'))
      from pg_roles b where b.oid = p_by
$$;

-- disconnect ends the admitted sessions of an executor whose lease is over, and returns whether none of their
-- writes can commit any more. The caller must have locked the executor's row FOR UPDATE, which waits for admissions.
--
-- It has the rights of the schema's owner, and leaves the other sessions to the caller. It waits only briefly, so
-- that a session which takes long to end does not delay the takeover of other executors.
--
-- A prepared transaction outlives its session, and the server does not record which session that was. So every one
-- counts that was prepared while the executor had sessions.
create or replace function workflow_coordination.disconnect(p_lost workflow_coordination.executor) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    deadline constant timestamptz := clock_timestamp() + least(250, p_lost.transaction_ms / 8) * interval '1 ms';
    one integer;
begin
    if current_setting('transaction_isolation') <> 'read committed' then -- an older snapshot would hide admissions
        raise exception 'a takeover must run at READ COMMITTED' using errcode = 'invalid_transaction_state';
    end if;
    for one in select s.pid from workflow_coordination.admitted_sessions(p_lost.executor_id) s loop
        begin
            perform pg_terminate_backend(one);
        exception when insufficient_privilege then
            null;
        end;
    end loop;
    while exists (select from workflow_coordination.admitted_sessions(p_lost.executor_id)) loop
        if clock_timestamp() > deadline then
            return false;
        end if;
        perform pg_sleep(0.002);
    end loop;
    update workflow_coordination.executor e set disconnected_at = coalesce(e.disconnected_at, clock_timestamp())
     where e.executor_id = p_lost.executor_id returning * into p_lost;
    return not exists (select from pg_prepared_xacts t
                        where t.database = current_database() and t.prepared between p_lost.registered_at and p_lost.disconnected_at);
end
$$;

-- unendable_sessions returns the logins of the sessions that keep an expired lease from being revoked, and that the
-- schema's owner may not end.
create or replace function workflow_coordination.unendable_sessions() returns table (executor_id uuid, login name, owner name)
language sql security definer set search_path = pg_catalog, pg_temp as $$
    select distinct e.executor_id, pg_get_userbyid(s.login), current_user
      from (select x.executor_id from workflow_coordination.executor x
             where x.state = 'active' and x.admits_sessions and x.expires_at <= clock_timestamp() offset 0) e,
           workflow_coordination.admitted_sessions(e.executor_id) s
     where not workflow_coordination.may_end((select r.oid from pg_roles r where r.rolname = current_user), s.login)
$$;
