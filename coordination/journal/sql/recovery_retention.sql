-- Retention: deleting old finished workflows, which the SDK never does.

-- retire_workflows examines the next p_limit workflows after the cursor (p_after_ms, p_after_id),
-- in the order in which they ended. It deletes those that ended more than p_age_ms ago, with all
-- their records. If a worker has declared a longer period, that period applies; see
-- run_declaration.sql. next_ms is null at the end of a round.
--
-- It keeps these workflows:
--
--   - unfinished ones, including those that are set aside;
--   - cancelled ones that are not settled yet;
--   - those with an unfinished child or fork;
--   - those that an unfinished workflow needs; see needed_by.
--
-- Locks: the caller's lease FOR KEY SHARE, then the deleted rows FOR UPDATE SKIP LOCKED.
create or replace function workflow_coordination.retire_workflows(
    p_executor uuid, p_age_ms bigint, p_limit integer, p_after_ms bigint, p_after_id text)
returns table (examined integer, deleted integer, next_ms bigint, next_id text)
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_bitmapscan = off set enable_hashjoin = off set enable_mergejoin = off
set enable_sort = off set jit = off as $$
#variable_conflict use_column
declare
    own workflow_coordination.executor := workflow_coordination.hold_lease(p_executor);
    before_ms bigint := floor(extract(epoch from now()) * 1000)
        - greatest(p_age_ms, (select r.retention_ms from workflow_coordination.retention r));
    ids text[];
begin
    with looked_at as materialized (
        select w.workflow_uuid as id, w.completed_at as ended, w.parent_workflow_id as parent
          from dbos.workflow_status w
         where w.completed_at >= p_after_ms and w.completed_at < before_ms
           and (w.completed_at, w.workflow_uuid) > (p_after_ms, p_after_id)
         order by w.completed_at, w.workflow_uuid limit p_limit
    ), last as (
        select l.ended, l.id from looked_at l order by l.ended desc, l.id desc limit 1
    ), candidate as materialized (
        -- Each round meets the children of sleeping parents again. This is the common case of
        -- needed_by, at a fraction of its cost.
        select l.id from looked_at l where not exists (
            select from (select status from dbos.workflow_status where workflow_uuid = l.parent offset 0) p
             where p.status not in ('SUCCESS', 'ERROR', 'CANCELLED')
               and (select o.function_name = 'kesita.continued' and o.completed_at_epoch_ms > l.ended
                      from dbos.operation_outputs o where (o.workflow_uuid, o.function_id) = (l.parent, 0)) is not true)
    ), finished as (
        -- FOR UPDATE rechecks the status after taking the row lock, because a cancelled workflow
        -- may have been resumed. coalesce keeps the planner from using the index on completed_at,
        -- because these rows should be found by their key.
        select w.workflow_uuid as id from candidate l join dbos.workflow_status w on w.workflow_uuid = l.id
         where w.status in ('SUCCESS', 'ERROR', 'CANCELLED') and coalesce(w.completed_at, before_ms) < before_ms
           and (w.application_name = own.application_name or w.application_name is null)
           and not (w.status = 'CANCELLED' and exists (select from workflow_coordination.set_aside q
                                                        where q.workflow_id = l.id and q.settled_at is null
                                                          and q.returned_at is null))
           and not exists (select from dbos.workflow_status c where c.parent_workflow_id = l.id
                              and c.status not in ('SUCCESS', 'ERROR', 'CANCELLED'))
           and case when w.was_forked_from then not exists (select from workflow_coordination.unfinished_forks(l.id, 0))
               else true end
           and case when w.parent_workflow_id is null then true else not exists (
                   select from workflow_coordination.needed_by(l.id)) end
           for update of w skip locked
    )
    select (select count(*) from looked_at), (select array_agg(f.id) from finished f),
           (select t.ended from last t), (select t.id from last t)
      into examined, ids, next_ms, next_id;
    if examined < p_limit then
        next_ms := null; next_id := null;
    end if;
    -- Any workflow may be shared, and no other can begin to share it now that its row is locked.
    deleted := workflow_coordination.delete_workflows(array(
        select i.id from unnest(ids) i (id)
         where case when exists (select from workflow_coordination.shared_child s where s.child_id = i.id offset 0)
                    then not exists (select from workflow_coordination.needed_by(i.id)) else true end));
    -- Once per round, delete the claim counters that are no longer used. A claim in progress keeps
    -- its row, and a later claim creates the row again. Each workflow of the round may have had a
    -- partition of its own, so the limit is that of many batches.
    if next_ms is null then
        delete from workflow_coordination.queue_claim c where (c.queue_name, c.partition_key) in (
            select o.queue_name, o.partition_key from workflow_coordination.queue_claim o
             where o.claimed_at < clock_timestamp() - make_interval(secs => p_age_ms / 1000.0)
             limit 200 * p_limit for update skip locked);
    end if;
    -- Scans remove only the private queues of their own version, so those of a version without
    -- workers are removed here.
    perform workflow_coordination.remove_probe(e.executor_id) from workflow_coordination.executor e
      where e.executor_id = any (array(select workflow_coordination.executor_of(substr(q.name, 14)) from dbos.queues q
                                        where q.name like 'kesita-probe-%'))
        and e.application_version <> own.application_version
        and (e.state <> 'active' or e.expires_at <= clock_timestamp());
    return next;
end
$$;

-- Check for the index first, because "if not exists" would lock the table.
do $$
begin
    if to_regclass('workflow_coordination.notice_deadline') is null then
        create index notice_deadline on workflow_coordination.notice (workflow_id) where due > '-infinity';
    end if;
end
$$;
