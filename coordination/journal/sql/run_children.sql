-- Waiting for several children. Both forms are waits of the kind child, which attend ends.
--
-- A wait for the first child lists them in any_of, whose index finds the wait when one ends.
--
-- A wait for all children has one unfinished child as its subject. When that child ends, attend makes
-- the next one the subject, and wakes the workflow only if there is none. all_of lists the children
-- from the subject on, so each is passed once. Each such move rewrites the list, so the list is
-- shuffled: n children then cause about ln(n) moves, in whatever order they end.

-- has_ended returns whether answer has a result for a child, without reading that result.
create or replace function workflow_coordination.has_ended(p_child text) returns boolean
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return (select w.status in ('SUCCESS', 'ERROR', 'CANCELLED')
                   or exists (select from workflow_coordination.set_aside s where s.workflow_id = p_child and s.reason = 'discarded')
              from dbos.workflow_status w where w.workflow_uuid = p_child) is not false;
end
$$;

-- first_ended returns the index of the child that ended first, counted from 0, or null if none has ended.
create or replace function workflow_coordination.first_ended(p_children text[]) returns integer
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    return (select c.place - 1 from unnest(p_children) with ordinality c (id, place) where workflow_coordination.has_ended(c.id)
             order by (select w.completed_at from dbos.workflow_status w where w.workflow_uuid = c.id), c.place limit 1);
end
$$;

-- from_unfinished returns the rest of a list of children from the first that has not ended, or null if all have.
create or replace function workflow_coordination.from_unfinished(p_children text[]) returns text[]
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
    child text;
    place integer := 1;
begin
    foreach child in array p_children loop
        if not workflow_coordination.has_ended(child) then
            return p_children[place:];
        end if;
        place := place + 1;
    end loop;
    return null;
end
$$;

-- await_children implements journal.Gatherer.AwaitChildren. why is the result of suspend_workflow.
-- Locks: the workflow's row before its wait, as attend does.
create or replace function workflow_coordination.await_children(p_executor text, p_workflow text, p_step integer, p_name text, p_children text[],
    p_all boolean, out why text, out first integer)
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    rest text[];
begin
    why := '';
    if p_all then
        rest := workflow_coordination.from_unfinished(array(select id from unnest(p_children) id order by hashtext(id)));
        first := case when rest is null then 0 end;
    else
        first := workflow_coordination.first_ended(p_children);
    end if;
    if first is not null then
        return;
    end if;
    first := -1;
    if not workflow_coordination.lock_claim(p_executor, p_workflow) then
        why := 'taken';
        return;
    end if;
    why := workflow_coordination.suspend_workflow(p_executor, p_workflow, p_step, p_name, 'child', coalesce(rest[1], p_children[1]), '', null);
    update workflow_coordination.wait a set all_of = rest, any_of = case when not p_all then p_children end where a.workflow_id = p_workflow and why = '';
end
$$;

-- await_next_child moves a wait for all children to the next that has not ended, and returns whether
-- there is one. It returns false for any other wait. The caller has locked the workflow's row.
create or replace function workflow_coordination.await_next_child(p_workflow text) returns boolean
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    rest constant text[] := (select workflow_coordination.from_unfinished(a.all_of) from workflow_coordination.wait a
                              where a.workflow_id = p_workflow and a.all_of is not null);
begin
    if rest is null then
        return false;
    end if;
    update workflow_coordination.wait a set subject = rest[1], all_of = rest where a.workflow_id = p_workflow;
    insert into workflow_coordination.notice (workflow_id) values (p_workflow); -- that child may be ending just now
    return true;
end
$$;
