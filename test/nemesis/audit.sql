-- purpose: the audit of a run: every row that anybody wrote, with executor, transaction, server and time. Owned by the test; the
-- platform does not know of it. Its rows commit or vanish with the writes that they describe.
-- locks: SHARE ROW EXCLUSIVE on the audited tables, once, before any worker runs.
-- called by: the nemesis, after the migration, as the superuser.
create schema audit;

create table audit.write (
    serial bigint generated always as identity primary key,
    at timestamptz not null default clock_timestamp(),
    begun timestamptz not null,
    xid xid8 not null default pg_current_xact_id(),
    server text not null default workflow_coordination.timeline(),
    login name not null,
    executor text,
    source text not null,
    key text not null,
    old jsonb,
    new jsonb
);

-- begin: notes when the statement passed the guard, which fires before it (triggers fire in the order of their names).
create function audit.begin() returns trigger language plpgsql as $$
begin
    perform set_config('audit.begun', clock_timestamp()::text, true);
    return null;
end
$$;

create function audit.row_of(p_table text, p_row jsonb) returns jsonb language sql immutable as $$
    select jsonb_strip_nulls(case p_table
        when 'workflow_status' then jsonb_build_object('application', p_row -> 'application_name', 'version', p_row -> 'application_version', 'status', p_row -> 'status', 'executor', p_row -> 'executor_id',
            'attempts', p_row -> 'recovery_attempts', 'queue', p_row -> 'queue_name', 'priority', p_row -> 'priority',
            'partition', p_row -> 'queue_partition_key', 'deadline', p_row -> 'workflow_deadline_epoch_ms', 'timeout', p_row -> 'workflow_timeout_ms')
        when 'executor' then jsonb_build_object('application', p_row -> 'application_name', 'version', p_row -> 'application_version', 'state', p_row -> 'state', 'executor', p_row -> 'executor_id',
            'timeline', p_row -> 'timeline', 'culprits', p_row -> 'culprits', 'vanished', p_row -> 'vanished', 'patient', p_row -> 'patient',
            'heartbeat', floor(extract(epoch from (p_row ->> 'heartbeat_at')::timestamptz) * 1000000),
            'returned', floor(extract(epoch from (p_row ->> 'returned_at')::timestamptz) * 1000000),
            'expires', floor(extract(epoch from (p_row ->> 'expires_at')::timestamptz) * 1000000))
        when 'set_aside' then jsonb_build_object('signalled', p_row ->> 'signalled_at' is not null, 'settled', p_row ->> 'settled_at' is not null,
            'group', p_row -> 'group_size')
        when 'takeover' then jsonb_build_object('action', p_row -> 'action', 'cause', p_row -> 'cause', 'executor', p_row -> 'lost_executor', 'attempts', p_row -> 'attempts',
            'refunds', p_row -> 'refund')
        when 'operation_outputs' then jsonb_build_object('name', p_row -> 'function_name')
        when 'run' then jsonb_build_object('step', p_row -> 'step')
        else '{}'::jsonb end)
$$;

create function audit.key_of(p_table text, p_row jsonb) returns text language sql immutable as $$
    select case p_table
        when 'executor' then p_row ->> 'executor_id'
        when 'operation_outputs' then (p_row ->> 'workflow_uuid') || '#' || (p_row ->> 'function_id')
        when 'effect' then (p_row ->> 'workflow_id') || '#' || (p_row ->> 'step')
        else coalesce(p_row ->> 'workflow_uuid', p_row ->> 'workflow_id', p_row ->> 'id', p_row ->> 'name', '') end
$$;

-- note: writes one audited row. Runs as the superuser: no worker may write the audit.
create function audit.note() returns trigger language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    gone jsonb := case when tg_op <> 'INSERT' then to_jsonb(old) end;
    came jsonb := case when tg_op <> 'DELETE' then to_jsonb(new) end;
begin
    insert into audit.write (begun, login, executor, source, key, old, new)
    values (coalesce(nullif(current_setting('audit.begun', true), '')::timestamptz, clock_timestamp()), session_user,
            nullif(current_setting('kesita.executor_id', true), ''), tg_table_name, audit.key_of(tg_table_name, coalesce(came, gone)),
            case when gone is not null then audit.row_of(tg_table_name, gone) end,
            case when came is not null then audit.row_of(tg_table_name, came) end);
    return null;
end
$$;

do $$
declare
    audited text;
begin
    for audited in select workflow_coordination.journal_tables() union all select unnest(array['load.effect', 'load.run', 'load.settled',
        'workflow_coordination.executor', 'workflow_coordination.set_aside', 'workflow_coordination.takeover']) loop
        execute format('create trigger zz_audit_begin before insert or update or delete on %s for each statement execute function audit.begin()', audited);
        execute format('create trigger zz_audit_note after insert or update or delete on %s for each row execute function audit.note()', audited);
        execute format('alter table %s enable always trigger zz_audit_begin, enable always trigger zz_audit_note', audited);
    end loop;
end
$$;
