-- Moving a workflow to another version, after the replay check has found that its history fits.

-- history_mark returns a text that changes whenever the workflow's history does: when it records a step,
-- begins a wait, continues, or is retried from an earlier step.
create or replace function workflow_coordination.history_mark(p_workflow text) returns text
language sql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
    select concat_ws(':', (select w.created_at from dbos.workflow_status w where w.workflow_uuid = p_workflow),
                     count(*), max(o.function_id), sum(o.started_at_epoch_ms), sum(o.completed_at_epoch_ms),
                     (select a.step || ' ' || a.step_name from workflow_coordination.wait a
                       where a.workflow_id = p_workflow))
      from dbos.operation_outputs o where o.workflow_uuid = p_workflow
$$;

-- move_to_version gives a workflow the caller's version, provided that it still has the version p_from and
-- the history p_mark, and that no worker holds it. A worker holds a workflow from its claim until it has
-- let go of it or was taken over. The result is one of:
--
--   - moved.
--   - held: a worker holds it, or its row is locked.
--   - changed: its history has changed, so the check no longer applies.
--   - gone: it has ended, or has another version by now.
--
-- Locks: the caller's lease FOR KEY SHARE, then the workflow's row, SKIP LOCKED. The lock is FOR UPDATE
-- so that it also conflicts with a transaction that is inserting a checkpoint.
create or replace function workflow_coordination.move_to_version(
    p_executor uuid, p_workflow text, p_from text, p_mark text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    own workflow_coordination.executor := workflow_coordination.hold_lease(p_executor);
    found_row record;
begin
    select w.status, w.application_version, w.application_name into found_row from dbos.workflow_status w
     where w.workflow_uuid = p_workflow for update skip locked;
    if not found then
        return case when exists (select from dbos.workflow_status w where w.workflow_uuid = p_workflow) then 'held'
            else 'gone' end;
    elsif found_row.status in ('SUCCESS', 'ERROR', 'CANCELLED') or found_row.application_version is distinct from p_from
       or coalesce(found_row.application_name, '') not in ('', own.application_name) then
        return 'gone';
    elsif found_row.status = 'PENDING' and not workflow_coordination.is_set_aside(p_workflow)
       or (select e.state = 'active' from workflow_coordination.handover h, workflow_coordination.executor e
            where h.workflow_id = p_workflow and e.executor_id = h.executor_id) then
        return 'held';
    elsif workflow_coordination.history_mark(p_workflow) <> p_mark then
        return 'changed';
    end if;
    perform workflow_coordination.note_move(array[p_workflow], 'operator', 'moved', p_executor, 0);
    update dbos.workflow_status w set application_version = own.application_version where w.workflow_uuid = p_workflow;
    delete from workflow_coordination.misfit m where m.workflow_id = p_workflow;
    return 'moved';
end
$$;

-- note_moves records that an executor moves the work of all versions but p_kept, and that p_left do not fit it.
create or replace function workflow_coordination.note_moves(p_executor uuid, p_kept text[], p_left text[]) returns void
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
    perform workflow_coordination.hold_lease(p_executor);
    update workflow_coordination.declaration d set kept_versions = coalesce(p_kept, '{}')
     where d.executor_id = p_executor and d.kept_versions is null;
    insert into workflow_coordination.misfit (workflow_id, executor_id)
    select unnest(p_left), p_executor on conflict do nothing;
end
$$;

-- must_await_move keeps a serial queue or partition in order across a move. It returns whether an earlier workflow
-- waits that the claiming worker may yet move. That ends when a worker of its own version has claimed it, when it has
-- moved, or when it was found not to fit. It reads only the rows that the SDK's poll has passed over.
create or replace function workflow_coordination.must_await_move(p_claim record, p_queue record)
returns boolean language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    claimer constant uuid := workflow_coordination.executor_of(p_claim.executor_id);
    kept text[];
begin
    select d.kept_versions into kept from workflow_coordination.declaration d where d.executor_id = claimer;
    if kept is null then
        return false;
    end if;
    perform from workflow_coordination.waiting_ahead(p_claim, p_queue.partition_queue, null) a
      where a.version <> all (kept || p_claim.application_version)
        and coalesce(a.application, '') in ('', p_claim.application_name)
        and a.version in (select v.name from workflow_coordination.known_versions() v)
        and not exists (select from workflow_coordination.misfit m
                         where m.workflow_id = a.id and m.executor_id = claimer offset 0)
      limit 1;
    return found and workflow_coordination.current_version() is not distinct from p_claim.application_version;
end
$$;
