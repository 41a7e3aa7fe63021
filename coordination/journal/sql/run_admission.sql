-- Limits on the start of workflows: a queue's rate, and the number of open workflows in a partition.
--
-- The SDK counts only the workflows that are running or have ended, so it would overlook those of
-- package workflow while they wait. A trigger counts them instead, and skips a claim that would
-- exceed a limit. The limits are kept in the SDK's table of queues. The SDK sets rate_limited in each
-- claim from a queue that has one, so no other claim reaches the trigger.
--
-- The limit on open workflows is stored as a rate for each partition, with a period of 1 ms.
--
-- A workflow is admitted once. From then until it ends, the sign bit of its priority is set. It
-- therefore passes the trigger when it wakes, and is claimed before those that are not admitted yet.
-- Behind one of those it could wait for ever, because the SDK claims only from the head of a queue.

-- The starts that may still count towards a rate.
create table if not exists workflow_coordination.recent_start (
    queue_name text,
    started_ms bigint,
    start_id bigint generated always as identity,
    partition_hash bigint not null,
    primary key (queue_name, started_ms, start_id)
);

-- The admitted workflows of the queues that limit them.
create table if not exists workflow_coordination.open_workflow (
    workflow_id text primary key,
    queue_name text not null,
    partition_hash bigint not null,
    unique (queue_name, partition_hash, workflow_id)
);

-- start_limits returns the limits that apply to a start in a partition of a queue. kind is rate,
-- partition_rate or open. free_ms is when the oldest start that counts towards a rate stops counting.
-- A queue that has no limit named partition_* applies its rate to each partition, as in the SDK.
create or replace function workflow_coordination.start_limits(p_queue text, p_partition text)
returns table (kind text, allowed integer, used bigint, free_ms bigint)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_bitmapscan = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    hash constant bigint := hashtextextended(coalesce(p_partition, ''), 0);
    q dbos.queues;
begin
    select * into q from dbos.queues k where k.name = p_queue;
    if q.partition_rate_limit_period_sec = 0.001 then
        return query select 'open', q.partition_rate_limit_max, count(*), null::bigint from workflow_coordination.open_workflow o
                      where (o.queue_name, o.partition_hash) = (p_queue, hash);
        q.partition_rate_limit_max := null;
    end if;
    return query
    select case when l.partitioned then 'partition_rate' else 'rate' end, l.most, s.starts, s.oldest + l.period_ms
      from (values (q.partition_queue and num_nonnulls(q.partition_concurrency, q.partition_worker_concurrency, q.partition_rate_limit_period_sec) = 0,
                    q.rate_limit_max, (q.rate_limit_period_sec * 1000)::bigint),
                   (true, q.partition_rate_limit_max, (q.partition_rate_limit_period_sec * 1000)::bigint)) l (partitioned, most, period_ms),
           lateral (select count(*) as starts, min(u.at) as oldest from (
               select r.started_ms as at from workflow_coordination.recent_start r
                where r.queue_name = p_queue and r.started_ms > now_ms - l.period_ms and (not l.partitioned or r.partition_hash = hash)
               union all
               select w.started_at_epoch_ms from dbos.workflow_status w
                where w.queue_name = p_queue and w.rate_limited and w.started_at_epoch_ms > now_ms - l.period_ms
                  and (w.status not in ('ENQUEUED', 'DELAYED') and (not l.partitioned or w.queue_partition_key = p_partition)) is true) u) s
     where l.most is not null;
end
$$;

-- needs_admission returns whether admit_start may skip the claim of a workflow. A plain DBOS workflow
-- is counted by the SDK, and is checked only if it shares its rate with workflows of package workflow.
create or replace function workflow_coordination.needs_admission(p_class text, p_priority integer, p_queue text) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if p_class = 'Definition' then
        return p_priority >= 0;
    end if;
    return exists (select from workflow_coordination.recent_start r where r.queue_name = p_queue);
end
$$;

-- admit_start is the trigger for a claim.
--
-- The SDK's statement visits its rows in no particular order, so a claim is also skipped if the room
-- is needed by workflows that are ahead of it. count_claim keeps two transactions from using the same room.
create or replace function workflow_coordination.admit_start() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_bitmapscan = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    own constant boolean := old.class_name is not distinct from 'Definition';
    hash constant bigint := hashtextextended(coalesce(old.queue_partition_key, ''), 0);
    room record;
    q dbos.queues;
