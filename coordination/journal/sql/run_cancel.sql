-- Cancellation. The code of a cancelled workflow never runs again, so a worker settles its business
-- state, as it does for a quarantined workflow.

-- cancel_workflows cancels those of the given workflows that are unfinished, and returns their IDs.
-- A running step is not interrupted, but the next one does not start. Unlike the SDK, it keeps the
-- queue name, so that lists can show it.
-- Locks: the workflows' rows, in the order of their IDs.
create or replace function workflow_coordination.cancel_workflows(p_ids text[], p_quarantined_too boolean default false)
returns text[]
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    unfinished constant text[] := array(
        select i.id from (select distinct unnest(p_ids) as id order by 1) i,
               lateral (select status from dbos.workflow_status where workflow_uuid = i.id offset 0 for no key update) w
         where (w.status in ('ENQUEUED', 'PENDING', 'DELAYED', 'SUSPENDED')
                or p_quarantined_too and w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')
           and i.id not like 'kesita-probe-%');
begin
    update dbos.workflow_status w
       set status = 'CANCELLED', updated_at = now_ms, completed_at = now_ms, started_at_epoch_ms = null,
           deduplication_id = null, owner_xid = null
     where w.workflow_uuid = any (unfinished);
    if workflow_coordination.journal_catalog() >= 126 then -- the column exists from catalog 126 on
        update dbos.workflow_status w set suspend_key = null
         where w.workflow_uuid = any (unfinished) and w.suspend_key is not null;
    end if;
    return unfinished;
end
$$;

-- forbid_retry marks those of the given workflows that have failed as cancelled, so that a retry
-- does not run them.
create or replace function workflow_coordination.forbid_retry(p_ids text[]) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    insert into workflow_coordination.failure (workflow_id, step, fault, cancelled)
    select id, '', '', true from unnest(p_ids) id where workflow_coordination.status_of(id) = 'ERROR'
    on conflict (workflow_id) do update set cancelled = true;
end
$$;

-- nearest_descendants returns the children of a workflow. It continues recursively below each one
-- whose status is in p_through. UNION stops the recursion in a cycle, which can arise when the ID
-- of a deleted workflow is reused.
create or replace function workflow_coordination.nearest_descendants(p_workflow text, p_through text[])
returns table (id text, status text)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return query
    with recursive below (id, status) as (
        select c.workflow_uuid, c.status from dbos.workflow_status c where c.parent_workflow_id = p_workflow
        union
        select c.workflow_uuid, c.status
          from below b, lateral (select w.workflow_uuid, w.status from dbos.workflow_status w
                                  where w.parent_workflow_id = b.id offset 0) c
         where b.status = any (p_through)
    )
    select b.id, b.status from below b;
end
$$;

-- cancel_descendants cancels the nearest unfinished descendants of a workflow. Their own notices
-- then carry the cancellation further down. It also forbids the retry of the failed descendants
-- that it passes.
--
-- It searches below cancelled workflows only with p_thorough, which is set for an explicit request.
-- Otherwise each level of a tree would read all the levels below it again.
--
-- It returns false if it must be called again, because some rows were locked or there were too many
-- for one call.
-- Locks: the descendants' rows, SKIP LOCKED.
create or replace function workflow_coordination.cancel_descendants(p_workflow text, p_thorough boolean) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    through constant text[] := case when p_thorough then '{SUCCESS,ERROR,CANCELLED}' else '{SUCCESS,ERROR}' end;
    unfinished text[];
    failed text[];
    locked_unfinished text[];
    locked_failed text[];
begin
    select coalesce(array_agg(d.id) filter (where d.status <> 'ERROR'), '{}'),
           coalesce(array_agg(d.id) filter (where d.status = 'ERROR'), '{}')
      into unfinished, failed from workflow_coordination.nearest_descendants(p_workflow, through) d
     where d.status not in ('SUCCESS', 'CANCELLED')
       and (d.status <> 'ERROR' or not exists (
               select from workflow_coordination.failure f where f.workflow_id = d.id and f.cancelled offset 0));
    if unfinished = '{}' and failed = '{}' then
        return true;
    end if;
    -- A workflow whose status has changed in the meantime is not locked. The next call sees its new
    -- status.
    locked_unfinished := workflow_coordination.lock_work(unfinished,
        '{ENQUEUED,PENDING,DELAYED,SUSPENDED,MAX_RECOVERY_ATTEMPTS_EXCEEDED}');
    locked_failed := workflow_coordination.lock_work(failed, '{ERROR}');
    perform workflow_coordination.cancel_workflows(locked_unfinished, true) where locked_unfinished <> '{}';
    perform workflow_coordination.forbid_retry(locked_failed) where locked_failed <> '{}';
    return locked_unfinished = unfinished and locked_failed = failed;
end
$$;

-- note_cancelled sets a cancelled workflow aside until it is settled. It is a trigger because the
-- SDK also cancels workflows: at their deadline, and for its own clients, which can resume them
-- too. A quarantined workflow keeps the settlement that it already has.
create or replace function workflow_coordination.note_cancelled() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if new.workflow_uuid = '' or new.workflow_uuid like 'kesita-probe-%' then
        return null;
    end if;
    delete from workflow_coordination.set_aside s
     where s.workflow_id = new.workflow_uuid and old.status <> 'MAX_RECOVERY_ATTEMPTS_EXCEEDED';
    insert into workflow_coordination.set_aside (workflow_id, kind, reason, workflow_name, queue_name, signalled_at)
    select new.workflow_uuid, 'cancelled', 'cancelled', new.name, old.queue_name, now() where new.status = 'CANCELLED'
    on conflict (workflow_id) do nothing;
    return null;
end
$$;

-- operator_cancel is cancel_workflows for an operator. If a workflow has already ended, its
-- unfinished descendants are cancelled at the commit.
create or replace function workflow_coordination.operator_cancel(p_ids text[]) returns text[]
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    cancelled constant text[] := workflow_coordination.cancel_workflows(p_ids);
    ancestors constant text[] := array(
        select i.id from (select unnest(p_ids) except select unnest(cancelled)) i (id)
         where workflow_coordination.unreachable(i.id) = 'ended'
           and exists (select from workflow_coordination.nearest_descendants(i.id, '{SUCCESS,ERROR,CANCELLED}') d
                        where d.status not in ('SUCCESS', 'ERROR', 'CANCELLED')));
begin
    insert into workflow_coordination.notice (workflow_id, cancel) select unnest(ancestors), true;
    perform workflow_coordination.note_move(cancelled, 'operator', 'cancelled', null, 0);
    perform workflow_coordination.note_change(cardinality(cancelled) + cardinality(ancestors));
    return cancelled;
end
$$;
