-- Schedules. Their times are defined in the service's code. The database records only the time up
-- to which each schedule has been processed, and which workers run it. The column name holds a
-- key that package workflow derives from the schedule's workflow, times, zone and name.
create table if not exists workflow_coordination.schedule (
    name text primary key,
    passed timestamptz not null
);

-- The workers that run each schedule. A worker that has ended is removed when the next one joins.
create table if not exists workflow_coordination.schedule_worker (
    name text,
    executor_id uuid,
    primary key (name, executor_id)
);

-- The last tick that was submitted to each queue, and the schedule that submitted it. A schedule
-- that gains a name, or changes it, has two rows in the table schedule, and both advance during a
-- rolling deploy. They share one row here, so only one of them submits each tick.
create table if not exists workflow_coordination.schedule_tick (
    -- The SHA-256 of the key that the schedule has without a name: its workflow, times and zone.
    unnamed bytea,
    queue text,
    name text not null,
    tick timestamptz not null,
    primary key (unnamed, queue)
);

drop function if exists workflow_coordination.was_replaced(text, workflow_coordination.executor);

-- was_replaced returns whether a deployment removed or changed a schedule, as opposed to its
-- workers having been down. That is the case if a worker without the schedule started after the
-- last worker that had it, and outlived all workers that had it.
--
-- Three kinds of worker do not count, because they are meant to run beside the others: one that
-- serves none of p_own's queues, one that is kept for earlier work, and one of an older version
-- that has no schedules at all. A worker that made no declaration counts only after it has run for
-- the length of a lease, because by then it would have joined the schedule. p_successor is
-- the same schedule under a new name, or p_name again. Its workers do not count either.
create or replace function workflow_coordination.was_replaced(p_name text, p_successor text, p_own workflow_coordination.executor) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set jit = off as $$
declare
    queues constant text[] := array(select jsonb_object_keys(l.configuration -> 'limits') from workflow_coordination.queue_limit l
                                     where l.executor_id = p_own.executor_id and jsonb_typeof(l.configuration -> 'limits') = 'object');
    older_versions text[];
    last_start timestamptz;
    last_end timestamptz;
begin
    select coalesce(max(e.registered_at), max(s.passed)), coalesce(max(least(e.released_at, e.revoked_at, e.expires_at)), max(s.passed))
      into last_start, last_end
      from workflow_coordination.schedule s left join workflow_coordination.schedule_worker w using (name)
      left join workflow_coordination.executor e using (executor_id)
     where s.name = p_name;
    if last_end > clock_timestamp() then
        return false;
    end if;
    older_versions := array(
        select e.application_version from workflow_coordination.executor e group by 1
        having min(e.registered_at) < (select min(o.registered_at) from workflow_coordination.executor o where o.application_version = p_own.application_version));
    return exists (
        select from workflow_coordination.executor e join workflow_coordination.queue_limit l using (executor_id)
               left join workflow_coordination.declaration d using (executor_id),
               coalesce(e.released_at, case when e.state = 'active' and e.expires_at > clock_timestamp() then clock_timestamp() end, e.heartbeat_at) alive_at
         where e.executor_id <> p_own.executor_id and e.registered_at > last_start and alive_at > last_end
           and coalesce(not d.schedules && array[p_name, p_successor], alive_at > e.registered_at + e.lease_ms * interval '1 ms')
           and l.configuration -> 'limits' ?| queues and d.earlier is not true
           and (e.application_version <> all (older_versions) or d.schedules <> '{}'));
end
$$;

