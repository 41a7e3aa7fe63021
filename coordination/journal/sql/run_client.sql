-- The client's functions. The SECURITY DEFINER functions in this file are the API login's only
-- access to the journal. None of them exposes a probe, an input or a checkpoint, locks a workflow
-- before the commit, or waits longer than 5 s for a lock.

-- acceptable returns false if a name is empty, is reserved, looks like a flag or is too long for an
-- index, or if the value is larger than 1 MiB.
create or replace function workflow_coordination.acceptable(p_names text[], p_value json default '0') returns boolean
language plpgsql immutable set search_path = pg_catalog, pg_temp as $$
begin
    return (octet_length(p_value::text) <= 1048576) is true
       and not exists (select from unnest(p_names) n where coalesce(n, '') ~ '^($|-|_dbos_|kesita[.-]probe)' or octet_length(n) > 500);
end
$$;

-- encoded returns a value in the form in which the SDK stores it.
create or replace function workflow_coordination.encoded(p_value json) returns text
language sql stable set search_path = pg_catalog, pg_temp as $$
    select replace(encode(convert_to(p_value::text, 'UTF8'), 'base64'), e'\n', '')
$$;

-- add_workflow enqueues a workflow as the SDK's Enqueue does. An existing workflow is not changed.
-- The keys of p_options are priority, partition, due, deadline, traceparent and tracestate. due and
-- deadline are in milliseconds since 1970. The last two keys are a W3C trace context, which is kept
-- in the workflow's attributes, and is dropped if it is malformed. A service's own SQL function may
-- pass no traceparent, so its caller can set kesita.traceparent for the transaction instead.
--
-- A null p_version stands for the current version. Before any worker has launched there is none,
-- and the SDK then gives the workflow the version of the worker that claims it.
--
-- It returns false if an argument is not acceptable, and null if the ID belongs to a workflow with
-- another name or parent. A workflow and all its forks count as one parent, so they share a child.
-- Locks: none if the ID exists, because every claim from its queue would contend with that lock.
create or replace function workflow_coordination.add_workflow(p_application text, p_version text, p_queue text, p_name text, p_id text,
    p_input json, p_options jsonb, p_parent text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    now_ms constant bigint := extract(epoch from now()) * 1000;
    due constant bigint := p_options ->> 'due';
    deadline bigint := p_options ->> 'deadline';
    rank constant integer := coalesce(p_options ->> 'priority', '0');
    part text := p_options ->> 'partition';
    traceparent constant text := coalesce(p_options ->> 'traceparent', current_setting('kesita.traceparent', true));
    trace jsonb;
begin
    if not exists (select from workflow_coordination.application a where a.application_name = p_application) then
        raise exception 'database belongs to another application' using errcode = 'KF006';
    end if;
    if not workflow_coordination.acceptable(array[coalesce(p_version, 'current'), p_queue, p_name, p_id, coalesce(part, 'none')], p_input)
       or rank < 0 or least(due, deadline) <= 0 or greatest(due, deadline) > 1e14 then
        return false;
    end if;
    p_version := coalesce(p_version, workflow_coordination.current_version());
    part := coalesce(part, (select '-' from dbos.queues q where q.name = p_queue and q.partition_queue)); -- see partition_queues
    if p_parent is not null then
        deadline := least(deadline, (select p.workflow_deadline_epoch_ms from dbos.workflow_status p where p.workflow_uuid = p_parent));
    end if;
    if traceparent ~ '^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$' then
        trace := jsonb_strip_nulls(jsonb_build_object('traceparent', traceparent,
            'tracestate', case when octet_length(p_options ->> 'tracestate') <= 512 then p_options ->> 'tracestate' end));
    end if;
    insert into dbos.workflow_status (workflow_uuid, status, name, class_name, config_name, queue_name, application_name, application_version,
        created_at, updated_at, serialization, executor_id, application_id, authenticated_user, assumed_role, authenticated_roles,
        priority, queue_partition_key, delay_until_epoch_ms, workflow_deadline_epoch_ms, parent_workflow_id, attributes)
    select p_id, case when due is null then 'ENQUEUED' else 'DELAYED' end, p_name, 'Definition', p_name, p_queue, p_application, p_version,
           now_ms, now_ms, 'DBOS_JSON', '', '', '', '', 'null', rank, part, case when due is not null then least(due, deadline) end, deadline, p_parent, trace
     where not exists (select from dbos.workflow_status w where w.workflow_uuid = p_id)
    on conflict (workflow_uuid) do nothing;
    if not found then
        if (select w.name = p_name and (p_parent is null or w.parent_workflow_id = p_parent or workflow_coordination.same_origin(w.parent_workflow_id, p_parent))
              from dbos.workflow_status w where w.workflow_uuid = p_id) is not true then
            return null;
        elsif p_parent is not null then
            perform workflow_coordination.share_child(p_parent, p_id);
        end if;
        return true;
    end if;
    insert into dbos.workflow_input (workflow_uuid, inputs) values (p_id, workflow_coordination.encoded(p_input))
    on conflict (workflow_uuid) do update set inputs = excluded.inputs;
    if deadline is not null then
        insert into workflow_coordination.notice (workflow_id, due) values (p_id, to_timestamp(deadline / 1000.0));
    end if;
    return true;
end
$$;

drop function if exists workflow_coordination.submit_workflow(text, text, text, text, text, json);

-- submit_workflow is add_workflow without a parent. If the ID belongs to a workflow with another
-- name, it raises an error, so that a caller cannot overlook it. With the option "quiet" it returns
-- null instead, and the caller's transaction stays usable.
create or replace function workflow_coordination.submit_workflow(p_application text, p_version text, p_queue text, p_name text, p_id text,
    p_input json, p_options jsonb default '{}') returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
declare
    accepted boolean := workflow_coordination.add_workflow(p_application, p_version, p_queue, p_name, p_id, p_input, p_options, null);
begin
    if accepted is null and (p_options ? 'quiet') is not true then
        raise exception 'a workflow of another name has this ID' using errcode = 'unique_violation';
    end if;
    return accepted;
end
$$;

-- unreachable returns 'unknown' or 'ended' if a client can no longer act on a workflow for that
-- reason, and otherwise null.
create or replace function workflow_coordination.unreachable(p_workflow text) returns text
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
    status text := workflow_coordination.status_of(p_workflow);
begin
    return case when status is null or not workflow_coordination.acceptable(array[p_workflow]) then 'unknown'
                when status in ('SUCCESS', 'ERROR', 'CANCELLED') then 'ended' end;
end
$$;

-- send_message stores a message for a workflow. It returns '' on success, and otherwise refused,
-- unknown or ended. Its commit fails if the receiver ends in the meantime; see run_unread.sql.
create or replace function workflow_coordination.send_message(p_workflow text, p_topic text, p_body json) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
declare
    why text := case when workflow_coordination.acceptable(array[p_topic], p_body) then workflow_coordination.undeliverable(p_workflow, p_topic) else 'refused' end;
begin
    if why is null then
        insert into workflow_coordination.message (workflow_id, topic, body) values (p_workflow, p_topic, workflow_coordination.encoded(p_body));
        insert into workflow_coordination.notice (workflow_id) values (p_workflow);
    end if;
    return coalesce(why, '');
end
$$;

-- send_message_once is send_message with an idempotency key. If this workflow and topic have
-- already had a message with the key, it stores nothing and returns '', even if the workflow has
-- ended since. It waits for an open transaction that has sent the same key.
create or replace function workflow_coordination.send_message_once(p_workflow text, p_topic text, p_body json, p_key text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s'
set enable_seqscan = off set jit = off as $$
declare
    why text := case when workflow_coordination.acceptable(array[p_topic], p_body) and octet_length(p_key) between 1 and 500
                     then workflow_coordination.undeliverable(p_workflow, p_topic) else 'refused' end;
    key_digest constant bytea := sha256(convert_to(p_key, 'UTF8'));
begin
    if why is null then
        insert into workflow_coordination.message_key values (p_workflow, p_topic, key_digest) on conflict do nothing;
        if found then
            insert into workflow_coordination.message (workflow_id, topic, body) values (p_workflow, p_topic, workflow_coordination.encoded(p_body));
            insert into workflow_coordination.notice (workflow_id) values (p_workflow);
        end if;
    elsif why = 'ended' and exists (select from workflow_coordination.message_key k where (k.workflow_id, k.topic, k.digest) = (p_workflow, p_topic, key_digest)) then
        return '';
    end if;
    return coalesce(why, '');
end
$$;

-- cancel_workflow cancels a workflow and its unfinished descendants when the caller commits. It
-- returns 'unknown' if there is no such workflow, and otherwise '', even if the workflow has ended.
create or replace function workflow_coordination.cancel_workflow(p_workflow text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
declare
    why text := workflow_coordination.unreachable(p_workflow);
begin
    insert into workflow_coordination.notice (workflow_id, cancel) select p_workflow, true where why is distinct from 'unknown';
    return coalesce(nullif(why, 'ended'), '');
end
$$;

-- list_workflows returns at most 1000 workflows, newest first, starting after the cursor
-- (p_after_ms, p_after_id). A filter that is not set (null for p_id and p_statuses, empty for the
-- others) matches every workflow.
create or replace function workflow_coordination.list_workflows(p_id text, p_prefix text, p_name text, p_statuses text[],
    p_after_ms bigint, p_after_id text, p_limit integer)
returns table (id text, name text, status text, waits_for text, topic text, until_ms bigint, submitted_ms bigint, finished_ms bigint)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s'
set plan_cache_mode = force_custom_plan set jit = off as $$
begin
    return query
    select l.workflow_uuid, coalesce(l.name, ''), l.status, case when l.waits then coalesce(a.kind, 'time') else '' end, coalesce(a.topic, ''),
           case when l.waits then l.delay_until_epoch_ms end, l.created_at, l.completed_at
      from (select w.*, w.status = 'DELAYED' and not exists (select from workflow_coordination.set_aside s where s.workflow_id = w.workflow_uuid offset 0) as waits
              from dbos.workflow_status w
             where (p_id is null or w.workflow_uuid = p_id) and (p_prefix = '' or starts_with(w.workflow_uuid, p_prefix))
               and (p_name = '' or w.name = p_name) and (p_statuses is null or w.status = any (p_statuses))
               and (p_after_id = '' or w.created_at <= p_after_ms and (w.created_at, w.workflow_uuid) < (p_after_ms, p_after_id))
               and w.workflow_uuid not like 'kesita-probe-%'
             order by w.created_at desc, w.workflow_uuid desc limit least(p_limit, 1000)) l
      left join workflow_coordination.wait a on a.workflow_id = l.workflow_uuid and l.waits
     order by l.created_at desc, l.workflow_uuid desc;
end
$$;

-- read_result returns the result of a workflow. It returns no row if the workflow has not ended,
-- and the status 'unknown' if there is no such workflow.
create or replace function workflow_coordination.read_result(p_workflow text) returns table (status text, value text, error text)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
begin
    if workflow_coordination.unreachable(p_workflow) = 'unknown' then
        return query select 'unknown', '', '';
    else
        return query select * from workflow_coordination.answer('child', p_workflow, '');
    end if;
end
$$;

-- read_outcome is read_result for clients that are not written in Go. It returns the result as JSON
-- and the error as text. The result of a workflow with a custom serializer is null.
create or replace function workflow_coordination.read_outcome(p_workflow text) returns table (status text, value json, error text)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
declare
    form constant text := (select coalesce(nullif(w.serialization, ''), 'DBOS_JSON') from dbos.workflow_status w where w.workflow_uuid = p_workflow);
begin
    return query
    select r.status, case when r.status <> 'SUCCESS' then null when r.value in ('', '__DBOS_NIL') then 'null' when form = 'portable_json' then r.value
                          when form = 'DBOS_JSON' then convert_from(decode(r.value, 'base64'), 'UTF8') end::json,
           case when r.status = 'ERROR' then workflow_coordination.error_text(r.error) end
      from workflow_coordination.read_result(p_workflow) r;
end
$$;

-- read_events returns the events of a workflow by key, or null if there is no such workflow.
create or replace function workflow_coordination.read_events(p_workflow text) returns jsonb
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
begin
    return (select coalesce(jsonb_object_agg(e.key, e.value), '{}') from dbos.workflow_events e where e.workflow_uuid = p_workflow
            having workflow_coordination.unreachable(p_workflow) is distinct from 'unknown');
end
$$;
