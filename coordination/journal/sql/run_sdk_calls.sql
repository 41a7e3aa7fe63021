-- A workflow's context is the SDK's own, so its code can call dbos.Send, dbos.Recv, dbos.SetEvent
-- and dbos.Enqueue as well as the functions of package workflow. This file makes the two sets of
-- calls work together. It uses triggers, because none of our Go code runs in an SDK call.
--
-- Messages are stored in two tables: ours in workflow_coordination.message, and the SDK's in
-- dbos.notifications. workflow.Receive reads both, the SDK's first. dbos.Recv reads only the SDK's,
-- so our messages are moved there when it waits. They are also moved when the SDK sends a message
-- on their topic. The SDK's table therefore always holds the older messages, which preserves the
-- order of sending.

-- next_message_time returns a time that sorts a new row of dbos.notifications after the unread
-- messages of its topic.
create or replace function workflow_coordination.next_message_time(p_workflow text, p_topic text) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    return (select greatest(floor(extract(epoch from now()) * 1000), max(n.created_at_epoch_ms) + 1)
              from dbos.notifications n
             where n.destination_uuid = p_workflow and n.topic = p_topic and not n.consumed);
end
$$;

-- move_messages moves a workflow's unread messages into the SDK's table. If p_topic is null, it
-- moves those of all topics.
-- Locks: the messages, and the workflow's row FOR KEY SHARE.
create or replace function workflow_coordination.move_messages(p_workflow text, p_topic text) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    one workflow_coordination.message;
begin
    for one in select * from workflow_coordination.message m
                where m.workflow_id = p_workflow and m.topic = coalesce(p_topic, m.topic) and m.step is null
                order by m.message_id for update loop
        delete from workflow_coordination.message m
         where (m.workflow_id, m.topic, m.message_id) = (one.workflow_id, one.topic, one.message_id);
        insert into dbos.notifications (message_uuid, destination_uuid, topic, message, serialization,
                                        created_at_epoch_ms)
        values ('kesita-moved/' || gen_random_uuid(), p_workflow, one.topic, one.body, 'DBOS_JSON',
                workflow_coordination.next_message_time(p_workflow, one.topic));
    end loop;
end
$$;

-- waits_in_sdk returns whether the workflow seems to be waiting in dbos.Recv. That call uses two
-- step numbers. It records its timer under the second before it waits, and leaves the first
-- unrecorded until the wait ends. dbos.GetEvent looks the same, but moving a message unnecessarily
-- does no harm.
create or replace function workflow_coordination.waits_in_sdk(p_workflow text) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return exists (
        select from (select o.function_id, o.function_name from dbos.operation_outputs o
                      where o.workflow_uuid = p_workflow order by o.function_id desc limit 16) timer
         where timer.function_name = 'DBOS.sleep' and timer.function_id > 0
           and not exists (select from dbos.operation_outputs o
                            where o.workflow_uuid = p_workflow and o.function_id = timer.function_id - 1 offset 0));
end
$$;

-- serve_sdk_receiver delivers the messages that were sent through Kesita to a workflow that is
-- waiting in dbos.Recv. The SDK's own trigger then wakes it. The result is false if the workflow's
-- row was locked, so the caller must try again.
create or replace function workflow_coordination.serve_sdk_receiver(p_workflow text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if not exists (select from workflow_coordination.message m where m.workflow_id = p_workflow and m.step is null)
       or not workflow_coordination.waits_in_sdk(p_workflow) then
        return true;
    end if;
    perform from dbos.workflow_status w where w.workflow_uuid = p_workflow for key share skip locked;
    if not found then
        return false;
    end if;
    perform workflow_coordination.move_messages(p_workflow, null);
    return true;
end
$$;

-- take_message consumes the oldest unread message of a topic, from either table, for the step
-- p_step. A message from the SDK's table is copied into ours, so that an operator's retry can mark
-- it as unread again.
create or replace function workflow_coordination.take_message(p_workflow text, p_topic text, p_step integer)
returns setof text
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    oldest bigint;
begin
    -- The lock comes first, so that the message cannot be moved between the two reads.
    select m.message_id into oldest from workflow_coordination.message m
     where m.workflow_id = p_workflow and m.topic = p_topic and m.step is null order by m.message_id limit 1 for update;
    if exists (select from dbos.notifications n
                where n.destination_uuid = p_workflow and n.topic = p_topic and not n.consumed) then
        return query
            with taken as (
                update dbos.notifications n set consumed = true
                 where not n.consumed and n.message_uuid = (
                    select f.message_uuid from dbos.notifications f
                     where f.destination_uuid = p_workflow and f.topic = p_topic and not f.consumed
                     order by f.created_at_epoch_ms limit 1)
                returning n.message)
            insert into workflow_coordination.message (workflow_id, topic, body, step)
            select p_workflow, p_topic, t.message, p_step from taken t
            returning body;
    elsif oldest is not null then
        return query update workflow_coordination.message m set step = p_step
                      where (m.workflow_id, m.topic, m.message_id) = (p_workflow, p_topic, oldest) returning m.body;
    end if;
end
$$;

-- notice_sdk_message is a trigger that runs before dbos.Send stores a message. If the receiver is a
-- workflow of package workflow, it preserves the order of its messages and wakes it.
create or replace function workflow_coordination.notice_sdk_message() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if exists (select from dbos.workflow_status w
                where w.workflow_uuid = new.destination_uuid and w.class_name = 'Definition') then
        perform workflow_coordination.move_messages(new.destination_uuid, new.topic);
        new.created_at_epoch_ms := workflow_coordination.next_message_time(new.destination_uuid, new.topic);
        insert into workflow_coordination.notice (workflow_id) values (new.destination_uuid);
    end if;
    return new;
end
$$;

-- notice_sdk_timer is a trigger that runs after a sleep is recorded, which may be the start of a
-- wait in dbos.Recv.
create or replace function workflow_coordination.notice_sdk_timer() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    insert into workflow_coordination.notice (workflow_id) select new.workflow_uuid
        where workflow_coordination.waits_in_sdk(new.workflow_uuid);
    return null;
end
$$;

-- name_sdk_child is a trigger that runs before dbos.Enqueue adds a child. The SDK knows a workflow
-- of workflow.Register as a configured instance, but that call does not name the instance, and
-- without it no worker would recognise the child. So the trigger fills it in.
--
-- While a team moves a workflow from the SDK's API to ours, two versions have registered its name.
-- The child's own version then decides.
create or replace function workflow_coordination.name_sdk_child() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    if exists (select from workflow_coordination.executor e where e.state = 'active' and new.name = any (e.workflows))
       and not exists (select from workflow_coordination.executor e
                        where e.state = 'active' and e.application_version = new.application_version
                          and workflow_coordination.can_run(e, new.name, null)) then
        new.class_name := 'Definition';
        new.config_name := new.name;
    end if;
    return new;
end
$$;
