-- The waits of plain DBOS workflows. Such a workflow keeps its claim while it waits for a sleep, a
-- message, an event or another workflow's result, but it runs no code, so it cannot be the reason
-- why its worker is lost.
--
-- The checkpoints cannot show this: they look the same while a workflow is being replayed, and
-- while one of its parallel steps is running. So the worker reports each wait that it has reached.

-- The step in which each claimed workflow waits. A row counts only for the executor that wrote it,
-- so after a takeover the workflow must reach its wait again.
create table if not exists workflow_coordination.waiting_claim (
    workflow_id text primary key,
    executor_id uuid not null,
    step integer not null
);

-- is_waiting returns whether the worker that has claimed a workflow reported a wait, and that wait
-- had not ended when the worker last ran.
--
-- The end of a wait needs no report, which a workflow that crashes as it wakes would outrun. The
-- SDK records the result of a wait before the workflow continues, and the checkpoint of a sleep
-- holds the time at which it ends. A worker renews its lease several times in each lease length, so
-- one that is lost had stopped within a quarter of that length after its last renewal. What ends
-- after the revocation does not count either, however long the batches of the takeover take.
create or replace function workflow_coordination.is_waiting(p_workflow text) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    report workflow_coordination.waiting_claim;
    stopped_ms bigint;
begin
    select * into report from workflow_coordination.waiting_claim c where c.workflow_id = p_workflow;
    if not found or (select w.executor_id from dbos.workflow_status w
                      where w.workflow_uuid = p_workflow) is distinct from report.executor_id::text then
        return false;
    end if;
    select least(extract(epoch from least(now(), e.revoked_at)) * 1000,
                 extract(epoch from e.heartbeat_at) * 1000 + e.lease_ms / 4) into stopped_ms
      from workflow_coordination.executor e where e.executor_id = report.executor_id;
    return not exists (select from dbos.operation_outputs o
                        where o.workflow_uuid = p_workflow and o.function_id = report.step
                          and (o.function_name = 'DBOS.sleep' and o.completed_at_epoch_ms > stopped_ms) is not true);
end
$$;

-- note_waits records the step in which each of p_workflows now waits. A null in p_steps withdraws
-- the report. As in suspend_workflow, the refunded claims of a workflow that has reached a wait no
-- longer count towards the claim ceiling.
-- Locks: the caller's lease FOR KEY SHARE. No workflow's row is locked.
create or replace function workflow_coordination.note_waits(p_executor uuid, p_workflows text[], p_steps integer[])
returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set enable_hashjoin = off set enable_mergejoin = off set jit = off as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    delete from workflow_coordination.waiting_claim c
     where c.workflow_id = any (p_workflows) and c.executor_id = p_executor;
    insert into workflow_coordination.waiting_claim (workflow_id, executor_id, step)
    select n.id, p_executor, n.step from unnest(p_workflows, p_steps) n (id, step)
     where n.step is not null
       and (select w.status = 'PENDING' and w.executor_id = p_executor::text from dbos.workflow_status w
             where w.workflow_uuid = n.id)
    on conflict (workflow_id) do update set executor_id = excluded.executor_id, step = excluded.step;
    update workflow_coordination.takeover t set refund = 0 where t.takeover_id = any (array(
        select r.takeover_id from workflow_coordination.takeover r
         where r.workflow_id = any (p_workflows) and r.refund > 0 and workflow_coordination.is_waiting(r.workflow_id)
           for no key update skip locked));
end
$$;

-- note_attempt_limits records the limits of attempts that an executor's application has set; see
-- sdk_workflows. It is called once at each start, so it also deletes the reports that were left
-- behind by workflows that were cancelled or deleted as their worker ended.
create or replace function workflow_coordination.note_attempt_limits(p_executor uuid, p_max_attempts jsonb) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    update workflow_coordination.sdk_workflows d set max_attempts = p_max_attempts where d.executor_id = p_executor;
    delete from workflow_coordination.waiting_claim c where c.workflow_id = any (array(
        select o.workflow_id from workflow_coordination.waiting_claim o
         where workflow_coordination.status_of(o.workflow_id) is distinct from 'PENDING' for update skip locked));
end
$$;
