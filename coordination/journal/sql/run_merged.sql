-- The forms of read_history, record_step and finish_workflow that serve many workflows in one
-- statement. Most of the cost of those functions is in their statements and in the guard that fires
-- for each, and little of it in their rows.
--
-- Each array has one element for each workflow, and no workflow may be named twice. The functions
-- return a row for each workflow that they have served. The two that write leave out every unusual
-- case, and the caller repeats those one by one. That includes a workflow whose row is locked, so they
-- never wait for one workflow while they hold the row of another.
--
-- The plans are generic, because PostgreSQL would otherwise plan each call for the length of its
-- arrays. A plan that was made for empty tables must stay good, so every row is found by its key:
-- "is true" keeps the planner from the index of pending work, and "offset 0" from reading all waits.

create or replace function workflow_coordination.read_histories(p_executor text, p_workflows text[])
returns table (workflow text, own boolean, steps integer, bytes bigint, largest bigint, waited json, at timestamptz)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
begin
    return query
    select asked, (select w.status = 'PENDING' and w.executor_id = p_executor from dbos.workflow_status w where w.workflow_uuid = asked) is true,
           coalesce(h.last + 1, 0), coalesce(h.total, 0), coalesce(h.most, 0)::bigint,
           (select json_build_object('Step', a.step, 'Name', a.step_name, 'Until', a.until, 'Tries', a.tries) from workflow_coordination.wait a where a.workflow_id = asked),
           clock_timestamp()
      from unnest(p_workflows) asked,
           lateral (select max(o.function_id) as last, sum(octet_length(o.function_name) + s.output + s.error) as total, max(s.output) as most
                      from dbos.operation_outputs o,
                           lateral (select coalesce(octet_length(o.output), 0) / 4 * 3 as output, coalesce(octet_length(o.error), 0) / 4 * 3 as error) s
                     where o.workflow_uuid = asked) h;
end
$$;

-- record_steps also leaves out a workflow whose checkpoint ends a wait. p_outputs are JSON.
-- Locks: the caller's lease, then the workflows' rows, SKIP LOCKED.
create or replace function workflow_coordination.record_steps(p_executor text, p_application text, p_workflows text[], p_steps integer[], p_names text[],
    p_outputs bytea[], p_errors text[], p_took_ms bigint[]) returns setof text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
    now_ms constant bigint := floor(date_part('epoch', clock_timestamp()) * 1000);
begin
    return query
    insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, output, error, serialization, application_name,
                                        started_at_epoch_ms, completed_at_epoch_ms)
    select r.workflow, r.step, r.name, workflow_coordination.stored(r.output), nullif(r.error, ''), 'DBOS_JSON', p_application, now_ms - r.took_ms, now_ms
      from unnest(p_workflows, p_steps, p_names, p_outputs, p_errors, p_took_ms) r (workflow, step, name, output, error, took_ms)
     where r.workflow = any (array(
               select w.workflow_uuid from dbos.workflow_status w
                where w.workflow_uuid = any (p_workflows) and (w.status = 'PENDING' and w.executor_id = p_executor) is true
                  and not exists (select from workflow_coordination.wait a where a.workflow_id = w.workflow_uuid offset 0)
                  for no key update skip locked))
    on conflict do nothing
    returning workflow_uuid;
end
$$;

-- Locks: the caller's lease, then the workflows' rows, SKIP LOCKED.
create or replace function workflow_coordination.finish_workflows(p_executor text, p_workflows text[], p_outputs bytea[], p_tokens text[]) returns setof text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
    now_ms constant bigint := floor(date_part('epoch', clock_timestamp()) * 1000);
begin
    return query
    with finished as (
        update dbos.workflow_status w set status = 'SUCCESS', updated_at = now_ms, completed_at = now_ms, deduplication_id = null, owner_xid = null
         where w.workflow_uuid = any (array(
                   select c.workflow_uuid from dbos.workflow_status c
                    where c.workflow_uuid = any (p_workflows) and (c.status = 'PENDING' and c.executor_id = p_executor) is true
                      and (p_tokens[array_position(p_workflows, c.workflow_uuid)] in ('', c.owner_xid)) is true
                      for no key update skip locked))
        returning w.workflow_uuid, w.serialization, p_outputs[array_position(p_workflows, w.workflow_uuid)] as output
    )
    insert into dbos.workflow_output (workflow_uuid, output, error)
    select f.workflow_uuid, workflow_coordination.stored_output(f.output, f.serialization), '' from finished f
    on conflict (workflow_uuid) do update set output = excluded.output, error = excluded.error
    returning workflow_uuid;
end
$$;
