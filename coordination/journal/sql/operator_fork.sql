-- Forking a workflow from a step. The SDK's ForkWorkflow copies the input, the earlier checkpoints,
-- the events and the streams. It commits by itself, and knows nothing of Kesita's records, so it is
-- told to put the fork into a queue that no worker serves. operator_release_fork then adds the rest,
-- and moves the fork into its real queue.

-- fork_origins returns the workflow from which a fork was made, that workflow's origin, and so on.
create or replace function workflow_coordination.fork_origins(p_workflow text) returns setof text
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return query
    with recursive origin (id) as (
        select w.forked_from from dbos.workflow_status w where w.workflow_uuid = p_workflow
        union
        select (select w.forked_from from dbos.workflow_status w where w.workflow_uuid = o.id) from origin o
    )
    select o.id from origin o where o.id is not null;
end
$$;

-- same_origin returns whether two workflows are forks of one original, or one is a fork of the other.
create or replace function workflow_coordination.same_origin(p_one text, p_other text) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
begin
    return (array(select workflow_coordination.fork_origins(p_one)) || p_one) && (array(select workflow_coordination.fork_origins(p_other)) || p_other);
end
$$;

drop function if exists workflow_coordination.has_unfinished_fork(text, bigint);

-- unfinished_forks returns the forks of a workflow, the forks of those and so on, that were made at
-- p_since_ms or later and have not ended.
create or replace function workflow_coordination.unfinished_forks(p_workflow text, p_since_ms bigint) returns setof text
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return query
    with recursive fork (id, status, created_at) as (
        select w.workflow_uuid, w.status, w.created_at from dbos.workflow_status w where w.forked_from = p_workflow
        union
        select k.* from fork f, lateral (select w.workflow_uuid, w.status, w.created_at from dbos.workflow_status w where w.forked_from = f.id offset 0) k
    )
    select f.id from fork f where f.status not in ('SUCCESS', 'ERROR', 'CANCELLED') and f.created_at >= p_since_ms;
end
$$;

-- copy_messages gives a fork the messages of its original. Those that the original received at
-- p_step or later are unread again. The keys of Kesita's messages are copied too, so that a sender
-- who repeats one to the fork does not deliver it twice. Topics that earlier steps closed stay closed.
create or replace function workflow_coordination.copy_messages(p_original text, p_fork text, p_step integer) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    -- The columns differ between the SDK's releases. The prefix bypasses notice_sdk_message.
    insert into dbos.notifications
    select c.* from dbos.notifications n,
           jsonb_populate_record(n, jsonb_build_object('destination_uuid', p_fork, 'message_uuid', 'kesita-moved/' || gen_random_uuid())) c
     where n.destination_uuid = p_original;
    insert into workflow_coordination.message (workflow_id, topic, body, step)
    select p_fork, m.topic, m.body, m.step from workflow_coordination.message m where m.workflow_id = p_original order by m.message_id;
    perform workflow_coordination.return_messages(p_original, p_fork, array(
        select o.function_id from dbos.operation_outputs o where o.workflow_uuid = p_original and o.function_id >= p_step
        union
        select m.step from workflow_coordination.message m where m.workflow_id = p_fork and m.step >= p_step));
    insert into workflow_coordination.message_key (workflow_id, topic, digest)
    select p_fork, k.topic, k.digest from workflow_coordination.message_key k where k.workflow_id = p_original on conflict do nothing;
    insert into workflow_coordination.closed_topic (workflow_id, topic, step)
    select p_fork, c.topic, c.step from workflow_coordination.closed_topic c where c.workflow_id = p_original and c.step < p_step on conflict do nothing;
end
$$;

-- copy_undated_events gives a fork the events that the SDK did not copy, because their history does
-- not reach back to p_step: Continue deletes the history, and set_event wrote none before schema
-- version 7. They get their latest value. An event is left out if a later step is known to have been
-- the first to set it.
create or replace function workflow_coordination.copy_undated_events(p_original text, p_fork text, p_step integer) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    insert into dbos.workflow_events (workflow_uuid, key, value, serialization)
    select p_fork, e.key, e.value, e.serialization from dbos.workflow_events e
     where e.workflow_uuid = p_original
       and (exists (select from dbos.operation_outputs o where (o.workflow_uuid, o.function_id, o.function_name) = (p_original, 0, 'kesita.continued'))
            or coalesce(least((select min(h.function_id) from dbos.workflow_events_history h where (h.workflow_uuid, h.key) = (p_original, e.key)),
                              (select min(o.function_id) from dbos.operation_outputs o where (o.workflow_uuid, o.function_name) = (p_original, 'set ' || e.key))),
                        0) < p_step)
    on conflict do nothing;
end
$$;

-- operator_release_fork completes a fork that waits in the queue p_held, and moves it into p_queue.
-- It returns false, and changes nothing, if the fork is not there.
--
-- The fork gets the priority and the partition of its original. Its deadline is p_deadline_ms from
-- now if that is positive. Otherwise it gets the original's timeout, which starts anew, or else the
-- original's deadline.
-- Locks: the fork's row.
create or replace function workflow_coordination.operator_release_fork(p_fork text, p_held text, p_step integer, p_queue text, p_deadline_ms bigint)
returns boolean language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    original dbos.workflow_status;
    timeout bigint;
    deadline bigint;
begin
    select o.* into original from dbos.workflow_status f join dbos.workflow_status o on o.workflow_uuid = f.forked_from
     where f.workflow_uuid = p_fork and (f.status = 'ENQUEUED' and f.queue_name = p_held) is true for no key update of f;
    if not found then
        return false;
    end if;
    perform workflow_coordination.copy_messages(original.workflow_uuid, p_fork, p_step);
    perform workflow_coordination.copy_undated_events(original.workflow_uuid, p_fork, p_step);
    timeout := case when p_deadline_ms <= 0 then nullif(original.workflow_timeout_ms, 0) end;
    deadline := case when p_deadline_ms > 0 then now_ms + p_deadline_ms when timeout is null then original.workflow_deadline_epoch_ms end;
    -- Setting the status, although it stays the same, announces the work.
    update dbos.workflow_status w
       set status = 'ENQUEUED', queue_name = p_queue, updated_at = now_ms, priority = original.priority & ~(1 << 31), -- see run_admission.sql
           queue_partition_key = coalesce(original.queue_partition_key, (select '-' from dbos.queues q where q.name = p_queue and q.partition_queue)),
           workflow_timeout_ms = timeout, workflow_deadline_epoch_ms = deadline
     where w.workflow_uuid = p_fork;
    insert into workflow_coordination.notice (workflow_id, due) select p_fork, to_timestamp(deadline / 1000.0) where deadline is not null;
    perform workflow_coordination.note_change(1);
    return true;
end
$$;