-- join_schedule records that the session's worker runs a schedule. It returns true if this is the
-- first worker to do so since the schedule was replaced.
create or replace function workflow_coordination.join_schedule(p_name text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    own workflow_coordination.executor;
    replaced boolean;
begin
    select * into own from workflow_coordination.executor e where e.executor_id = workflow_coordination.executor_of(current_setting('kesita.executor_id', true));
    if not found or exists (select from workflow_coordination.schedule_worker w where w.name = p_name and w.executor_id = own.executor_id) then
        return false;
    end if;
    replaced := workflow_coordination.was_replaced(p_name, p_name, own);
    delete from workflow_coordination.schedule_worker w
     where w.name = p_name and (select e.state <> 'active' from workflow_coordination.executor e where e.executor_id = w.executor_id);
    insert into workflow_coordination.schedule_worker values (p_name, own.executor_id);
    return replaced;
end
$$;

-- pass_schedule advances a schedule to p_now, and returns the time up to which it had been
-- processed. That is p_now for a new schedule, and for one that returns after it was replaced. The
-- caller must submit the runs for the ticks in between, in the same transaction.
--
-- Workers of two versions may have the same schedule, and whichever comes first submits the tick.
-- If the current version runs the schedule, start_workflow gives the tick to that version.
-- Otherwise a kept worker of an older release, which fires its schedules, would never run out of
-- work.
-- Locks: the caller's lease, then the schedule's row.
create or replace function workflow_coordination.pass_schedule(p_name text, p_now timestamptz) returns timestamptz
language plpgsql security definer set search_path = pg_catalog, pg_temp set lock_timeout = '2s' as $$
declare
    before timestamptz;
begin
    insert into workflow_coordination.schedule values (p_name, p_now) on conflict do nothing;
    select s.passed into before from workflow_coordination.schedule s where s.name = p_name for no key update;
    if workflow_coordination.join_schedule(p_name) then
        before := greatest(before, p_now);
    end if;
    update workflow_coordination.schedule s set passed = p_now where s.name = p_name and s.passed < p_now;
    perform set_config('kesita.tick_version', coalesce((
        select w.version from workflow_coordination.serving_workers() w join workflow_coordination.schedule_worker s using (executor_id)
         where s.name = p_name and w.version = (select workflow_coordination.current_version()) limit 1), ''), true);
    perform set_config('kesita.tick_schedule', p_name, true), set_config('kesita.tick_unnamed', p_name, true);
    return before;
end
$$;

-- predecessor_passed returns the time up to which a named schedule was processed under another name
-- or none, with the same times and queue. p_unnamed is the key that it would have without a name.
-- The result is null if there was no such schedule, if a deploy had removed it, or if the session's
-- worker has already joined p_name.
create or replace function workflow_coordination.predecessor_passed(p_name text, p_unnamed text, p_queue text) returns timestamptz
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    key_digest constant bytea := sha256(convert_to(p_unnamed, 'UTF8'));
    own workflow_coordination.executor;
    predecessor text;
begin
    select * into own from workflow_coordination.executor e where e.executor_id = workflow_coordination.executor_of(current_setting('kesita.executor_id', true));
    if not found or exists (select from workflow_coordination.schedule_worker w where w.name = p_name and w.executor_id = own.executor_id) then
        return null;
    end if;
    -- The queue of the unnamed schedule is not known until it has submitted a tick.
    predecessor := coalesce(
        (select t.name from workflow_coordination.schedule_tick t where (t.unnamed, t.queue) = (key_digest, p_queue)),
        (select p_unnamed where not exists (select from workflow_coordination.schedule_tick t where (t.unnamed, t.name) = (key_digest, p_unnamed))));
    return (select s.passed from workflow_coordination.schedule s
             where s.name = predecessor and s.name <> p_name and not workflow_coordination.was_replaced(predecessor, p_name, own));
end
$$;

-- pass_named_schedule is pass_schedule for a schedule with a name. One that is new or returns
-- continues where its predecessor stopped, so that a tick during the deploy is made up for.
create or replace function workflow_coordination.pass_named_schedule(p_name text, p_unnamed text, p_queue text, p_now timestamptz) returns timestamptz
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
    inherited constant timestamptz := workflow_coordination.predecessor_passed(p_name, p_unnamed, p_queue);
    before constant timestamptz := workflow_coordination.pass_schedule(p_name, p_now);
begin
    perform set_config('kesita.tick_unnamed', p_unnamed, true);
    return case when before < p_now then before else least(before, inherited) end;
end
$$;

-- take_tick returns false if the workflow p_id is a tick that its schedule has already submitted to
-- this queue under another name. start_workflow calls it, so it binds workers of every release.
-- Locks: the tick's row, after the schedule's.
create or replace function workflow_coordination.take_tick(p_queue text, p_id text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set lock_timeout = '2s' as $$
declare
    at constant text := substring(p_id from '@(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)$');
begin
    if at is null or workflow_coordination.status_of(p_id) is not null then -- an existing run may be on another queue
        return true;
    end if;
    insert into workflow_coordination.schedule_tick as t
    values (sha256(convert_to(current_setting('kesita.tick_unnamed'), 'UTF8')), p_queue, current_setting('kesita.tick_schedule'), at::timestamptz)
    on conflict (unnamed, queue) do update set name = excluded.name, tick = excluded.tick where t.tick < excluded.tick;
    return found;
end
$$;
