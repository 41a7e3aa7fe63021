-- Moving a workflow to another version, after the replay check has found that its history fits.

-- history_mark returns a text that changes whenever the workflow's history does: when it records a step,
-- begins a wait, continues, or is retried from an earlier step.
create or replace function workflow_coordination.history_mark(p_workflow text) returns text
language sql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
    select concat_ws(':', (select w.created_at from dbos.workflow_status w where w.workflow_uuid = p_workflow),
                     count(*), max(o.function_id), sum(o.started_at_epoch_ms), sum(o.completed_at_epoch_ms),
                     (select a.step || ' ' || a.step_name from workflow_coordination.wait a where a.workflow_id = p_workflow))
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
create or replace function workflow_coordination.move_to_version(p_executor uuid, p_workflow text, p_from text, p_mark text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    own workflow_coordination.executor := workflow_coordination.hold_lease(p_executor);
    found_row record;
begin
    select w.status, w.application_version, w.application_name into found_row from dbos.workflow_status w
     where w.workflow_uuid = p_workflow for update skip locked;
    if not found then
        return case when exists (select from dbos.workflow_status w where w.workflow_uuid = p_workflow) then 'held' else 'gone' end;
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
    update workflow_coordination.declaration d set kept_versions = coalesce(p_kept, '{}') where d.executor_id = p_executor and d.kept_versions is null;
    insert into workflow_coordination.misfit (workflow_id, executor_id) select unnest(p_left), p_executor on conflict do nothing;
end
$$;

-- await_move is the trigger that keeps a serial queue or partition in order across a move. It skips a claim while
-- an earlier workflow waits that the claiming worker may yet move. That ends when a worker of its own version has
-- claimed it, when it has moved, or when it was found not to fit.
create or replace function workflow_coordination.await_move() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    claimer constant uuid := workflow_coordination.executor_of(new.executor_id);
    serial record;
begin
    select d.kept_versions, q.partition_queue into serial from dbos.queues q, workflow_coordination.declaration d
     where q.name = old.queue_name and 1 in (q.concurrency, q.partition_concurrency) and d.executor_id = claimer and d.kept_versions is not null;
    if not found then
        return new;
    end if;
    perform from (select * from dbos.workflow_status where not serial.partition_queue
                  union all select * from dbos.workflow_status where serial.partition_queue and queue_partition_key = old.queue_partition_key) w
      where w.queue_name = old.queue_name and w.status = 'ENQUEUED' and (w.priority, w.created_at) < (old.priority, old.created_at)
        and w.application_version <> all (serial.kept_versions || new.application_version) and coalesce(w.application_name, '') in ('', new.application_name)
        and w.application_version in (select v.name from workflow_coordination.known_versions() v)
        and not exists (select from workflow_coordination.misfit m where m.workflow_id = w.workflow_uuid and m.executor_id = claimer) limit 1;
    if not found then
        return new;
    end if;
    return case when workflow_coordination.current_version() is distinct from new.application_version then new end;
end
$$;

-- Check for the trigger first, because creating it locks the table.
do $$
begin
    if not exists (select from pg_trigger t where t.tgrelid = 'dbos.workflow_status'::regclass and t.tgname = 'workflow_serial' and t.tgenabled = 'O') then
        create or replace trigger workflow_serial before update of status on dbos.workflow_status for each row
            when (old.status = 'ENQUEUED' and new.status = 'PENDING') execute function workflow_coordination.await_move();
    end if;
end
$$;
