-- The SDK's catalog, that is, its tables in the schema dbos, and the triggers that Kesita puts on
-- them. Only the SQL in this folder names those tables. Whoever calls install_journal_guards must
-- first check the catalog's number, so that admitting a release of the SDK changes no SQL.

-- journal_catalog returns the catalog number that the SDK recorded, or null if there is no catalog.
create or replace function workflow_coordination.journal_catalog() returns bigint
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    number bigint;
begin
    if to_regclass('dbos.dbos_migrations') is null then
        return null;
    end if;
    execute 'select max(version) from dbos.dbos_migrations' into number;
    return number;
end
$$;

-- journal_tables returns every table of the SDK that a worker writes.
create or replace function workflow_coordination.journal_tables() returns setof text
language sql immutable set search_path = pg_catalog, pg_temp as $$
    select 'dbos.' || unnest(array['workflow_status', 'workflow_input', 'workflow_output', 'operation_outputs',
        'notifications', 'workflow_events', 'workflow_events_history', 'streams', 'queues', 'workflow_schedules',
        'application_versions'])
$$;

-- journal_states returns the columns that describe the state of work and contain no user data. The
-- reader's login may select them.
create or replace function workflow_coordination.journal_states() returns table (relation regclass, columns text)
language sql stable set search_path = pg_catalog, pg_temp as $$
    select a.attrelid::regclass, string_agg(quote_ident(a.attname), ', ') from pg_attribute a
     where a.attrelid = any ('{dbos.workflow_status, dbos.operation_outputs, dbos.queues, dbos.application_versions, dbos.workflow_schedules}'::regclass[])
       and a.attnum > 0 and not a.attisdropped
       and a.attname !~ '^(inputs|output|error|request|attributes|context|assumed_role|authenticated_.*)$'
     group by 1
$$;

-- install_journal_guards adds the guard and the claim counter to the SDK's tables where they are
-- missing, and returns how many triggers it added. It also guards those of our own tables that workers
-- write through functions which do not check the lease. A database that needs no guards gets only the counter.
-- Locks: the rows of the worker logins, and SHARE ROW EXCLUSIVE on each table that lacks its
-- trigger. It waits no longer than the session's lock_timeout.
create or replace function workflow_coordination.install_journal_guards() returns integer
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    added integer := 0;
    name text;
begin
    perform from workflow_coordination.worker_login order by login for no key update;
    if workflow_coordination.journal_catalog() is null then
        raise exception 'journal catalog is missing' using errcode = 'KF008';
    end if;
    for name in select * from workflow_coordination.journal_tables() loop
        if workflow_coordination.guard_table(name::regclass) then
            added := added + 1;
        end if;
    end loop;
    perform workflow_coordination.guard_table(('workflow_coordination.' || own)::regclass)
       from unnest(array['wait', 'message', 'message_key', 'notice', 'declaration', 'promotion', 'schedule',
                         'schedule_worker', 'schedule_tick']) own;
    -- The SDK sends many updates that match no row. After each step it sets the workflow's executor
    -- if that differs, which it almost never does. And it writes a result with "on conflict do
    -- update", which fires the update trigger even for a plain insert.
    perform workflow_coordination.spare_empty_updates('dbos.workflow_status', 'workflow_uuid', 'status'),
            workflow_coordination.spare_empty_updates('dbos.workflow_output', 'workflow_uuid', 'workflow_uuid');
    return added + cardinality(workflow_coordination.install_triggers('workflow_claim_counter'));
end
$$;

-- exempt_table takes a table and its partitions out of the checks of the fence. It is meant for
-- tables that are not the service's, such as an extension's. The table need not exist, so that one
-- migration serves environments with and without it. A guard that it has stays in place.
create or replace function workflow_coordination.exempt_table(p_table text) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    parts constant text[] := parse_ident(p_table);
begin
    if cardinality(parts) is distinct from 2 then
        raise exception 'name the table as schema.table, not as %',
            quote_nullable(p_table) using errcode = 'invalid_name';
    elsif parts[1] in ('dbos', 'workflow_coordination', 'workflow_migration') then
        raise exception '% cannot be exempted: the schema belongs to the journal or to Kesita',
            p_table using errcode = 'invalid_parameter_value';
    end if;
    insert into workflow_coordination.exemption values (parts[1], parts[2]) on conflict do nothing;
end
$$;
