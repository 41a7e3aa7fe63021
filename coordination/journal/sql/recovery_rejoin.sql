-- The check that a worker makes when it finds that the server has restarted or is another one. Such a server
-- may have lost commits. It can only have lost the latest ones, so whatever preceded a commit that is still
-- there is there too.

-- check_runs returns those of the workflows p_running whose runs must be aborted, because the executor lacks the
-- claim, or because one of the p_counts checkpoints that end with the steps p_lasts is missing. So must the parent of
-- a claim that has no run any more, because the child's handle may hold an outcome that is gone, and a run whose
-- history has been replaced p_continued times, if the server has an earlier one.
--
-- The worker itself puts back the claims of aborted runs, and those of p_discarded. This function puts back two
-- kinds:
--
--   - p_cut_off had a statement under way whose connection broke without a word from the server, so they may have
--     brought it down. That costs an attempt if p_crashed says that only a backend died, or if it is not the first
--     time. Only then are they put back, and returned.
--   - The other claims have no run any more, but the SDK may still be retrying to record an outcome whose
--     checkpoints are gone. They are delayed by p_delay_ms, so that such an outcome meets no claim.
--
-- Locks: the caller's lease FOR KEY SHARE, then the workflows' rows, SKIP LOCKED. A skipped claim is later found as a
-- stray.
create or replace function workflow_coordination.check_runs(
    p_executor uuid, p_running text[], p_lasts integer[], p_counts integer[], p_continued bigint[],
    p_discarded text[], p_cut_off text[], p_crashed boolean, p_delay_ms bigint, p_max_attempts integer,
    p_claim_ceiling integer) returns text[]
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    own constant workflow_coordination.executor := workflow_coordination.hold_lease(p_executor);
    claims constant text[] := array(select c.workflow_id from workflow_coordination.own_claims(own.executor_id) c);
    blamed text[];
    left_over text[];
begin
    blamed := workflow_coordination.lock_work(array(
        select id from unnest(p_cut_off) id
         where id = any (claims) and (p_crashed or exists (
               select from workflow_coordination.takeover t
                where t.workflow_id = id and t.cause = 'stray'
                  and t.checkpoints = (select count(*) from dbos.operation_outputs o where o.workflow_uuid = id)))),
                      '{PENDING}');
    perform workflow_coordination.judge_claims(blamed, blamed, 'stray', p_executor, p_max_attempts, p_claim_ceiling);
    left_over := workflow_coordination.lock_work(array(
        select unnest(claims) except select unnest(p_running || p_discarded)), '{PENDING}', cardinality(claims));
    perform workflow_coordination.judge_claims(left_over, '{}', 'stray', p_executor, p_max_attempts, p_claim_ceiling);
    update dbos.workflow_status w set status = 'DELAYED',
           delay_until_epoch_ms = floor(extract(epoch from clock_timestamp()) * 1000) + p_delay_ms
     where w.workflow_uuid = any (left_over) and w.status = 'ENQUEUED';
    return blamed || array(
        select r.id
          from unnest(p_running, p_lasts, p_counts, p_continued) r (id, last_step, checkpoints, continued)
         where r.checkpoints > (
                   select count(*) from dbos.operation_outputs o
                    where o.workflow_uuid = r.id and o.function_id between r.last_step - r.checkpoints + 1
                      and r.last_step)
            or r.continued > 0 and not exists (
               select from dbos.operation_outputs o
                where (o.workflow_uuid, o.function_id, o.function_name, o.output)
                      = (r.id, 0, 'kesita.continued', workflow_coordination.encoded(to_json(r.continued))))
        -- IN and NOT IN would search a list for each run, once that list does not fit into work_mem.
        union
        (select unnest(p_running) intersect
         select w.parent_workflow_id from dbos.workflow_status w where w.workflow_uuid = any (left_over))
        union
        select r.id from (select unnest(p_running) except select unnest(claims)) r (id)
         where not exists (
               select from dbos.workflow_status w
                where w.workflow_uuid = r.id and w.status = 'CANCELLED' and w.executor_id = p_executor::text offset 0));
end
$$;

-- is_idle returns whether an executor is connected, and holds nothing that a takeover would free. That includes an open
-- transaction, which may hold locks or an uncommitted claim, because nothing limits one on a pool of the application.
-- A read that has only just begun does not count. The server may hide the state of another login's session, but not its
-- locks.
create or replace function workflow_coordination.is_idle(p_executor uuid) returns boolean
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    admitted constant integer[] := array(select a.pid from workflow_coordination.admitted_sessions(p_executor) a);
begin
    return not exists (select from workflow_coordination.own_claims(p_executor))
       and not exists (select from workflow_coordination.handover h where h.executor_id = p_executor)
       and not exists (select from pg_stat_get_activity(null) s join pg_locks l on l.pid = s.pid
                        where (s.application_name = 'kesita:' || p_executor or s.pid = any (admitted))
                          and l.locktype = 'virtualxid'
                          and (s.backend_xid is null and s.state = 'active'
                               and s.xact_start > clock_timestamp() - interval '1 s') is not true)
       and workflow_coordination.is_connected(p_executor);
end
$$;

-- is_spared returns whether p_own must leave a lease alone although it has run out or is that of another server.
create or replace function workflow_coordination.is_spared(
    p_own workflow_coordination.executor, p_lost workflow_coordination.executor) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    return workflow_coordination.may_come_back(p_own, p_lost)
        or workflow_coordination.may_rejoin(p_lost) and workflow_coordination.is_idle(p_lost.executor_id);
end
$$;
