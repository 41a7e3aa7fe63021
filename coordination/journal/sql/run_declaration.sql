-- The settings that each worker declares at launch, so that its peers and successors can respect
-- them. Workers of schema version 4 and earlier have no row. Like the rows of executors, these rows
-- are never deleted.
create table if not exists workflow_coordination.declaration (
    executor_id uuid primary key,
    schedules text[] not null,
    retention_ms bigint not null check (retention_ms > 0),
    declared_at timestamptz not null default clock_timestamp(),
    -- Whether the worker is kept only to finish the work of an earlier version. It is null for a
    -- worker from before schema version 7, which cannot say.
    earlier boolean,
    -- The definitions of the schedules, for operators; see journal.ScheduleDefinition. It is null
    -- for a worker without schedules, and for one from before schema version 7.
    definitions jsonb,
    -- The versions whose work the worker does not move to its own. It is null if the worker moves none.
    kept_versions text[]
);

-- Check for the columns first, because adding one locks the table.
do $$
begin
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.declaration'::regclass and a.attname = 'earlier') then
        alter table workflow_coordination.declaration add column earlier boolean;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.declaration'::regclass and a.attname = 'definitions') then
        alter table workflow_coordination.declaration add column definitions jsonb;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.declaration'::regclass and a.attname = 'kept_versions') then
        alter table workflow_coordination.declaration add column kept_versions text[];
    end if;
end
$$;

-- declare_executor records the names of an executor's schedules and its retention period. Only the
-- first call has an effect.
create or replace function workflow_coordination.declare_executor(p_executor uuid, p_schedules text[], p_retention_ms bigint) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    insert into workflow_coordination.declaration values (p_executor, coalesce(p_schedules, '{}'), p_retention_ms) on conflict do nothing;
end
$$;

-- declare_role adds to an executor's declaration whether it is kept only for earlier work.
create or replace function workflow_coordination.declare_role(p_executor uuid, p_earlier boolean) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    update workflow_coordination.declaration d set earlier = p_earlier where d.executor_id = p_executor and d.earlier is null;
end
$$;

-- define_schedules adds the definitions of its schedules to an executor's declaration.
create or replace function workflow_coordination.define_schedules(p_executor uuid, p_definitions jsonb) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    update workflow_coordination.declaration d set definitions = p_definitions where d.executor_id = p_executor and d.definitions is null;
end
$$;

-- The view retention says how long finished workflows are kept. It is the longest period of any
-- live worker, so that no worker deletes what a peer wants to keep. Without a live worker it is the
-- period that was declared last, or null if none ever was.
--
-- Check for the view first, because replacing it would wait for a backup, and block its readers.
do $$
begin
    if to_regclass('workflow_coordination.retention') is null then
        create view workflow_coordination.retention as
        select coalesce(
                   (select max(d.retention_ms) from workflow_coordination.executor e join workflow_coordination.declaration d using (executor_id)
                     where e.state = 'active' and e.expires_at > now()),
                   (select d.retention_ms from workflow_coordination.declaration d order by d.declared_at desc limit 1)) as retention_ms;
    end if;
end
$$;
