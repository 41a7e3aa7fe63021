-- Waiting. A waiting workflow has the status DELAYED, so it has no claim and occupies no slot of
-- its queue. wake_sleepers enqueues it again when its timer expires. attend does so earlier, when a
-- message arrives, an event is set or a child ends.
--
-- No wake-up is lost, although the sender and the waiter share no lock. Each of them writes a
-- notice in its own transaction, and a notice is deleted only by a worker that has processed it
-- after its commit. Whoever processes the later notice therefore sees the writes of both. Each
-- transaction also processes its own notice at commit, which nearly always wakes the workflow at
-- once.

-- What each workflow is waiting for. A sleep has no row. The row is kept until the step is
-- recorded, so that a workflow keeps its original timeout after a spurious wake-up.
create table if not exists workflow_coordination.wait (
    workflow_id text primary key,
    step integer not null,
    step_name text not null,
    kind text not null check (kind in ('message', 'event', 'child')),
    subject text not null, -- the workflow that receives the message, sets the event or is the child
    topic text not null,
    since timestamptz not null default now(),
    until timestamptz,
    unique (subject, workflow_id)
);

-- Check for the columns first, because adding them locks the table.
--
--   - tries: the kind time is a pause between two tries of a step, and this is its journal.Tries.
--   - all_of, any_of: the children of a wait for several; see run_children.sql.
do $$
begin
    if not exists (select from pg_attribute a
                    where a.attrelid = 'workflow_coordination.wait'::regclass and a.attname = 'tries') then
        alter table workflow_coordination.wait add column tries jsonb, add column all_of text[],
            add column any_of text[],
            drop constraint wait_kind_check,
                add constraint wait_kind_check check (kind in ('message', 'event', 'child', 'time'));
        create index wait_any_of on workflow_coordination.wait using gin (any_of) with (fastupdate = off)
            where any_of is not null;
    end if;
end
$$;

-- Messages, which are kept as long as their workflow. The SDK's table is not used because of its
-- foreign key, through which a sender's open transaction would block every claim from the
-- receiver's queue.
create table if not exists workflow_coordination.message (
    workflow_id text,
    topic text,
    message_id bigint generated always as identity,
    body text not null,
    step integer, -- the step that received it; a retry may clear this
    primary key (workflow_id, topic, message_id)
);

-- The idempotency keys of the messages sent to each workflow, so that a repeated message is
-- dropped. A key outlives its message, and is deleted with the workflow. Only a digest is stored,
-- because a key may contain user data and the reader's login can see this table.
create table if not exists workflow_coordination.message_key (
    workflow_id text,
    topic text,
    digest bytea,
    primary key (workflow_id, topic, digest)
);

-- A notice says that something has happened to a workflow that may end a wait.
--
--   - If cancel is set, the workflow is to be cancelled when the notice commits.
--   - If due is set, it is the workflow's deadline. This is needed because DBOS 1.4 checks only the
--     deadlines of running workflows.
create table if not exists workflow_coordination.notice (
    due timestamptz default '-infinity',
    notice_id bigint generated always as identity,
    workflow_id text not null,
    cancel boolean not null default false,
    primary key (due, notice_id)
);

-- status_of returns a workflow's status, looked up by its key alone. With the status in the WHERE
-- clause, the planner might use the index on status and read all sleeping workflows.
create or replace function workflow_coordination.status_of(p_workflow text) returns text
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return (select w.status from dbos.workflow_status w where w.workflow_uuid = p_workflow);
end
$$;

