-- The partitions that a poll visits in a queue that limits open workflows.
--
-- The SDK lists every partition that has work, and spends a transaction on each. Under this limit most of them may
-- be blocked for days, so package dispatch gives the SDK the list of startable_partitions instead.
--
-- A transaction that enqueues a workflow or frees a place marks the partition. The last mark is deleted only by a
-- poll that has seen it, and has then found nothing to start, so no change is overlooked. Marks are only hints:
-- decide_claim keeps the limit, and search_partitions adds those that are missing.

-- A partition can have many marks, so that those who add them never wait for each other.
create table if not exists workflow_coordination.partition_mark (
    queue_name text,
    partition_hash bigint,
    mark_id bigint generated always as identity,
    partition_key text not null,
    primary key (queue_name, partition_hash, mark_id)
);

-- limits_open returns whether a queue limits open workflows; see run_admission.sql.
create or replace function workflow_coordination.limits_open(p_queue text) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
begin
    return exists (select from dbos.queues q where q.name = p_queue and q.partition_rate_limit_period_sec = 0.001);
end
$$;

-- mark_partition marks a partition if its queue has that limit.
create or replace function workflow_coordination.mark_partition(p_queue text, p_partition text) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    if p_partition is not null and workflow_coordination.limits_open(p_queue) then
        insert into workflow_coordination.partition_mark (queue_name, partition_hash, partition_key)
        values (p_queue, hashtextextended(p_partition, 0), p_partition);
    end if;
end
$$;

-- can_start returns whether a partition with p_places has work that the limit would let through. The limit does not
-- apply to a plain DBOS workflow, or to one that has been admitted.
create or replace function workflow_coordination.can_start(p_queue text, p_partition text, p_places integer)
returns boolean language plpgsql set search_path = pg_catalog, pg_temp
set enable_sort = off set enable_incremental_sort = off set jit = off as $$
begin
    return exists (
        select from (select w.priority, w.class_name from dbos.workflow_status w
                      where w.queue_name = p_queue and w.status = 'ENQUEUED' and w.queue_partition_key = p_partition
                      order by w.priority, w.created_at, w.workflow_uuid limit p_places) head
         where head.priority < 0 or head.class_name is distinct from 'Definition'
            or p_places > (select count(*) from workflow_coordination.open_workflow o
                            where o.queue_name = p_queue and o.partition_hash = hashtextextended(p_partition, 0)));
end
$$;

-- has_work_for returns whether a partition has waiting work that is not bound to a version other than p_version.
create or replace function workflow_coordination.has_work_for(p_queue text, p_partition text, p_version text)
returns boolean language plpgsql set search_path = pg_catalog, pg_temp
set enable_sort = off set enable_incremental_sort = off set jit = off as $$
begin
    perform from dbos.workflow_status w
      where w.queue_name = p_queue and w.status = 'ENQUEUED' and w.queue_partition_key = p_partition
        and (w.application_version <> p_version) is not true
      order by w.priority, w.created_at, w.workflow_uuid limit 1; -- the order selects the index of the partitions
    return found;
end
$$;

-- startable_partitions returns up to 100 marked partitions that can start work of the caller's version, from a random
-- place on, so that all get their turn. It adds those of the first 100 workflows that have woken, because they go
-- before new work.
-- Locks: the marks that it deletes, SKIP LOCKED.
create or replace function workflow_coordination.startable_partitions(p_queue text) returns setof text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set enable_bitmapscan = off set enable_sort = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
    wanted constant integer := 100;
    places constant integer := (select q.partition_rate_limit_max from dbos.queues q where q.name = p_queue);
    caller constant uuid := workflow_coordination.executor_of(current_setting('kesita.executor_id', true));
    version constant text := (select e.application_version from workflow_coordination.executor e
                               where e.executor_id = caller);
    lowest constant bigint := 1::bigint << 63;
    first_hash constant bigint := hashtextextended(random()::text, 0);
    next_hash bigint := first_hash;
    mark workflow_coordination.partition_mark;
    wrapped boolean := false;
    marks bigint[];
    budget integer := 5000; -- the marks that one call may read
    startable text[] := '{}';
