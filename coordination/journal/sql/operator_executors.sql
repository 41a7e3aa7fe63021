-- The log of changes, and the functions with which an operator ends executors. Only the owner of
-- the database may call them, except for open_transactions.

-- note_change logs that a person changed p_objects objects. The operator_ functions call it, so the
-- log entry commits together with the change.
--
-- The command line puts its command into the settings of its sessions, and all transactions of one
-- command add to the same row. For any other client, the SQL statement is logged instead.
create or replace function workflow_coordination.note_change(p_objects bigint) returns void
language sql set search_path = pg_catalog, pg_temp as $$
    insert into workflow_coordination.change as c (change_id, command, reason, objects)
    select coalesce(nullif(current_setting('kesita.change', true), '')::uuid, gen_random_uuid()),
           left(coalesce(current_setting('kesita.command', true), current_query()), 2000),
           left(coalesce(current_setting('kesita.reason', true), ''), 2000), p_objects
     where p_objects > 0
    on conflict (change_id) do update set objects = c.objects + p_objects where c.login = session_user
$$;

-- note_row is a trigger that logs changes that a person makes with the API's login, which may not
-- call note_change. A service puts it on its tables with the condition that kesita.note_rows is on,
-- so that the writes of applications and workers are not logged.
create or replace function workflow_coordination.note_row() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.note_change(1);
    return null;
end
$$;

-- open_transactions returns the executors that have an open transaction. It is SECURITY DEFINER
-- because the reader's login cannot see the activity of workers' sessions.
create or replace function workflow_coordination.open_transactions()
returns table (executor_id uuid, transactions bigint, oldest_ms bigint)
language sql stable security definer set search_path = pg_catalog, pg_temp as $$
    select workflow_coordination.executor_of(substr(s.application_name, 8)), count(*),
           floor(extract(epoch from clock_timestamp() - min(s.xact_start)) * 1000)::bigint
      from pg_stat_activity s
     where s.datname = current_database() and s.xact_start is not null
       and s.application_name like 'kesita:%'
     group by s.application_name
$$;

-- operator_expire ends a lease at once. recover_executor can then move its work. A valid lease
-- needs p_force. No key column changes, so a busy executor cannot delay this. From the commit on,
-- guards refuse its writes, none of its sessions is admitted, and the lease cannot be renewed.
--
-- The result is expired, ended (it was already revoked or released), live (p_force is needed) or
-- unknown.
create or replace function workflow_coordination.operator_expire(p_executor uuid, p_force boolean) returns text
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    held workflow_coordination.executor;
begin
    select * into held from workflow_coordination.executor e where e.executor_id = p_executor for no key update;
    if held.executor_id is null then
        return 'unknown';
    elsif held.state <> 'active' then
        perform workflow_coordination.note_change(1);
        return 'ended';
    elsif held.expires_at > clock_timestamp() then
        if not p_force then
            return 'live';
        end if;
        update workflow_coordination.executor e set expires_at = clock_timestamp() where e.executor_id = p_executor;
    end if;
    update workflow_coordination.executor e set patient = false where e.executor_id = p_executor and e.patient;
    perform workflow_coordination.note_change(1);
    return 'expired';
end
$$;

-- operator_bury registers a revoked lease for an executor that is missing from the registry. Scans
-- then take over its pending workflows, and in an adopted database first end its sessions. The application and
-- version are taken from those workflows.
--
-- It returns the number of workflows. It writes nothing if there are none (0), or if they belong to
-- several applications or versions (-1).
create or replace function workflow_coordination.operator_bury(p_executor uuid) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    found_rows bigint;
    kinds bigint;
    application text;
    version text;
begin
    select count(*), count(distinct (w.application_name, w.application_version)), min(w.application_name), min(w.application_version)
      into found_rows, kinds, application, version
      from dbos.workflow_status w
     where w.status = 'PENDING' and w.executor_id = p_executor::text and w.workflow_uuid <> '';
    if found_rows = 0 then
        return 0;
    elsif kinds > 1 or application is null or version is null then
        return -1;
    end if;
    insert into workflow_coordination.executor (executor_id, application_name, application_version, state, worker_login,
           lease_ms, transaction_ms, heartbeat_at, expires_at, revoked_at, any_login, admits_sessions)
    select p_executor, application, version, 'revoked', 'nobody', 75000, 20000, clock_timestamp(), clock_timestamp(), clock_timestamp(), a.adopted, a.adopted
      from (select exists (select from workflow_coordination.application x where x.adoption is not null)) a (adopted)
    on conflict (executor_id) do nothing;
    perform workflow_coordination.note_change(1);
    return found_rows;
end
$$;

-- operator_adopt assigns the pending workflows of an owner that is not an executor, such as
-- "local", to a new revoked lease, so that scans take them over. Use it only when no process runs
-- under that name any more.
--
-- It returns the ID of the lease. It raises an error, and changes nothing, if the name is an
-- executor's ID or if operator_bury would refuse.
-- Locks: the workflows' rows.
create or replace function workflow_coordination.operator_adopt(p_owner text) returns uuid
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    tombstone uuid := gen_random_uuid();
begin
    if workflow_coordination.executor_of(p_owner) is not null then
        raise exception '% is the ID of an executor: revoke it', p_owner using errcode = 'invalid_parameter_value';
    end if;
    update dbos.workflow_status w set executor_id = tombstone::text
     where w.status = 'PENDING' and w.executor_id = p_owner and w.workflow_uuid <> '';
    if workflow_coordination.operator_bury(tombstone) <= 0 then
        raise exception 'no pending work of % of one application and version', p_owner using errcode = 'no_data_found';
    end if;
    return tombstone;
end
$$;
