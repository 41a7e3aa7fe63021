-- Handovers. A workflow can return to its queue while a worker with a valid lease is still running
-- one of its steps, for example when it is cancelled and resumed. The fence would admit the writes
-- of that step beside those of the next owner. So no other worker may claim the workflow until the
-- first has ended its run, or has lost its lease. The first worker may claim it again at once,
-- because it keeps its own runs apart; see package runfence.

-- The workflows that are back in their queues, and whose last executor has not yet let go of them.
create table if not exists workflow_coordination.handover (
    workflow_id text primary key,
    executor_id uuid not null,
    since timestamptz not null default clock_timestamp()
);

-- accept_handovers records that an executor answers handovers. Workers of schema versions before 6
-- do not, so nobody waits for them.
create or replace function workflow_coordination.accept_handovers(p_executor uuid) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    update workflow_coordination.executor e set hands_over = true
     where e.executor_id = p_executor and (e.worker_login = session_user or e.any_login)
$$;

-- request_handover is the trigger for a workflow that returns to its queue other than from a wait.
create or replace function workflow_coordination.request_handover() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    former constant uuid := workflow_coordination.executor_of(old.executor_id);
begin
    insert into workflow_coordination.handover (workflow_id, executor_id)
    select old.workflow_uuid, e.executor_id from workflow_coordination.executor e
     where e.executor_id = former and e.state = 'active' and e.hands_over
    on conflict (workflow_id) do update set executor_id = excluded.executor_id;
    return null;
end
$$;

-- take_handovers locks and returns the workflows that an executor was asked to let go of at least
-- p_age_ms ago. While they are locked, it cannot claim them again, so every run that it has of them
-- is an old one. It also deletes the requests to executors that have ended.
-- Locks: the rows of the handovers, SKIP LOCKED.
create or replace function workflow_coordination.take_handovers(p_executor uuid, p_age_ms bigint) returns text[]
language sql security definer set search_path = pg_catalog, pg_temp as $$
    delete from workflow_coordination.handover where workflow_id = any (array(
        select h.workflow_id from workflow_coordination.handover h
         where (select e.state <> 'active' from workflow_coordination.executor e where e.executor_id = h.executor_id)
           for update skip locked));
    select array(select h.workflow_id from workflow_coordination.handover h
                  where h.executor_id = p_executor and h.since <= clock_timestamp() - p_age_ms * interval '1 ms'
                  limit 10000 for update skip locked)
$$;

-- confirm_handovers lets other workers claim the workflows.
-- Locks: the caller's lease FOR KEY SHARE.
create or replace function workflow_coordination.confirm_handovers(p_executor uuid, p_workflows text[]) returns void
language sql security definer set search_path = pg_catalog, pg_temp as $$
    delete from workflow_coordination.handover h
     where h.executor_id = (
               select executor_id from workflow_coordination.hold_lease(p_executor))
                  and h.workflow_id = any (p_workflows)
$$;