begin
    if old.status <> 'ENQUEUED' then
        return new;
    end if;
    new.rate_limited := not own;
    if not workflow_coordination.needs_admission(old.class_name, old.priority, old.queue_name) then
        -- It may have been admitted by a rate, before its queue limited open workflows.
        insert into workflow_coordination.open_workflow
        select old.workflow_uuid, k.name, hash from dbos.queues k where own and k.name = old.queue_name and k.partition_rate_limit_period_sec = 0.001
           and not exists (select from workflow_coordination.open_workflow o where o.workflow_id = old.workflow_uuid);
        return new;
    end if;
    select * into q from dbos.queues k where k.name = old.queue_name;
    select min(l.allowed - l.used) as free, bool_or(l.kind = 'open') as limits_open, bool_or(l.kind <> 'open') as limits_rate into room
      from workflow_coordination.start_limits(old.queue_name, old.queue_partition_key) l where own or l.kind <> 'open';
    if room.free is null then
        return new;
    elsif room.free <= 0 or room.free = (select count(*) from (
        select from (select w.priority, w.created_at, w.application_version from dbos.workflow_status w
                      where not q.partition_queue and w.queue_name = old.queue_name and w.status = 'ENQUEUED'
                     union all
                     select w.priority, w.created_at, w.application_version from dbos.workflow_status w
                      where q.partition_queue and w.queue_name = old.queue_name and w.status = 'ENQUEUED' and w.queue_partition_key = old.queue_partition_key) w
         where (w.priority between 0 and old.priority - 1 or w.priority = old.priority and w.created_at < old.created_at)
           and w.application_version = new.application_version limit greatest(room.free, 0)) ahead) then
        return null;
    elsif not own then
        return new;
    end if;
    if room.limits_rate then
        delete from workflow_coordination.recent_start r
         where r.queue_name = old.queue_name and r.started_ms <= now_ms - (greatest(q.rate_limit_period_sec, q.partition_rate_limit_period_sec) * 1000)::bigint;
        insert into workflow_coordination.recent_start (queue_name, started_ms, partition_hash) values (old.queue_name, now_ms, hash);
    end if;
    if room.limits_open then
        insert into workflow_coordination.open_workflow values (old.workflow_uuid, old.queue_name, hash) on conflict do nothing;
    end if;
    new.priority := old.priority | (1 << 31);
    return new;
end
$$;

-- end_admission is a trigger that makes room when an admitted workflow ends or is quarantined. After
-- a retry, the workflow must be admitted again.
create or replace function workflow_coordination.end_admission() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if old.class_name = 'Definition' and new.status in ('SUCCESS', 'ERROR', 'CANCELLED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') then
        delete from workflow_coordination.open_workflow o where o.workflow_id = old.workflow_uuid;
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
        select distinct on (n.name) n.*, (v.limits -> 'rate')::integer as rate, (v.limits -> 'period')::float8 as period, (v.limits -> 'open')::integer as most_open
          from (select c.key as name, bool_or(c.value ? 'rate') as had_rate, bool_or(c.value ? 'open') as had_open
                  from workflow_coordination.queue_limit o, jsonb_each(o.configuration -> 'limits') c where c.value ?| '{rate,open}' group by 1) n,
               workflow_coordination.executor e join workflow_coordination.queue_limit l using (executor_id)
               left join workflow_coordination.declaration d using (executor_id), lateral (select l.configuration -> 'limits' -> n.name as limits) v
         where e.state = 'active' and e.expires_at > clock_timestamp() and v.limits is not null
         order by n.name, d.earlier is true, l.rank desc
    loop
        update dbos.queues q set rate_limit_max = due.rate, rate_limit_period_sec = due.period
         where q.name = due.name and due.had_rate and (q.rate_limit_max, q.rate_limit_period_sec) is distinct from (due.rate, due.period);
        update dbos.queues q set partition_rate_limit_max = due.most_open, partition_rate_limit_period_sec = case when due.most_open is not null then 0.001 end
         where q.name = due.name and due.had_open and q.partition_rate_limit_max is distinct from due.most_open;
    end loop;
end
$$;

-- Check for each trigger first, because creating it locks the table. Triggers fire in the order of
-- their names, and no other may skip a claim after workflow_within_limits has counted it.
do $$
begin
    if not exists (select from pg_trigger t where t.tgname = 'workflow_within_limits' and t.tgenabled <> 'D') then
        create or replace trigger workflow_within_limits before update of status on dbos.workflow_status for each row
            when (new.rate_limited and new.status = 'PENDING') execute function workflow_coordination.admit_start();
    end if;
    if not exists (select from pg_trigger t where t.tgname = 'workflow_admitted' and t.tgenabled <> 'D') then
        create or replace trigger workflow_admitted before update of status on dbos.workflow_status for each row
            when (old.priority < 0) execute function workflow_coordination.end_admission();
    end if;
end
$$;