-- answer returns the result of a wait, or no row if there is none yet. The wait for a quarantined
-- child continues until the child is retried or discarded.
create or replace function workflow_coordination.answer(p_kind text, p_subject text, p_topic text)
returns table (status text, value text, error text)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    child text;
begin
    if p_kind = 'message' then
        return query select 'SUCCESS', m.body, '' from workflow_coordination.message m
                      where m.workflow_id = p_subject and m.topic = p_topic and m.step is null order by m.message_id
                      limit 1;
        if not found then -- take_message decides which message comes first
            return query select 'SUCCESS', n.message, '' from dbos.notifications n
                          where n.destination_uuid = p_subject and n.topic = p_topic and not n.consumed limit 1;
        end if;
    elsif p_kind = 'event' then
        return query select 'SUCCESS', e.value, '' from dbos.workflow_events e
                      where e.workflow_uuid = p_subject and e.key = p_topic;
    elsif p_kind = 'child' then
        child := coalesce(workflow_coordination.status_of(p_subject), 'CANCELLED');
        if child in ('SUCCESS', 'ERROR') then
            return query select child, coalesce(max(o.output), ''), coalesce(max(o.error), '')
                           from dbos.workflow_output o where o.workflow_uuid = p_subject;
        elsif child = 'CANCELLED' or exists (select from workflow_coordination.set_aside s
                                              where s.workflow_id = p_subject and s.reason = 'discarded') then
            return query select 'CANCELLED', '', '';
        end if;
    end if;
end
$$;

-- take_answer is like answer, for the run that is waiting. It also marks a message as received.
create or replace function workflow_coordination.take_answer(p_kind text, p_subject text, p_topic text, p_step integer)
returns table (status text, value text, error text)
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if p_kind <> 'message' then
        return query select * from workflow_coordination.answer(p_kind, p_subject, p_topic);
    else
        return query select 'SUCCESS', body, ''
                       from workflow_coordination.take_message(p_subject, p_topic, p_step) body;
    end if;
end
$$;

-- suspend_workflow gives up an executor's claim. The workflow then waits until p_until
-- (indefinitely if that is null), until its deadline, or until what p_kind names happens. An empty
-- p_kind means a sleep.
--
-- The claim does not count as an attempt. A workflow that has reached a wait is not stuck in a loop
-- of claims and has not crashed its worker. So its refunded claims no longer count towards the
-- claim limit, and if it is on probation, it is acquitted.
--
-- The results are those of record_step.
-- Locks: the caller's lease, then the workflow's row.
create or replace function workflow_coordination.suspend_workflow(
    p_executor text, p_workflow text, p_step integer, p_name text,
    p_kind text, p_subject text, p_topic text, p_until timestamptz) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    attempts bigint;
begin
    delete from workflow_coordination.wait a
     where a.workflow_id = p_workflow and (a.step, a.kind, a.subject) <> (p_step, p_kind, p_subject);
    if not workflow_coordination.lock_claim(p_executor, p_workflow) then
        return 'taken';
    elsif p_kind <> '' then
        if exists (select from dbos.operation_outputs o
                    where o.workflow_uuid = p_workflow and o.function_id = p_step) then
            return 'recorded';
        end if;
        insert into workflow_coordination.wait (workflow_id, step, step_name, kind, subject, topic, until)
        values (p_workflow, p_step, p_name, p_kind, p_subject, p_topic, p_until) on conflict do nothing;
        insert into workflow_coordination.notice (workflow_id) values (p_workflow);
    end if;
    select w.recovery_attempts into attempts from dbos.workflow_status w where w.workflow_uuid = p_workflow;
    delete from workflow_coordination.set_aside s where s.workflow_id = p_workflow;
    if found then
        perform workflow_coordination.note_move(array[p_workflow], 'suspect', 'acquitted', p_executor::uuid,
                                                greatest(attempts - 2, 0));
        attempts := least(attempts, 2);
    end if;
    update workflow_coordination.takeover t set refund = 0 where t.workflow_id = p_workflow and t.refund > 0;
    update dbos.workflow_status w set status = 'DELAYED', recovery_attempts = greatest(attempts - 1, 0),
           delay_until_epoch_ms = least(ceil(extract(epoch from p_until) * 1000), w.workflow_deadline_epoch_ms),
           queue_name = coalesce(nullif(w.queue_name, ''), '_dbos_internal_queue'),
           owner_xid = null, started_at_epoch_ms = null, updated_at = extract(epoch from clock_timestamp()) * 1000
     where w.workflow_uuid = p_workflow;
    return '';
