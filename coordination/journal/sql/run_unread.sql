-- Messages that would never be read. A send is refused if its receiver has ended, or has closed the
-- topic, by the time that the send commits. A message that was accepted and left unread is reported.
--
-- A sender and a workflow that closes a topic are ordered by an advisory lock, which the sender takes
-- only at its commit. A lock on the workflow's row would collide with the claims from its queue.

create table if not exists workflow_coordination.closed_topic (
    workflow_id text,
    topic text,
    step integer not null, -- the topic is open again when this step's checkpoint is deleted
    primary key (workflow_id, topic)
);

-- The workflows that ended up to this time have been searched for unread messages. It has one row.
create table if not exists workflow_coordination.unread_search (ended_ms bigint primary key);
insert into workflow_coordination.unread_search select extract(epoch from now()) * 1000
    where not exists (select from workflow_coordination.unread_search);

-- receiver_lock returns the second key of a workflow's advisory lock. Workflows share 256 locks, so
-- that a transaction with many messages cannot fill the server's lock table.
create or replace function workflow_coordination.receiver_lock(p_workflow text) returns integer
language sql immutable set search_path = pg_catalog, pg_temp as $$
    select hashtext(p_workflow) & 255
$$;

-- close_topic closes a topic on which the step p_step has found no message, and returns ''. If one
-- has arrived since, it returns 'unread', and deletes the step's checkpoint if there is one. It
-- returns 'taken' if the executor does not have the workflow's claim.
-- Locks: the workflow's row, then its advisory lock.
create or replace function workflow_coordination.close_topic(
    p_executor text, p_workflow text, p_topic text, p_step integer) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    if not workflow_coordination.lock_claim(p_executor, p_workflow) then
        return 'taken';
    end if;
    perform pg_advisory_xact_lock(1801810296, workflow_coordination.receiver_lock(p_workflow));
    if exists (select from workflow_coordination.answer('message', p_workflow, p_topic)) then
        perform workflow_coordination.forget_steps(p_workflow, array[p_step]);
        return 'unread';
    end if;
    insert into workflow_coordination.closed_topic values (p_workflow, p_topic, p_step) on conflict do nothing;
    return '';
end
$$;

-- undeliverable is like unreachable, and also returns 'ended' for a topic that is closed.
create or replace function workflow_coordination.undeliverable(p_workflow text, p_topic text) returns text
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return coalesce(workflow_coordination.unreachable(p_workflow),
                    (select 'ended' from workflow_coordination.closed_topic c
                      where (c.workflow_id, c.topic) = (p_workflow, p_topic)));
end
$$;

-- check_receiver is a deferred trigger that fails the commit of a message which can no longer be
-- received. The error is a serialization failure, so that senders of every release repeat the
-- transaction, and are then refused. What the transaction has cancelled or closed itself does not count.
create or replace function workflow_coordination.check_receiver() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off
set lock_timeout = '5s' as $$
declare
    own constant xid := pg_current_xact_id()::xid;
begin
    perform pg_advisory_xact_lock_shared(1801810296, workflow_coordination.receiver_lock(new.workflow_id));
    if exists (select from workflow_coordination.closed_topic c
                where (c.workflow_id, c.topic) = (new.workflow_id, new.topic) and c.xmin <> own)
       or (select w.status in ('SUCCESS', 'ERROR', 'CANCELLED') and w.xmin <> own from dbos.workflow_status w
            where w.workflow_uuid = new.workflow_id) then
        raise serialization_failure using message = 'the receiver of a message has ended, or closed its topic',
            constraint = 'check_receiver';
    end if;
    -- An old snapshot hides both. An insert that meets a hidden row is a serialization failure too.
    if current_setting('transaction_isolation') <> 'read committed' then
        begin
            insert into workflow_coordination.closed_topic
            values (new.workflow_id, new.topic, 0) on conflict do nothing;
            insert into dbos.workflow_output (workflow_uuid) values (new.workflow_id) on conflict do nothing;
            raise no_data_found;
        exception when no_data_found then
            null; -- the inserts are undone
        end;
    end if;
    return null;
end
$$;

-- unread_messages counts the unread messages of both APIs that a workflow has, and lists the first
-- five of their topics.
create or replace function workflow_coordination.unread_messages(
    p_workflow text, out messages bigint, out topics text[])
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set jit = off as $$
begin
    select count(*), (array_agg(distinct replace(coalesce(u.topic, ''), '__null__topic__', '')))[:5]
      into messages, topics
      from (select m.topic from workflow_coordination.message m where m.workflow_id = p_workflow and m.step is null
            union all
            select n.topic from dbos.notifications n where n.destination_uuid = p_workflow and not n.consumed) u;
end
$$;

-- search_unread returns the workflows that have ended with unread messages since the last call of any
-- worker. It leaves out the last p_lag_ms, because a workflow's time of ending precedes its commit.
-- Searching afterwards covers every way to end, and costs the workflows themselves nothing.
-- Locks: the caller's lease, then the row of unread_search, SKIP LOCKED. An idle service takes neither.
create or replace function workflow_coordination.search_unread(p_executor uuid, p_lag_ms bigint)
returns table (workflow text, name text, messages bigint, topics text[])
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set enable_bitmapscan = off set jit = off as $$
declare
    after_ms bigint := (select s.ended_ms from workflow_coordination.unread_search s);
    until_ms bigint := floor(extract(epoch from now()) * 1000) - p_lag_ms;
begin
    if not exists (select from dbos.workflow_status w where w.completed_at > after_ms and w.completed_at <= until_ms
                      and w.workflow_uuid not like 'kesita-probe-%') then
        return;
    end if;
    perform workflow_coordination.hold_lease(p_executor);
    select s.ended_ms into after_ms from workflow_coordination.unread_search s where s.ended_ms < until_ms
       for update skip locked;
    if not found then
        return;
    end if;
    until_ms := least(until_ms, (select w.completed_at from dbos.workflow_status w where w.completed_at > after_ms
                                  order by 1 offset 50000 limit 1));
    update workflow_coordination.unread_search s set ended_ms = until_ms where s.ended_ms = after_ms;
    return query
    select e.workflow_uuid, coalesce(e.name, ''), u.messages, u.topics
      from (select w.workflow_uuid, w.name from dbos.workflow_status w
             where w.completed_at > after_ms and w.completed_at <= until_ms
               and (w.status in ('SUCCESS', 'ERROR', 'CANCELLED')) is true
               and (exists (select from workflow_coordination.message m
                             where m.workflow_id = w.workflow_uuid and m.step is null offset 0)
                    or exists (select from dbos.notifications n
                                where n.destination_uuid = w.workflow_uuid and not n.consumed offset 0))
            offset 0) e,
           workflow_coordination.unread_messages(e.workflow_uuid) u;
end
$$;