begin
    while budget > 0 and cardinality(startable) < wanted loop
        select * into mark from workflow_coordination.partition_mark m
         where m.queue_name = p_queue and m.partition_hash >= next_hash order by m.partition_hash limit 1;
        exit when wrapped and (not found or mark.partition_hash >= first_hash);
        if not found then
            next_hash := lowest;
            wrapped := true;
            continue;
        end if;
        next_hash := least(mark.partition_hash, (~lowest) - 1) + 1; -- without an overflow
        -- The marks are read before the partition, so that a later change keeps its own.
        marks := array(select m.mark_id from workflow_coordination.partition_mark m
                        where m.queue_name = p_queue and m.partition_hash = mark.partition_hash
                        order by m.mark_id desc limit 500);
        budget := budget - cardinality(marks);
        if workflow_coordination.can_start(p_queue, mark.partition_key, places) then
            if workflow_coordination.has_work_for(p_queue, mark.partition_key, version) then
                startable := startable || mark.partition_key;
            end if;
            continue when cardinality(marks) = 1;
            -- A new mark replaces the others, any of which a slower poll may be about to delete.
            perform workflow_coordination.mark_partition(p_queue, mark.partition_key);
        end if;
        delete from workflow_coordination.partition_mark where ctid = any (array(
            select m.ctid from workflow_coordination.partition_mark m
             where m.queue_name = p_queue and m.partition_hash = mark.partition_hash
               and m.mark_id >= marks[cardinality(marks)] and m.mark_id = any (marks) for update skip locked));
    end loop;
    return query
    select unnest(startable)
    union
    select woken.key from (select w.queue_partition_key as key from dbos.workflow_status w
                            where w.queue_name = p_queue and w.status = 'ENQUEUED' and w.priority < 0
                            order by w.priority, w.created_at limit wanted) woken
     where woken.key is not null;
end
$$;

-- partitions_at_ends returns the partitions of the first 100 and the last 100 workflows that wait in a queue.
create or replace function workflow_coordination.partitions_at_ends(p_queue text) returns setof text
language plpgsql set search_path = pg_catalog, pg_temp set enable_sort = off set jit = off as $$
begin
    return query
    (select w.queue_partition_key from dbos.workflow_status w
      where w.queue_name = p_queue and w.status = 'ENQUEUED' order by w.priority, w.created_at limit 100)
    union
    (select w.queue_partition_key from dbos.workflow_status w
      where w.queue_name = p_queue and w.status = 'ENQUEUED' order by w.priority desc, w.created_at desc limit 100);
end
$$;

-- search_partitions marks the partitions at the ends of a queue that can start work and have no mark. That is so
-- for work from before the queue had its present limit. With p_thorough, it makes the marks anew from the whole
-- backlog, which also keeps them from piling up under workers of earlier releases, who delete none.
-- Locks: the marks that it deletes, SKIP LOCKED.
create or replace function workflow_coordination.search_partitions(p_queue text, p_thorough boolean) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    most constant integer := 100000;
    places constant integer := (select q.partition_rate_limit_max from dbos.queues q where q.name = p_queue);
begin
    if p_thorough then
        delete from workflow_coordination.partition_mark where ctid = any (array(
            select m.ctid from workflow_coordination.partition_mark m
             where m.queue_name = p_queue limit most for update skip locked));
        insert into workflow_coordination.partition_mark (queue_name, partition_hash, partition_key)
        select p_queue, p.hash, p.key
          from (select w.queue_partition_key as key, hashtextextended(w.queue_partition_key, 0) as hash,
                       bool_or(w.priority < 0 or w.class_name is distinct from 'Definition') as has_exempt
                  from dbos.workflow_status w
                 where w.queue_name = p_queue and w.status = 'ENQUEUED' and w.queue_partition_key is not null
                   and places is not null group by 1) p
         where p.has_exempt or places > (select count(*) from workflow_coordination.open_workflow o
                                          where o.queue_name = p_queue and o.partition_hash = p.hash)
         limit most;
        return;
    end if;
    perform workflow_coordination.mark_partition(p_queue, p) from workflow_coordination.partitions_at_ends(p_queue) p
      where not exists (select from workflow_coordination.partition_mark m
                         where m.queue_name = p_queue and m.partition_hash = hashtextextended(p, 0) offset 0)
        and workflow_coordination.can_start(p_queue, p, places);
end
$$;
