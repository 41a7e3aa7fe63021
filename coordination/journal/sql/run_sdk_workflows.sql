-- The workflows that are registered directly with the SDK, in a process that uses
-- coordination.NewContext. The column executor.workflows lists only those of package workflow,
-- whose rows in the journal name a configured instance.

-- One row for each such executor that has launched. Like the rows of executors, these rows are
-- never deleted.
create table if not exists workflow_coordination.sdk_workflows (
    executor_id uuid primary key,
    -- The names as the SDK looks them up: the workflow's name and, if it has a configured instance,
    -- a slash and the instance's name.
    names text[] not null,
    -- By name, the number of attempts of each workflow that has dbos.WithMaxRecoveryAttempts. It is
    -- null for a worker from before schema version 6, which does not report its waits either.
    max_attempts jsonb,
    -- A checksum of the process's executable, and the queues of dbos.ListenQueues, of which none means all.
    -- Both are null for a worker from before schema version 9.
    executable text,
    queues text[]
);

-- Check for the columns first, because adding one locks the table.
do $$
begin
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.sdk_workflows'::regclass and a.attname = 'max_attempts') then
        alter table workflow_coordination.sdk_workflows add column max_attempts jsonb;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.sdk_workflows'::regclass and a.attname = 'executable') then
        alter table workflow_coordination.sdk_workflows add column executable text, add column queues text[];
    end if;
end
$$;

-- note_sdk_workflows records an executor's row. Only the first call has an effect.
create or replace function workflow_coordination.note_sdk_workflows(p_executor uuid, p_names text[]) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    insert into workflow_coordination.sdk_workflows (executor_id, names)
    select own.executor_id, coalesce(p_names, '{}') from workflow_coordination.hold_lease(p_executor) own
    on conflict (executor_id) do nothing
$$;

-- note_sdk_process completes an executor's row.
create or replace function workflow_coordination.note_sdk_process(p_executor uuid, p_executable text, p_queues text[]) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    update workflow_coordination.sdk_workflows s set executable = nullif(p_executable, ''), queues = p_queues
     where s.executor_id = (select executor_id from workflow_coordination.hold_lease(p_executor))
$$;

-- can_run returns whether an executor has registered, with either API, the workflow that has this
-- name and configured instance.
create or replace function workflow_coordination.can_run(p_executor workflow_coordination.executor, p_name text, p_config text) returns boolean
language sql stable set search_path = pg_catalog, pg_temp as $$
    select coalesce(p_name = any (p_executor.workflows) and p_config = p_name, false) or exists (
        select from workflow_coordination.sdk_workflows s
         where s.executor_id = p_executor.executor_id and concat_ws('/', p_name, nullif(p_config, '')) = any (s.names))
$$;

-- The anonymous functions of each executor's build, for the replay check; see package closures. Only the
-- first executor of a build stores the record. Like the rows of executors, these rows are never deleted.
create table if not exists workflow_coordination.closures (
    executor_id uuid primary key,
    digest text not null,
    record bytea
);

-- note_closures records an executor's row. Only the first call has an effect.
create or replace function workflow_coordination.note_closures(p_executor uuid, p_record bytea) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    insert into workflow_coordination.closures (executor_id, digest, record)
    select own.executor_id, d, case when not exists (select from workflow_coordination.closures c where c.digest = d) then p_record end
      from workflow_coordination.hold_lease(p_executor) own, encode(sha256(p_record), 'hex') d
    on conflict (executor_id) do nothing
$$;
