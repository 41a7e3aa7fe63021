-- Limits on the start of workflows: a queue's rate, and the number of open workflows in a partition.
--
-- The SDK counts only the workflows that are running or have ended, so it would overlook those of
-- package workflow while they wait. decide_claim counts them instead, and skips a claim that would
-- exceed a limit. The limits are kept in the SDK's table of queues. The SDK sets rate_limited in each
-- claim from a queue that has one, so no other claim is checked.
--
-- The limit on open workflows is stored as a rate for each partition, with a period of 1 ms.
--
-- A workflow is admitted once. From then until it ends, the sign bit of its priority is set. It
-- therefore passes the limits when it wakes, and is claimed before those that are not admitted yet.
-- Behind one of those it could wait for ever, because the SDK claims only from the head of a queue.

-- The starts that may still count towards a rate.
create table if not exists workflow_coordination.recent_start (
    queue_name text,
    started_ms bigint,
    start_id bigint generated always as identity,
    partition_hash bigint not null,
    primary key (queue_name, started_ms, start_id)
);

-- The starts of a queue are numbered in the order of the key, so that two rows tell how many lie between them. Those
-- from before schema version 11 have no number, and are counted one by one until they expire.
--
-- Check for the column first, because adding it locks the table. A claim locks the journal before this table, so the
-- migration does too. It needs that lock anyway, to drop the earlier triggers.
do $$
begin
    if not exists (select from pg_attribute a
                    where a.attrelid = 'workflow_coordination.recent_start'::regclass and a.attname = 'number') then
        if to_regprocedure('workflow_coordination.admit_start()') is not null then
            lock table dbos.workflow_status;
        end if;
        alter table workflow_coordination.recent_start add column number bigint;
        create index recent_start_partition
            on workflow_coordination.recent_start (partition_hash, queue_name, started_ms);
    end if;
end
$$;

-- The admitted workflows of the queues that limit them.
create table if not exists workflow_coordination.open_workflow (
    workflow_id text primary key,
    queue_name text not null,
    partition_hash bigint not null,
    unique (queue_name, partition_hash, workflow_id)
);

-- starts_since returns how many starts a queue has recorded after a time, and the time of the first. With p_hash, it
-- counts those of one partition, of which there are no more than the partition's rate allows.
create or replace function workflow_coordination.starts_since(
    p_queue text, p_hash bigint, p_after_ms bigint, out starts bigint, out oldest_ms bigint)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_sort = off set jit = off as $$
declare
    first_number bigint;
begin
    if p_hash is not null then
        select count(*), min(r.started_ms) into starts, oldest_ms from workflow_coordination.recent_start r
         where r.partition_hash = p_hash and r.queue_name = p_queue and r.started_ms > p_after_ms;
        return;
    end if;
    select r.number, r.started_ms into first_number, oldest_ms from workflow_coordination.recent_start r
     where r.queue_name = p_queue and r.started_ms > p_after_ms order by r.started_ms, r.start_id limit 1;
    select r.number - first_number + 1 into starts from workflow_coordination.recent_start r
     where r.queue_name = p_queue order by r.started_ms desc, r.start_id desc limit 1;
    if starts is null then
        select count(*) into starts from workflow_coordination.recent_start r
         where r.queue_name = p_queue and r.started_ms > p_after_ms;
    end if;
end
$$;

-- start_limits returns the limits that apply to a start in a partition of a queue. kind is rate,
-- partition_rate or open. free_ms is when the oldest start that counts towards a rate stops counting.
-- A queue that has no limit named partition_* applies its rate to each partition, as in the SDK.
create or replace function workflow_coordination.start_limits(p_queue text, p_partition text)
returns table (kind text, allowed integer, used bigint, free_ms bigint)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set enable_bitmapscan = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    hash constant bigint := hashtextextended(coalesce(p_partition, ''), 0);
    q dbos.queues;
begin
    select * into q from dbos.queues k where k.name = p_queue;
    if q.partition_rate_limit_period_sec = 0.001 then
        return query select 'open', q.partition_rate_limit_max, count(*), null::bigint
                       from workflow_coordination.open_workflow o
                      where (o.queue_name, o.partition_hash) = (p_queue, hash);
        q.partition_rate_limit_max := null;
    end if;
    return query
    select case when l.partitioned then 'partition_rate' else 'rate' end, l.most, own.starts + plain.starts,
           least(own.oldest_ms, plain.oldest_ms) + l.period_ms
      from (values (q.partition_queue and num_nonnulls(q.partition_concurrency, q.partition_worker_concurrency,
                                                       q.partition_rate_limit_period_sec) = 0,
                    q.rate_limit_max, (q.rate_limit_period_sec * 1000)::bigint),
                   (true, q.partition_rate_limit_max,
                    (q.partition_rate_limit_period_sec * 1000)::bigint)) l (partitioned, most, period_ms),
           workflow_coordination.starts_since(p_queue, case when l.partitioned then hash end, now_ms - l.period_ms) own,
           lateral (select count(*) as starts, min(w.started_at_epoch_ms) as oldest_ms from dbos.workflow_status w
                     where w.queue_name = p_queue and w.rate_limited and w.started_at_epoch_ms > now_ms - l.period_ms
                       and (w.status not in ('ENQUEUED', 'DELAYED')
                            and (not l.partitioned or w.queue_partition_key = p_partition)) is true) plain
     where l.most is not null;
end
$$;

