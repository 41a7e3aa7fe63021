-- Priorities across partitions. The SDK orders each partition by priority, but visits the
-- partitions in random order. decide_claim therefore skips a claim that would take a slot which more
-- urgent work needs, and the SDK moves on to the next partition. This applies to workers of every
-- release.
--
-- It applies only to a queue that the claiming worker has declared to Kesita. Any other queue keeps
-- the SDK's order. So does one with a rate limit or a worker limit for each partition, because
-- urgent work may be waiting for that limit, and would then keep the free slots from everybody.

-- count_ahead counts the workflows more urgent than p_priority that a worker of p_version could
-- claim from the given partitions. Each partition has p_places slots. Counting stops at p_enough.
create or replace function workflow_coordination.count_ahead(
    p_queue text, p_version text, p_priority integer, p_partitions text[], p_places integer,
    p_enough bigint) returns bigint
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_bitmapscan = off
set enable_sort = off
set enable_incremental_sort = off set jit = off as $$
begin
    return (select count(*) from (
        select from unnest(p_partitions) p (key), lateral (
               select from dbos.workflow_status w
                where w.queue_name = p_queue and w.status = 'ENQUEUED' and w.queue_partition_key = p.key
                  and w.priority < p_priority
                  and w.application_version = p_version
                order by w.priority, w.created_at, w.workflow_uuid
                limit greatest(p_places - (select count(*) from dbos.workflow_status r
                                            where r.queue_name = p_queue and r.status = 'PENDING'
                                              and r.queue_partition_key = p.key), 0)) claimable
         limit p_enough) ahead);
end
$$;

-- must_yield_to_priority returns false if the queue has more free slots than there are more urgent
-- workflows that could use them. One poll can therefore still fill all slots. Work in a full
-- partition delays nothing.
--
-- To keep claims cheap, it examines the partitions of the 200 most urgent workflows. If there are
-- more, as when one tenant floods the queue, it also examines the first 1000 partitions. Work
-- beyond these may run out of order.
create or replace function workflow_coordination.must_yield_to_priority(
    p_claim record, p_queue record) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_sort = off set jit = off as $$
declare
    head_size constant integer := 200;
    places constant integer := p_queue.partition_concurrency;
    version constant text := p_claim.application_version;
    free bigint;
    head text[];
    partitions text[];
begin
    if p_queue.concurrency is null or places is null
       or p_queue.partition_rate_limit_max is not null or p_queue.partition_worker_concurrency is not null
       or (select l.configuration -> 'limits' ? p_queue.name from workflow_coordination.queue_limit l
            where l.executor_id = workflow_coordination.executor_of(p_claim.executor_id)) is not true then
        return false;
    end if;
    head := array(select w.queue_partition_key from dbos.workflow_status w
                   where w.queue_name = p_queue.name and w.status = 'ENQUEUED' and w.priority < p_claim.priority
                   order by w.priority, w.created_at limit head_size);
    if head = '{}' then
        return false;
    end if;
    select greatest(p_queue.concurrency - count(*), 1) into free from dbos.workflow_status w
     where w.queue_name = p_queue.name and w.status = 'PENDING';
    partitions := array(select distinct unnest(head));
    if workflow_coordination.count_ahead(p_queue.name, version, p_claim.priority, partitions, places, free) = free then
        return true;
    elsif cardinality(head) < head_size then
        return false;
    end if;
    partitions := array(
        with recursive part (key) as (
            select ''::text
            union all -- one index probe per partition; without statistics, min() would read the whole queue
            select (select w.queue_partition_key from dbos.workflow_status w
                     where w.queue_name = p_queue.name and w.status = 'ENQUEUED' and w.queue_partition_key > p.key
                     order by 1 limit 1)
              from part p where p.key is not null
        )
        (select p.key from part p where p.key <> '' limit 1000) union select unnest(partitions));
    return workflow_coordination.count_ahead(p_queue.name, version, p_claim.priority, partitions, places, free) = free;
end
$$;
