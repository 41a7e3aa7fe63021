-- The rule that every deletion follows: a workflow is kept while the history of an unfinished
-- workflow names it as a child.

-- A workflow that has started a child which existed already. The checkpoints say that too, but have
-- no index by child. A child that its parent starts once has no row.
create table if not exists workflow_coordination.shared_child (
    workflow_id text,
    child_id text,
    primary key (child_id, workflow_id),
    unique (workflow_id, child_id)
);

-- share_child records that a workflow has started an existing child.
-- Locks: the row of a child that has ended, FOR KEY SHARE, so that no deletion overlooks the new row.
create or replace function workflow_coordination.share_child(p_workflow text, p_child text) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    perform from dbos.workflow_status w
      where w.workflow_uuid = p_child and (w.completed_at is not null) is true for key share;
    insert into workflow_coordination.shared_child values (p_workflow, p_child) on conflict do nothing;
end
$$;

-- note_sdk_child is a trigger for the checkpoint with which the SDK starts a child. add_workflow does
-- the same for package workflow.
create or replace function workflow_coordination.note_sdk_child() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    -- Not a generated ID.
    if new.function_name <> 'DBOS.getResult'
       and new.child_workflow_id <> concat(new.workflow_uuid, '-', new.function_id) then
        perform workflow_coordination.share_child(new.workflow_uuid, w.workflow_uuid) from dbos.workflow_status w
          where w.workflow_uuid = new.child_workflow_id
            and (w.parent_workflow_id is distinct from new.workflow_uuid or w.completed_at is not null);
    end if;
    return null;
end
$$;

-- needed_by returns the unfinished workflows that may still ask for a workflow's result: its parent,
-- those that share it, their forks, and those that are waiting for it. A parent that has continued
-- with a new history since the child ended does not count, because it may never end.
create or replace function workflow_coordination.needed_by(p_workflow text) returns setof text
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return query
    with child as materialized (
        select w.parent_workflow_id, w.created_at, w.completed_at from dbos.workflow_status w
         where w.workflow_uuid = p_workflow
    ), starter (id, forgot) as (
        select c.parent_workflow_id, (
                   select o.function_name = 'kesita.continued' and o.completed_at_epoch_ms > c.completed_at
                     from dbos.operation_outputs o
                                       where o.workflow_uuid = c.parent_workflow_id and o.function_id = 0)
          from child c
        union all
        select s.workflow_id, false from workflow_coordination.shared_child s where s.child_id = p_workflow
        union all
        select a.workflow_id, false from workflow_coordination.wait a where a.subject = p_workflow and a.kind = 'child'
    )
    select s.id from starter s
     where s.forgot is not true and workflow_coordination.status_of(s.id) not in ('SUCCESS', 'ERROR', 'CANCELLED')
    union all
    select f from starter s, child c, workflow_coordination.unfinished_forks(s.id, c.created_at) f
     where s.id is not null;
end
$$;

-- operator_erase deletes workflows and what derives from them. If a workflow that stays needs one of
-- p_ids, it deletes nothing, and returns the two. A derived workflow that is needed is kept.
--
-- A fork holds a copy of its original's data, and passes data to the children that it starts, so
-- these are derived, and whatever derives from them. The caller decides about the children of p_ids.
-- An ID can be used again, so a workflow that is older than the one which it names as its original or
-- parent derives from an earlier workflow with that ID.
-- Locks: the workflows' rows, in the order of their IDs.
create or replace function workflow_coordination.operator_erase(p_ids text[], out needed text, out waiter text)
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    doomed text[] := array(
        with recursive erased (id, created_at, derived) as (
            select i.id, coalesce((select w.created_at from dbos.workflow_status w where w.workflow_uuid = i.id), 0),
                   false from unnest(p_ids) i (id)
            union
            select d.workflow_uuid, d.created_at, true
              from erased e, lateral (
                       select workflow_uuid, created_at from dbos.workflow_status where forked_from = e.id
                                      union all
                                      select workflow_uuid, created_at from dbos.workflow_status
                                       where parent_workflow_id = e.id and e.derived offset 0) d
             where d.created_at >= e.created_at
        )
        select distinct id from erased);
    kept text[];
begin
    perform from dbos.workflow_status w where w.workflow_uuid = any (doomed) order by w.workflow_uuid for update;
    loop -- a workflow that is kept may need its own children
        select array_agg(d.id), (min(array[d.id, n]) filter (where d.id = any (p_ids)))[1],
               (min(array[d.id, n]) filter (where d.id = any (p_ids)))[2]
          into kept, needed, waiter from unnest(doomed) d (id), workflow_coordination.needed_by(d.id) n
         where n <> all (doomed);
        if needed is not null then
            return;
        end if;
        exit when kept is null;
        doomed := array(select unnest(doomed) except select unnest(kept));
    end loop;
    perform workflow_coordination.delete_workflows(doomed);
end
$$;
