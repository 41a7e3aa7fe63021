-- Retrying failed workflows, and the conditions that prevent a retry. The retry of a workflow that
-- is set aside is in recovery_quarantine.sql.

-- is_overdue returns whether a failed or quarantined workflow is past its deadline, so that it
-- would be cancelled as soon as it ran.
create or replace function workflow_coordination.is_overdue(p_workflow text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return (select w.status in ('ERROR', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')
               and w.workflow_deadline_epoch_ms <= extract(epoch from clock_timestamp()) * 1000
              from dbos.workflow_status w where w.workflow_uuid = p_workflow) is true;
end
$$;

-- is_called_off returns whether a workflow, or one of its ancestors, was cancelled after this
-- workflow had failed.
create or replace function workflow_coordination.is_called_off(p_workflow text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return exists (select from workflow_coordination.failure f where f.workflow_id = p_workflow and f.cancelled)
        or (select workflow_coordination.status_of(w.parent_workflow_id) = 'CANCELLED' from dbos.workflow_status w
             where w.workflow_uuid = p_workflow) is true;
end
$$;

-- operator_extend_deadline moves the deadline of each given workflow that has failed or is
-- quarantined to p_ms from now, and returns the IDs of those that it changed. A later deadline is
-- kept, and a workflow without a deadline does not get one. The retry that follows in the same
-- transaction logs the change.
-- Locks: the workflows' rows, in the order of their IDs.
create or replace function workflow_coordination.operator_extend_deadline(p_ids text[], p_ms bigint) returns text[]
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    deadline constant bigint := floor(extract(epoch from clock_timestamp()) * 1000) + p_ms;
    extended constant text[] := array(
        select i.id from (select distinct unnest(p_ids) as id order by 1) i,
               lateral (select status, workflow_deadline_epoch_ms as until from dbos.workflow_status
                         where workflow_uuid = i.id offset 0 for no key update) w
         where w.status in ('ERROR', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') and w.until < deadline);
begin
    update dbos.workflow_status w set workflow_deadline_epoch_ms = deadline where w.workflow_uuid = any (extended);
    insert into workflow_coordination.notice (workflow_id, due)
    select unnest(extended), to_timestamp(deadline / 1000.0);
    return extended;
end
$$;

-- forgotten_by_retry returns the checkpoints that a retry deletes: that of the failed step, and all
-- later ones, because they were written in reaction to the failure. There are none if failed_step
-- finds no such step.
--
-- If all these steps have the same name, they are a loop that continued after the failure, and the
-- successful ones are kept.
create or replace function workflow_coordination.forgotten_by_retry(p_workflow text)
returns table (step integer, succeeded boolean)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    failed constant integer := (workflow_coordination.failed_step(p_workflow,
        workflow_coordination.workflow_error(p_workflow))).number;
begin
    return query
    with rest as materialized (
        select o.function_id as number, o.function_name as name, coalesce(o.error, '') = '' as good
          from dbos.operation_outputs o
         where o.workflow_uuid = p_workflow and o.function_id >= failed
    )
    select number, good from rest where not good or (select count(distinct name) from rest) > 1
        -- The checkpoint of AwaitAll has the errors of the children in its result.
        or number = (select min(number) from rest);
end
$$;

-- time_before_messages returns a time that sorts a row of dbos.notifications before the unread
-- messages of its topic, or null if there are none.
create or replace function workflow_coordination.time_before_messages(p_workflow text, p_topic text) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return (select min(n.created_at_epoch_ms) - 1 from dbos.notifications n
             where n.destination_uuid = p_workflow and n.topic = p_topic and not n.consumed);
end
$$;

-- sdk_topics returns the topics from which dbos.Recv may have taken its message in a step.
--
-- DBOS 1.4 does not record which step took a message. It takes it in a savepoint of the checkpoint's
-- transaction, so the message's row is younger than this checkpoint and older than that of the next
-- dbos.Recv. If the rows have been copied since, by a fork or a restore, all equal messages or none
-- are in that range.
create or replace function workflow_coordination.sdk_topics(p_workflow text, p_step integer) returns text[]
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    next_age constant integer := (select age(n.xmin) from dbos.operation_outputs n
                                   where n.workflow_uuid = p_workflow and n.function_id > p_step
                                     and n.function_name = 'DBOS.recv' order by n.function_id limit 1);
begin
    return (select coalesce(array_agg(distinct m.topic) filter (
                                where coalesce(taken.step = p_step,
                                               age(m.xmin) < age(o.xmin) and (age(m.xmin) > next_age) is not false)),
                            array_agg(distinct m.topic))
              from dbos.operation_outputs o, dbos.notifications m,
                   lateral (select (to_jsonb(m) ->> 'consumed_by_function_id')::integer) taken (step)
             where (o.workflow_uuid, o.function_id) = (p_workflow, p_step)
               and m.destination_uuid = p_workflow and m.consumed
               and coalesce(taken.step = p_step, m.message = o.output));
end
$$;

-- ambiguous_message returns the first of p_steps whose message cannot be told from an equal one on
-- another topic, or null. If the wrong one became unread, it would be used twice. There is no doubt
-- if p_steps have received all the equal messages.
create or replace function workflow_coordination.ambiguous_message(p_workflow text, p_steps integer[]) returns integer
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return (select min(r.function_id) from (
                select o.function_id, o.output, count(*) over (partition by o.output) as returned
                  from dbos.operation_outputs o
                 where o.workflow_uuid = p_workflow and o.function_id = any (p_steps)
                   and o.function_name = 'DBOS.recv') r
             where r.returned < (select count(*) from dbos.notifications m
                                  where m.destination_uuid = p_workflow and m.consumed and m.message = r.output)
               and cardinality(workflow_coordination.sdk_topics(p_workflow, r.function_id)) > 1);
end
$$;

drop function if exists workflow_coordination.return_sdk_message(text, integer, text);

-- return_sdk_message makes the message that dbos.Recv took in a step the next to be received. Of
-- equal messages, the latest on one of p_topics counts.
create or replace function workflow_coordination.return_sdk_message(
    p_workflow text, p_step integer, p_result text, p_topics text[]) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    update dbos.notifications n
       set consumed = false, created_at_epoch_ms
           = least(n.created_at_epoch_ms, workflow_coordination.time_before_messages(p_workflow, n.topic))
     where n.message_uuid = (
        select m.message_uuid from dbos.notifications m,
               lateral (select (to_jsonb(m) ->> 'consumed_by_function_id')::integer) taken (step)
         where m.destination_uuid = p_workflow and m.consumed and coalesce(taken.step = p_step, m.message = p_result)
         order by taken.step is null, m.topic = any (p_topics) desc nulls last, m.created_at_epoch_ms desc limit 1);
end
$$;

-- return_own_message makes a message that workflow.Receive took the next to be received. If another
-- would come first, it is moved to the front of the SDK's table, which is read first; see
-- run_sdk_calls.sql.
create or replace function workflow_coordination.return_own_message(
    p_workflow text, p_topic text, p_id bigint, p_body text) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    front constant bigint := workflow_coordination.time_before_messages(p_workflow, p_topic);
begin
    update workflow_coordination.message m set step = null
     where (m.workflow_id, m.topic, m.message_id) = (p_workflow, p_topic, p_id) and front is null
       and not exists (select from workflow_coordination.message e
               where (e.workflow_id, e.topic) = (p_workflow, p_topic) and e.message_id < p_id and e.step is null);
    if not found then
        delete from workflow_coordination.message m
         where (m.workflow_id, m.topic, m.message_id) = (p_workflow, p_topic, p_id);
        insert into dbos.notifications (message_uuid, destination_uuid, topic, message, serialization,
                                        created_at_epoch_ms)
        values ('kesita-moved/' || gen_random_uuid(), p_workflow, p_topic, p_body, 'DBOS_JSON',
                coalesce(front, workflow_coordination.next_message_time(p_workflow, p_topic)));
    end if;
end
$$;

-- return_messages marks as unread the messages that these steps of p_workflow have received with
-- either API. p_receiver is that workflow, or a fork that has copies of its messages. Each message
-- goes to the front, beginning with the last, so they are received in the same order again.
create or replace function workflow_coordination.return_messages(p_workflow text, p_receiver text, p_steps integer[])
returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    one record;
begin
    for one in select m.step, m.message_id, m.topic, m.body from workflow_coordination.message m
                where m.workflow_id = p_receiver and m.step = any (p_steps)
               union all
               select o.function_id, null, null, o.output from dbos.operation_outputs o
                where o.workflow_uuid = p_workflow and o.function_id = any (p_steps) and o.function_name = 'DBOS.recv'
               order by 1 desc, 2 desc
    loop
        if one.message_id is null then
            perform workflow_coordination.return_sdk_message(p_receiver, one.step, one.body,
                                                             workflow_coordination.sdk_topics(p_workflow, one.step));
        else
            perform workflow_coordination.return_own_message(p_receiver, one.topic, one.message_id, one.body);
        end if;
    end loop;
end
$$;

-- operator_retry_failed puts those of the given workflows that have failed back into their queues,
-- resets their attempts, and returns their IDs. Messages that the deleted steps had received can be
-- received again, except for a message whose step failed. Streams that those steps had closed are
-- open again.
--
-- A workflow that was cancelled after it had failed, directly or through an ancestor, is cancelled
-- instead. One whose deadline has passed is skipped, because it would be cancelled at once and lose
-- its error. So is one that could use a message twice; see ambiguous_message.
--
-- A quarantined workflow that has only panicked is retried too, and keeps all its checkpoints. It is
-- skipped if its parent was cancelled, or if another workflow has taken its deduplication ID.
-- Locks: the workflows' rows, in the order of their IDs.
create or replace function workflow_coordination.operator_retry_failed(p_ids text[]) returns text[]
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    one record;
    forgotten record;
    retried text[] := '{}';
    released text[] := '{}';
begin
    for one in
        select i.id, w.used, w.status from (select distinct unnest(p_ids) as id order by 1) i,
               lateral (select status, coalesce(recovery_attempts, 0) as used from dbos.workflow_status
                         where workflow_uuid = i.id offset 0 for no key update) w
         where w.status in ('ERROR', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')
           and i.id <> '' and i.id not like 'kesita-probe-%' and not workflow_coordination.is_overdue(i.id)
    loop
        if one.status <> 'ERROR' then
            continue when not workflow_coordination.has_only_panicked(one.id)
                or workflow_coordination.is_called_off(one.id) or exists (
                select from workflow_coordination.set_aside q
                       join dbos.workflow_status w using (queue_name, deduplication_id)
                 where q.workflow_id = one.id);
            if workflow_coordination.operator_retry(one.id) then
                released := released || one.id;
            end if;
            continue;
        end if;
        select array_agg(f.step) as steps, array_agg(f.step) filter (where f.succeeded) as good into forgotten
          from workflow_coordination.forgotten_by_retry(one.id) f;
        continue when workflow_coordination.ambiguous_message(one.id, forgotten.good) is not null;
        perform workflow_coordination.move_work(array[one.id], 'operator', 'retried', null, one.used);
        if workflow_coordination.is_called_off(one.id) then
            perform workflow_coordination.note_change(
                        cardinality(workflow_coordination.cancel_workflows(array[one.id])));
            continue;
        end if;
        perform workflow_coordination.return_messages(one.id, one.id, forgotten.good);
        perform workflow_coordination.forget_steps(one.id, coalesce(forgotten.steps, '{}'));
        delete from dbos.streams s where s.workflow_uuid = one.id and s.function_id = any (forgotten.steps)
           and s.value = '__DBOS_STREAM_CLOSED__';
        delete from workflow_coordination.message m where m.workflow_id = one.id and m.step = any (forgotten.steps);
        retried := retried || one.id;
    end loop;
    delete from dbos.workflow_output o where o.workflow_uuid = any (retried);
    -- Older releases of the SDK kept the outcome here, and the SDK still reads it.
    update dbos.workflow_status w set output = null, error = null
     where w.workflow_uuid = any (retried) and coalesce(w.output, w.error) is not null;
    delete from workflow_coordination.failure f where f.workflow_id = any (retried || released);
    delete from workflow_coordination.set_aside s where s.workflow_id = any (retried);
    update workflow_coordination.takeover t set refund = 0 where t.workflow_id = any (retried);
    perform workflow_coordination.note_change(cardinality(retried));
    return retried || released;
end
$$;
