-- A worker that stops in order puts its workflows back into their queues itself.

-- Schema versions before 9 reserved those workflows for the newest workers.
drop function if exists workflow_coordination.respect_reservation, workflow_coordination.reserve cascade;
drop table if exists workflow_coordination.reservation;

-- has_successor returns whether a live worker other than p_executor would claim the workflow if it were
-- back in its queue.
create or replace function workflow_coordination.has_successor(p_executor uuid, p_workflow text) returns boolean
language sql stable security definer set search_path = pg_catalog, pg_temp set jit = off as $$
    select exists (
        select from dbos.workflow_status w, workflow_coordination.executor own, workflow_coordination.executor e
          join workflow_coordination.queue_limit l using (executor_id) left join workflow_coordination.sdk_workflows s using (executor_id)
         where w.workflow_uuid = p_workflow and own.executor_id = p_executor and e.executor_id <> p_executor
           and (e.application_name, e.application_version) = (own.application_name, own.application_version)
           and e.state = 'active' and e.expires_at > clock_timestamp() and e.culprits is null
           and workflow_coordination.can_run(e, w.name, w.config_name) and workflow_coordination.may_fit(e, p_workflow)
           and (coalesce(w.queue_name, '') in ('', '_dbos_internal_queue')
                or case when s.executor_id is null then l.configuration -> 'limits' ? w.queue_name
                        else coalesce(s.queues, '{}') = '{}' or w.queue_name = any (s.queues) end)
           and not exists (select from workflow_coordination.paused_queue p where p.queue_name = w.queue_name))
$$;

-- hand_back puts the caller's claimed workflows back into their queues, at no cost, and returns how
-- many there were. Peers can claim those in p_quiet at once; see recovery_handover.sql for the rest.
-- It ignores the parameters from p_since_ms to p_preference_ms, which older workers pass.
-- Locks: the caller's lease FOR KEY SHARE, then the workflows' rows, SKIP LOCKED.
create or replace function workflow_coordination.hand_back(p_executor uuid, p_workflows text[], p_quiet text[], p_since_ms bigint,
    p_cut_off boolean, p_wait_ms bigint, p_preference_ms bigint, p_max_attempts integer, p_claim_ceiling integer) returns integer
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_hashjoin = off set enable_mergejoin = off set jit = off as $$
declare
    own constant workflow_coordination.executor := workflow_coordination.hold_lease(p_executor);
    claimed constant text[] := array(
        select w.workflow_uuid from dbos.workflow_status w
         where w.workflow_uuid = any (p_workflows) and w.status = 'PENDING' and w.executor_id = p_executor::text
           and (w.started_at_epoch_ms is not null or coalesce(w.queue_name, '') = '') for no key update skip locked);
begin
    perform from workflow_coordination.judge_claims(claimed, coalesce(own.culprits, '{}'), 'released', p_executor, p_max_attempts, p_claim_ceiling);
    perform workflow_coordination.confirm_handovers(p_executor, p_quiet);
    return cardinality(claimed);
end
$$;
