-- The tables of the schema workflow_coordination. Every migration runs this file again, while
-- workers keep running.
create schema if not exists workflow_coordination;
revoke all on schema workflow_coordination from public;

-- The application that owns this database, and the version of the installed SQL. There is one row.
--
--   - serves: the oldest version whose workers can still use this database.
--   - fence: the fingerprint of the fence's functions when they were installed.
--   - granted: the last version whose migration reached its end, where privileges are granted.
--   - legacy_rights: the API and reader logins still have the privileges of version 1.
--   - adoption: a lease.Adoption if the database was adopted, and otherwise null; see also earlier_guards.sql.
--   - installation: the environment that the database belongs to, or null if no migration named one.
create table if not exists workflow_coordination.application (
    only_row boolean primary key default true check (only_row),
    application_name text not null,
    schema_version integer not null,
    applied_at timestamptz not null default clock_timestamp(),
    serves integer not null default 1,
    fence text not null default '',
    granted integer not null default 0,
    legacy_rights boolean not null default false,
    adoption jsonb,
    installation text
);

-- refuse_older stops a migration of version 1 from downgrading the schema. Such a migration
-- replaces the functions without checking their version, and then records its own version here.
-- This trigger refuses that, which rolls back the whole migration. Later migrations check the
-- version first.
create or replace function workflow_coordination.refuse_older() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    if exists (select from workflow_coordination.application a where a.schema_version > new.schema_version) then
        raise exception 'coordination schema is newer than version % of this migration: deploy a newer release', new.schema_version
            using errcode = 'KF008';
    end if;
    return new;
end
$$;

-- The logins whose sessions need a lease to write. An adopted database has none.
create table if not exists workflow_coordination.worker_login (
    login name primary key
);

-- The registry: one row for each executor. Rows are never deleted, because a process that was
-- frozen for a week must still find that its lease has ended.
--
-- (executor_id, state) is unique so that a change of state is a key update. It then conflicts with
-- the guard's FOR KEY SHARE at every isolation level, while a renewal, which changes no key column,
-- never does.
create table if not exists workflow_coordination.executor (
    executor_id uuid primary key,
    application_name text not null,
    application_version text not null,
    state text not null default 'active' check (state in ('active', 'released', 'revoked')),
    worker_login name not null,
    host text,
    process_id integer,
    build_version text not null default '',
    build_revision text not null default '',
    lease_ms bigint not null check (lease_ms between 100 and 3600000),
    transaction_ms bigint not null check (transaction_ms > 0 and transaction_ms < lease_ms),
    registered_at timestamptz not null default clock_timestamp(),
    heartbeat_at timestamptz not null,
    expires_at timestamptz not null,
    released_at timestamptz,
    revoked_at timestamptz,
    -- The value of timeline() when the lease was granted, or last rejoined.
    timeline text,
    -- The names of the workflows that it can run, and the IDs of those because of which it exited.
    workflows text[],
    culprits text[],
    -- Even while a peer may take it over early, and odd otherwise; see note_phase().
    phase bigint not null default 1,
    -- Set by an early takeover: 'gone' at first, 'returned' if the executor turned out to be alive,
    -- and 'refunded' once its workflows have got their attempts back.
    vanished text,
    revoked_by uuid,
    -- Whether it answers requests to let go of a workflow; see accept_handovers().
    hands_over boolean not null default false,
    -- Whether its sessions may have other logins than worker_login. That is so in an adopted
    -- database, where only the executor's ID marks a session as a worker's.
    any_login boolean not null default false,
    -- Whether it has a fenced pool for the application's tables, or null if it has not said.
    fenced_pool boolean,
    -- The login with which it polls its peers. It differs from worker_login if the application has rotated its login.
    poll_login name,
    -- How long it may begin no statement before a peer takes it over early, or null for any time.
    silence_ms bigint,
    -- Whether it has its sessions admitted, and when a takeover first found none of them left; see sessions.sql.
    admits_sessions boolean not null default false,
    disconnected_at timestamptz,
    -- Whether it can move its lease to a server that has restarted, and may renew it after it has run out; see rejoin.sql.
    rejoins boolean not null default false,
    patient boolean not null default false,
    -- When it last rejoined, and since when it had then been unable to use the database.
    returned_at timestamptz,
    away_since timestamptz,
    constraint executor_state_is_key unique (executor_id, state)
) with (fillfactor = 50);

