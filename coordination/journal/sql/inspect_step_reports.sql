-- Workers' reports on steps that fail or take long, for kesita explain. A step that succeeds
-- quickly writes nothing here.

-- note_failure records why a workflow of this executor is about to fail. p_step is empty if the
-- error did not come from a step.
create or replace function workflow_coordination.note_failure(
    p_executor uuid, p_workflow text, p_step text, p_fault text, p_number integer default -1)
returns void language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
    set jit = off as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    insert into workflow_coordination.failure (workflow_id, step, fault, step_number)
    select p_workflow, p_step, p_fault, nullif(p_number, -1)
      from (select status, executor_id from dbos.workflow_status where workflow_uuid = p_workflow offset 0) w
     where w.status = 'PENDING' and w.executor_id = p_executor::text
    on conflict (workflow_id) do update set step = p_step, fault = p_fault, step_number = excluded.step_number;
end
$$;

-- blocker_of returns the transaction at the head of the chain of lock waits that blocks the given
-- sessions, as its virtualxid in pg_locks. It returns null if they are not blocked.
create or replace function workflow_coordination.blocker_of(p_sessions integer[]) returns text
language sql set search_path = pg_catalog, pg_temp as $$
    with recursive ahead (pid) as (
        select unnest(pg_blocking_pids(s)) from unnest(p_sessions) s union select unnest(pg_blocking_pids(a.pid))
          from ahead a
    )
    select (select l.virtualxid from pg_locks l where l.pid = a.pid and l.virtualxid = l.virtualtransaction)
      from ahead a where pg_blocking_pids(a.pid) = '{}' order by a.pid limit 1
$$;

-- note_slow_steps replaces an executor's slow steps, and deletes those of executors that have
-- ended. Times are passed as ages, so the worker's clock does not matter. A step that is pausing
-- between two tries keeps its previous blocker. A step may outlive its erased workflow, and its error
-- is then not stored again.
create or replace function workflow_coordination.note_slow_steps(p_executor uuid, p_steps jsonb) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    blockers jsonb; -- by workflow and step, because a join could be planned as a nested loop
begin
    perform workflow_coordination.hold_lease(p_executor);
    with before as (
        delete from workflow_coordination.slow_step s where s.executor_id = p_executor
               returning s.workflow_id, s.step, s.blocker
    )
    select jsonb_object_agg(array[b.workflow_id, b.step]::text, b.blocker) into blockers
      from before b where b.blocker is not null;
    insert into workflow_coordination.slow_step (executor_id, workflow_id, step, since, try, pausing, fault, host,
                                                 called_at, blocker, error, next_at)
    select p_executor, n.workflow_id, n.step, now() - n.age_ms * interval '1 ms', n.try, n.pausing, n.fault, n.host,
           case when n.host <> '' then now() - n.call_ms * interval '1 ms' end,
           case when n.pausing then blockers ->> array[n.workflow_id, n.step]::text
                when n.sessions <> '{}' then workflow_coordination.blocker_of(n.sessions) end,
           (select n.error from dbos.workflow_status w where n.error is not null and w.workflow_uuid = n.workflow_id),
           case when n.pausing then now() + n.next_ms * interval '1 ms' end
      from jsonb_to_recordset(p_steps) n (workflow_id text, step text, age_ms bigint, try integer, pausing boolean,
                                          fault text, host text,
                                          call_ms bigint, sessions integer[], error text, next_ms bigint);
    delete from workflow_coordination.slow_step s where s.slow_step_id = any (array(
        select o.slow_step_id from workflow_coordination.slow_step o
         where o.executor_id = any (array(
               select r.executor_id from (select distinct executor_id from workflow_coordination.slow_step offset 0) r
                where (select e.state <> 'active' from workflow_coordination.executor e
                        where e.executor_id = r.executor_id)))
           for update skip locked));
end
$$;
