-- The decision on a claim. The SDK runs only the workflows that its claim statement has returned, so a trigger can
-- hold one back by skipping its row. That applies to workers of every release.
--
-- In the functions that it calls, p_claim is a row of dbos.workflow_status and p_queue one of dbos.queues. They are
-- declared as records, because a dump without the schema dbos could not be restored if a signature named its types.

-- decide_claim is that trigger. Nothing is written until no rule can skip the claim any more.
-- Locks: the row of the workflow's handover, if it has one.
create or replace function workflow_coordination.decide_claim() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_bitmapscan = off set jit = off as $$
declare
    queue dbos.queues;
    former uuid;
begin
    -- An operator has paused the queue; see operator_pause.sql.
    if exists (select from workflow_coordination.paused_queue p where p.queue_name = old.queue_name) then
        return null;
    end if;

    -- Another executor may still write for the workflow; see recovery_handover.sql.
    select h.executor_id into former from workflow_coordination.handover h where h.workflow_id = old.workflow_uuid;
    if former::text <> new.executor_id then
        if (select e.state = 'active' from workflow_coordination.executor e where e.executor_id = former) then
            return null;
        end if;
    end if;

    -- More urgent work in other partitions needs the free slots; see run_priority.sql.
    select * into queue from dbos.queues q where q.name = old.queue_name;
    if old.priority > 0 and old.queue_partition_key is not null
       and workflow_coordination.must_yield_to_priority(new, queue) then
        return null;
    end if;

    -- An earlier workflow of a serial queue is about to move to this version; see recovery_move.sql.
    if (1 in (queue.concurrency, queue.partition_concurrency)) is true
       and workflow_coordination.must_await_move(new, queue) then
        return null;
    end if;

    -- A rate or the limit on open workflows leaves no room; see run_admission.sql.
    if new.rate_limited and workflow_coordination.must_await_room(new, queue) then
        return null;
    end if;

    if former is not null then
        delete from workflow_coordination.handover h where h.workflow_id = old.workflow_uuid;
    end if;
    if new.rate_limited and old.class_name = 'Definition' then
        new.priority := workflow_coordination.admit(new, queue);
        new.rate_limited := false; -- the SDK would count it a second time
    end if;
    return new;
end
$$;

-- waiting_ahead returns the nearest p_limit workflows that wait ahead of a claimed one in its queue or partition, or
-- all of them if p_limit is null. It reads an index backwards from the claim. A forward scan would not stop there,
-- but only at the end of the claim's priority, and so would read the whole backlog.
create or replace function workflow_coordination.waiting_ahead(
    p_claim record, p_partitioned boolean, p_limit integer)
returns table (id text, application text, version text, priority integer)
language plpgsql stable set search_path = pg_catalog, pg_temp
set enable_sort = off set enable_incremental_sort = off set plan_cache_mode = force_generic_plan set jit = off as $$
begin
    if p_partitioned then
        return query
        select w.workflow_uuid, w.application_name, w.application_version, w.priority from dbos.workflow_status w
         where w.queue_name = p_claim.queue_name and w.status = 'ENQUEUED'
           and w.queue_partition_key = p_claim.queue_partition_key
           and (w.priority, w.created_at) < (p_claim.priority, p_claim.created_at)
         order by w.priority desc, w.created_at desc, w.workflow_uuid desc limit p_limit;
    else
        return query
        select w.workflow_uuid, w.application_name, w.application_version, w.priority from dbos.workflow_status w
         where w.queue_name = p_claim.queue_name and w.status = 'ENQUEUED'
           and (w.priority, w.created_at) < (p_claim.priority, p_claim.created_at)
         order by w.priority desc, w.created_at desc limit p_limit;
    end if;
end
$$;