-- must_await_room returns whether a limit leaves no room for a claim. A plain DBOS workflow is counted by the SDK, and
-- is checked only if it shares its rate with workflows of package workflow.
--
-- The SDK's statement visits its rows in no particular order, so a claim also waits if the room is needed by
-- workflows that are ahead of it. count_claim keeps two transactions from using the same room.
create or replace function workflow_coordination.must_await_room(p_claim record, p_queue record)
returns boolean language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    most_ahead constant integer := 1000;
    own constant boolean := p_claim.class_name is not distinct from 'Definition';
    room bigint;
begin
    if own and p_claim.priority < 0 or not own and not exists (
        select from workflow_coordination.recent_start r where r.queue_name = p_queue.name) then
        return false;
    end if;
    select min(l.allowed - l.used) into room
      from workflow_coordination.start_limits(p_queue.name, p_claim.queue_partition_key) l
     where own or l.kind <> 'open';
    if room between 1 and most_ahead then
        select room - count(*) into room
          from workflow_coordination.waiting_ahead(p_claim, p_queue.partition_queue, most_ahead) a
         where a.priority >= 0 and a.version = p_claim.application_version;
    end if;
    return (room <= 0) is true;
end
$$;

-- record_start records a start that counts for p_period_ms, and deletes some that no longer count.
create or replace function workflow_coordination.record_start(p_queue text, p_hash bigint, p_period_ms bigint)
returns void language plpgsql set search_path = pg_catalog, pg_temp set enable_sort = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    latest workflow_coordination.recent_start;
begin
    select * into latest from workflow_coordination.recent_start r
     where r.queue_name = p_queue order by r.started_ms desc, r.start_id desc limit 1;
    if latest.started_ms > now_ms then -- the clock was set back, and the numbers must stay in order
        update workflow_coordination.recent_start r set started_ms = now_ms
         where r.queue_name = p_queue and r.started_ms > now_ms;
    end if;
    insert into workflow_coordination.recent_start (queue_name, started_ms, partition_hash, number)
    values (p_queue, now_ms, p_hash, coalesce(latest.number, 0) + 1);
    delete from workflow_coordination.recent_start where ctid = any (array(
        select r.ctid from workflow_coordination.recent_start r
         where r.queue_name = p_queue and r.started_ms <= now_ms - p_period_ms
         order by r.started_ms, r.start_id limit 10 for update skip locked));
end
$$;

-- admit counts a claimed workflow of package workflow towards its queue's limits, and returns its new priority.
create or replace function workflow_coordination.admit(p_claim record, p_queue record)
returns integer language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    hash constant bigint := hashtextextended(coalesce(p_claim.queue_partition_key, ''), 0);
    limits_open constant boolean := (p_queue.partition_rate_limit_period_sec = 0.001) is true;
    limits_rate constant boolean := p_queue.rate_limit_max is not null
                                 or p_queue.partition_rate_limit_max is not null and not limits_open;
begin
    if limits_rate and p_claim.priority >= 0 then
        perform workflow_coordination.record_start(p_queue.name, hash,
            (greatest(p_queue.rate_limit_period_sec, p_queue.partition_rate_limit_period_sec) * 1000)::bigint);
    end if;
    if limits_open then -- also if a rate has admitted it before its queue had this limit
        insert into workflow_coordination.open_workflow values (p_claim.workflow_uuid, p_queue.name, hash)
        on conflict do nothing;
    end if;
    return case when limits_rate or limits_open then p_claim.priority | (1 << 31) else p_claim.priority end;
end
$$;

-- free_place removes a workflow from the open ones of its partition. It takes the queue from their table, because
-- the SDK clears or changes that of the workflow.
create or replace function workflow_coordination.free_place(p_workflow text, p_partition text) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    queue text;
begin
    delete from workflow_coordination.open_workflow o where o.workflow_id = p_workflow
    returning o.queue_name into queue;
    if found then
        perform workflow_coordination.mark_partition(queue, p_partition);
    end if;
end
$$;

-- end_admission is a trigger that makes room when an admitted workflow ends or is quarantined. After
-- a retry, the workflow must be admitted again.
create or replace function workflow_coordination.end_admission() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if old.class_name = 'Definition'
       and new.status in ('SUCCESS', 'ERROR', 'CANCELLED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') then
        perform workflow_coordination.free_place(old.workflow_uuid, old.queue_partition_key);
        new.priority := old.priority & ~(1 << 31);
    end if;
    return new;
end
$$;

-- limit_starts sets these limits for each queue for which any configuration has ever had them. As in
-- partition_queues, the newest configuration with a live worker decides, and it may have none. A rate
-- that was only ever given to the SDK is left as it is.
create or replace function workflow_coordination.limit_starts() returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    due record;
begin
    for due in
        select n.name, (n.limits -> 'rate')::integer as rate, (n.limits -> 'period')::float8 as period,
               (n.limits -> 'open')::integer as most_open
          from workflow_coordination.newest_limits() n
    loop
        -- Each worker that has ever launched has a configuration, so they are read only for a queue that differs.
        update dbos.queues q set rate_limit_max = due.rate, rate_limit_period_sec = due.period
         where q.name = due.name and (q.rate_limit_max, q.rate_limit_period_sec) is distinct from (due.rate, due.period)
           and exists (select from workflow_coordination.queue_limit o
                        where o.configuration -> 'limits' -> q.name ? 'rate' offset 0);
        update dbos.queues q set partition_rate_limit_max = due.most_open,
               partition_rate_limit_period_sec = case when due.most_open is not null then 0.001 end
         where q.name = due.name and q.partition_rate_limit_max is distinct from due.most_open
           and exists (select from workflow_coordination.queue_limit o
                        where o.configuration -> 'limits' -> q.name ? 'open' offset 0);
        if found then
            perform workflow_coordination.search_partitions(due.name, true);
        end if;
    end loop;
end
$$;