-- One row for each move of a workflow: being taken over, held, parked, quarantined, retried and so
-- on. kesita explain shows these rows.
create table if not exists workflow_coordination.takeover (
    takeover_id bigint generated always as identity primary key,
    workflow_id text not null,
    lost_executor uuid not null,
    scanner_executor uuid,
    cause text not null check (cause in ('expired', 'revoked', 'released', 'suspect', 'stray', 'operator')),
    action text not null,
    queue_name text,
    attempts bigint not null,
    -- The number of attempts that this move gave back. A workflow's attempts plus all its refunds
    -- are its total number of claims.
    refund bigint not null default 0,
    checkpoints bigint not null,
    happened_at timestamptz not null default clock_timestamp()
);

-- When each limited queue was last claimed from, with one row for each queue and partition key; see
-- count_claim(). Retention deletes the rows of partitions that are no longer used.
create table if not exists workflow_coordination.queue_claim (
    queue_name text not null,
    partition_key text not null,
    claims bigint not null,
    claimed_at timestamptz not null default clock_timestamp(),
    primary key (queue_name, partition_key)
) with (fillfactor = 50);

-- Each executor's queue configuration; see limit_queues(). Like the rows of executors, these rows
-- are never deleted.
create table if not exists workflow_coordination.queue_limit (
    executor_id uuid primary key,
    configuration jsonb not null,
    rank bigint not null
);

-- The workflows that no worker may claim for now; see
-- coordination/journal/sql/recovery_set_aside.sql.
create table if not exists workflow_coordination.set_aside (
    workflow_id text primary key,
    kind text not null check (kind in ('quarantined', 'held', 'parked', 'cancelled')),
    reason text not null check (reason in ('attempts_exhausted', 'claim_ceiling', 'discarded', 'lost_workers', 'unknown_workflow', 'cancelled')),
    since timestamptz not null default now(),
    -- Copies of what a retry or a settlement needs, because the journal may clear or delete it.
    workflow_name text,
    queue_name text,
    deduplication_id text,
    -- When a held workflow returned to its queue on probation, and the size of its last group.
    returned_at timestamptz,
    group_size integer not null default 1,
    signalled_at timestamptz,
    settled_at timestamptz,
    settle_failures integer not null default 0,
    settle_after timestamptz not null default clock_timestamp()
);

-- The queues from which nothing may be claimed.
create table if not exists workflow_coordination.paused_queue (
    queue_name text primary key,
    since timestamptz not null default now()
);

-- The log of changes made by people, with one row for each command; see note_change(). Rows are
-- never deleted.
create table if not exists workflow_coordination.change (
    change_id uuid primary key,
    happened_at timestamptz not null default clock_timestamp(),
    login name not null default session_user,
    command text not null,
    reason text not null,
    objects bigint not null
);

-- Why a workflow failed, without user data, so that the reader's login may see it; see
-- note_failure().
create table if not exists workflow_coordination.failure (
    workflow_id text primary key,
    step text not null,
    fault text not null,
    step_number integer,
    -- Whether its cancellation was requested after it had failed.
    cancelled boolean not null default false
);

-- The steps that have been running for a long time; see note_slow_steps(). Each worker rewrites its
-- rows every few seconds.
create table if not exists workflow_coordination.slow_step (
    slow_step_id bigint generated always as identity primary key,
    executor_id uuid not null,
    workflow_id text not null,
    step text not null,
    since timestamptz not null,
    try integer not null,
    pausing boolean not null,
    fault text not null,
    host text not null,
    called_at timestamptz,
    blocker text,
    noted_at timestamptz not null default now()
);