end
$$;

-- pause_step is suspend_workflow for the pause between two tries of a step. A step that was woken
-- early pauses again without another try, and keeps its error.
create or replace function workflow_coordination.pause_step(
    p_executor text, p_workflow text, p_step integer, p_name text, p_until timestamptz,
    p_tries jsonb) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    why constant text := workflow_coordination.suspend_workflow(p_executor, p_workflow, p_step, p_name, 'time',
                                                                p_workflow, '', p_until);
begin
    update workflow_coordination.wait a set since = now(), until = p_until, tries = p_tries - 'Error',
           error = coalesce(p_tries ->> 'Error', case when a.tries = p_tries then a.error end)
     where a.workflow_id = p_workflow and why = '';
    return why;
end
$$;

-- attend processes a notice for a workflow. It wakes that workflow, and those that wait for it, if
-- their wait has a result. If the workflow was cancelled, it cancels the descendants. It returns
-- false if a row was locked, so the notice must be processed again.
-- Locks: the rows of these workflows, SKIP LOCKED.
create or replace function workflow_coordination.attend(p_workflow text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    due text[];
    gathers boolean;
    locked text[];
    woken text[];
begin
    select array_agg(a.workflow_id), bool_or(a.all_of is not null) into due, gathers from workflow_coordination.wait a
     where (a.subject = p_workflow or a.workflow_id = p_workflow or a.any_of @> array[p_workflow])
       and workflow_coordination.status_of(a.workflow_id) = 'DELAYED'
       and not exists (select from workflow_coordination.set_aside s where s.workflow_id = a.workflow_id offset 0)
       and case when a.any_of is null then exists (select from workflow_coordination.answer(a.kind, a.subject, a.topic))
                when a.workflow_id = p_workflow then workflow_coordination.first_ended(a.any_of) is not null
                else workflow_coordination.has_ended(p_workflow) end;
    if due <> '{}' then
        locked := workflow_coordination.lock_work(due, '{DELAYED}');
        woken := locked;
        if gathers then
            woken := array(select id from unnest(locked) id where not workflow_coordination.await_next_child(id));
        end if;
        update dbos.workflow_status w set status = 'ENQUEUED', updated_at = extract(epoch from clock_timestamp()) * 1000
         where w.workflow_uuid = any (woken);
        if locked <> due then
            return false;
        end if;
    end if;
    if workflow_coordination.status_of(p_workflow) is distinct from 'CANCELLED' then
        return workflow_coordination.serve_sdk_receiver(p_workflow);
    end if;
    return workflow_coordination.cancel_descendants(p_workflow, false);
end
$$;

-- attend_notices processes the oldest p_limit notices that are due and that no other worker has
-- locked. It returns how many it completed and deleted.
create or replace function workflow_coordination.attend_notices(p_executor uuid, p_limit integer) returns integer
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_sort = off
set jit = off as $$
declare
    one record;
    done integer := 0;
    overdue text[];
begin
    if (select min(n.due) <= now() from workflow_coordination.notice n) is not true then
        return 0;
    end if;
    perform workflow_coordination.hold_lease(p_executor);
    for one in select * from workflow_coordination.notice n where n.due <= now() order by n.due, n.notice_id
                limit p_limit for update skip locked loop
        if isfinite(one.due) and (
            select w.status in ('ENQUEUED', 'PENDING', 'DELAYED')
               and w.workflow_deadline_epoch_ms <= ceil(extract(epoch from now()) * 1000)
                                    from dbos.workflow_status w where w.workflow_uuid = one.workflow_id) then
            overdue := workflow_coordination.lock_work(array[one.workflow_id], '{ENQUEUED,PENDING,DELAYED}');
            continue when workflow_coordination.cancel_workflows(overdue) = '{}';
        end if;
        continue when not workflow_coordination.attend(one.workflow_id);
        if one.cancel then
            continue when not workflow_coordination.cancel_descendants(one.workflow_id, true);
        end if;
        delete from workflow_coordination.notice n where n.due = one.due and n.notice_id = one.notice_id;
        done := done + 1;
    end loop;
    return done;
end
$$;

-- wake_sleepers enqueues up to p_limit delayed workflows whose timer has expired. It returns when
-- to call it again, or null if no timer is set. The SDK does the same once a second, which also
-- covers the workflows that this function skips.
-- Locks: the caller's lease, then the workflows' rows, SKIP LOCKED.
create or replace function workflow_coordination.wake_sleepers(p_executor uuid, p_limit integer) returns timestamptz
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_sort = off
set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from now()) * 1000);
    own workflow_coordination.executor;
    due text[];