-- Adds the columns that older versions lack, a trigger, and the indexes. Each is checked for first,
-- because "if not exists" locks the table before it checks, and would wait for renewals.
do $$
begin
    if to_regclass('workflow_coordination.quarantine') is not null then
        alter table workflow_coordination.application add column serves integer not null default 1, add column fence text not null default '';
        alter table workflow_coordination.executor add column if not exists timeline text, add column workflows text[], add column culprits text[];
        alter table workflow_coordination.takeover add column refund bigint not null default 0, drop constraint takeover_action_check,
            drop constraint takeover_cause_check, add check (cause in ('expired', 'revoked', 'released', 'suspect', 'stray', 'operator'));
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'vanished') then
        alter table workflow_coordination.executor add column phase bigint not null default 1, add column vanished text;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.failure'::regclass and a.attname = 'step_number') then
        alter table workflow_coordination.failure add column step_number integer, add column cancelled boolean not null default false;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'process_id') then
        alter table workflow_coordination.executor add column host text, add column process_id integer;
        alter table workflow_coordination.set_aside drop constraint set_aside_kind_check, drop constraint set_aside_reason_check,
            add check (kind in ('quarantined', 'held', 'parked', 'cancelled')),
            add check (reason in ('attempts_exhausted', 'claim_ceiling', 'discarded', 'lost_workers', 'unknown_workflow', 'cancelled'));
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.application'::regclass and a.attname = 'granted') then
        alter table workflow_coordination.application add column granted integer not null default 0;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.application'::regclass and a.attname = 'legacy_rights') then
        alter table workflow_coordination.application add column legacy_rights boolean not null default false;
        -- Privileges have been granted, but no later migration has reached its end, where it would
        -- have revoked them.
        update workflow_coordination.application a set legacy_rights = true
         where a.granted = 0 and (select c.relacl is not null from pg_class c where c.oid = a.tableoid);
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.application'::regclass and a.attname = 'adoption') then
        alter table workflow_coordination.application add column adoption jsonb;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.application'::regclass and a.attname = 'installation') then
        alter table workflow_coordination.application add column installation text;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'hands_over') then
        alter table workflow_coordination.executor add column hands_over boolean not null default false;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'any_login') then
        alter table workflow_coordination.executor add column any_login boolean not null default false, add column fenced_pool boolean;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'silence_ms') then
        alter table workflow_coordination.executor add column poll_login name, add column silence_ms bigint;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'admits_sessions') then
        alter table workflow_coordination.executor add column admits_sessions boolean not null default false, add column disconnected_at timestamptz;
    end if;
    if not exists (select from pg_attribute a where a.attrelid = 'workflow_coordination.executor'::regclass and a.attname = 'rejoins') then
        alter table workflow_coordination.executor add column rejoins boolean not null default false, add column patient boolean not null default false,
            add column returned_at timestamptz, add column away_since timestamptz;
        -- The earlier timeline() returned PostgreSQL's number. The leases that are valid by it stay valid.
        if to_regproc('workflow_coordination.timeline') is not null then
            update workflow_coordination.executor e set timeline = 'started ' || extract(epoch from pg_postmaster_start_time())::text
             where e.state = 'active' and e.timeline = workflow_coordination.timeline();
        end if;
    end if;
    if not exists (select from pg_trigger t where t.tgrelid = 'workflow_coordination.application'::regclass and t.tgname = 'refuse_older') then
        create trigger refuse_older before insert on workflow_coordination.application for each row
            execute function workflow_coordination.refuse_older();
    end if;
    -- For the scan. No column that a renewal writes is indexed, so renewals stay heap-only updates.
    if to_regclass('workflow_coordination.executor_active') is null then
        create index executor_active on workflow_coordination.executor (application_name, application_version) where state = 'active';
    end if;
    if to_regclass('workflow_coordination.executor_returned') is null then
        create index executor_returned on workflow_coordination.executor (application_version) where vanished = 'returned';
    end if;
    -- For the console, which reports the workers that were lost recently.
    if to_regclass('workflow_coordination.executor_revoked') is null then
        create index executor_revoked on workflow_coordination.executor (revoked_at) where state = 'revoked';
    end if;
    if to_regclass('workflow_coordination.takeover_workflow') is null then
        create index takeover_workflow on workflow_coordination.takeover (workflow_id);
    end if;
    if to_regclass('workflow_coordination.set_aside_open') is null then
        create index set_aside_open on workflow_coordination.set_aside (settle_after) where signalled_at is null or settled_at is null;
    end if;
end
$$;

-- advance_sequences moves each sequence of this schema past the highest ID in its table. Logical replication copies
-- rows and no sequences, and an application that has none of its own gives nobody a reason to copy them.
create or replace function workflow_coordination.advance_sequences() returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    id record;
begin
    for id in
        select d.objid::regclass as sequence, d.refobjid::regclass as relation, a.attname
          from pg_sequence q join pg_class s on s.oid = q.seqrelid
          join pg_depend d on (d.classid, d.objid, d.deptype) = ('pg_class'::regclass, s.oid, 'i')
          join pg_attribute a on (a.attrelid, a.attnum) = (d.refobjid, d.refobjsubid)
         where s.relnamespace = 'workflow_coordination'::regnamespace
    loop
        execute format('select setval($1, max(%1$I)) from %2$s having max(%1$I) > coalesce(pg_sequence_last_value($1), 0)', id.attname, id.relation)
          using id.sequence;
    end loop;
end
$$;