begin
    if (select w.delay_until_epoch_ms from dbos.workflow_status w where w.status = 'DELAYED' order by 1
         limit 1) <= now_ms then
        own := workflow_coordination.hold_lease(p_executor);
        due := array(select w.workflow_uuid from dbos.workflow_status w
                      where w.status = 'DELAYED' and w.delay_until_epoch_ms <= now_ms
                        and w.application_name = own.application_name and w.is_debounced is not true
                      order by w.delay_until_epoch_ms limit p_limit for no key update skip locked);
        update dbos.workflow_status w set status = 'ENQUEUED', updated_at = now_ms where w.workflow_uuid = any (due);
        if cardinality(due) = p_limit then
            return now();
        end if;
    end if;
    -- An SDK client can write any number.
    return (select to_timestamp(least(w.delay_until_epoch_ms, 1e14) / 1000.0) from dbos.workflow_status w
             where w.status = 'DELAYED' and w.delay_until_epoch_ms > now_ms order by w.delay_until_epoch_ms limit 1);
end
$$;

-- next_due returns when attend_notices or wake_sleepers will next have something to do, which may
-- be in the past. It returns null if no timer is set. It runs in the same statement as the poll of
-- the peers, which must not fail because a table is locked, so in that case it returns the current
-- time.
create or replace function workflow_coordination.next_due() returns timestamptz
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_sort = off
set jit = off set lock_timeout = '10ms' as $$
begin
    return least((select greatest(n.due, now()) from workflow_coordination.notice n order by n.due limit 1),
                 (select to_timestamp(least(greatest(w.delay_until_epoch_ms, 0), 1e14) / 1000.0)
                    from dbos.workflow_status w
                   where w.status = 'DELAYED' and w.delay_until_epoch_ms is not null order by w.delay_until_epoch_ms
                   limit 1));
exception when lock_not_available then
    return now();
end
$$;

-- attend_at_commit processes a notice when its transaction commits. The trigger is deferred so that
-- an application's open transaction locks no workflow. Above READ COMMITTED, the old snapshot could
-- only cause a serialization failure here, so waking is left to the workers.
create or replace function workflow_coordination.attend_at_commit() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '5s' as $$
begin
    if new.cancel then
        -- If the workflow has already ended, no trigger fires to cancel its descendants.
        -- It has ended, so no trigger goes on from here.
        if workflow_coordination.cancel_workflows(array[new.workflow_id], true) = '{}' then
            perform workflow_coordination.forbid_retry(array[new.workflow_id]);
            perform workflow_coordination.cancel_descendants(new.workflow_id, true)
              where current_setting('transaction_isolation') = 'read committed';
        end if;
    elsif current_setting('transaction_isolation') = 'read committed' then
        perform workflow_coordination.attend(new.workflow_id);
    end if;
    return null;
end
$$;

-- notice_end is a trigger that writes a notice when a child ends or a workflow is cancelled.
create or replace function workflow_coordination.notice_end() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    insert into workflow_coordination.notice (workflow_id) values (new.workflow_uuid);
    return null;
end
$$;
