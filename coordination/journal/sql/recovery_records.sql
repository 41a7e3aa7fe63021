-- The tables in which a workflow's state is kept, and how it is removed from all of them. Retention,
-- a purge, a retry and Continue use these functions. The tests TestRecords_ fail for a table that is
-- missing here.

-- data_sources returns the tables in which the SDK records the transactions of data sources. An
-- application may have any number of them, each in a schema of its choice. One that stands beside
-- another journal is taken to belong to that journal, whose workflows may have the same IDs as ours.
--
-- A table is usable only if its owner has the rights of this schema's owner anyway. Otherwise that
-- role could obtain those rights with a trigger on its table.
create or replace function workflow_coordination.data_sources() returns table (relation text, usable boolean)
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
begin
    return query
    select format('%I.%I', n.nspname, c.relname),
           pg_has_role(c.relowner, own.nspowner, 'member') and has_schema_privilege(own.nspowner, n.oid, 'usage')
           and has_table_privilege(own.nspowner, c.oid, 'select') and has_table_privilege(own.nspowner, c.oid, 'delete')
      from pg_class c join pg_namespace n on n.oid = c.relnamespace, pg_namespace own
     where c.relname = 'transaction_completion' and c.relkind in ('r', 'p') and c.relpersistence <> 't'
       and own.nspname = 'workflow_coordination'
       and (select count(*) from pg_attribute a
             where a.attrelid = c.oid and (a.attname, a.atttypid) in (('workflow_id', 'text'::regtype),
                                                                      ('step_id', 'integer'::regtype))) = 2
       and (n.nspname = 'dbos' or not exists (
               select from pg_class j where j.relname = 'dbos_migrations' and j.relnamespace = n.oid))
     order by 1;
end
$$;

-- forget_transactions deletes the data sources' records of these steps, or of all steps if p_steps
-- is null. The SDK returns such a record in place of running the transaction, even if the step has
-- no checkpoint.
create or replace function workflow_coordination.forget_transactions(p_workflows text[], p_steps integer[]) returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    relation text;
begin
    for relation in select s.relation from workflow_coordination.data_sources() s where s.usable loop
        execute format('delete from %s where workflow_id = any ($1) and ($2 is null or step_id = any ($2))', relation)
            using p_workflows, p_steps;
    end loop;
end
$$;

-- forget_steps deletes what makes these steps of a workflow count as done, or all its steps if
-- p_steps is null. What the steps have published stays: the values of events, and the entries of
-- streams.
create or replace function workflow_coordination.forget_steps(p_workflow text, p_steps integer[]) returns void
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    delete from dbos.operation_outputs o
     where o.workflow_uuid = p_workflow and (p_steps is null or o.function_id = any (p_steps));
    delete from dbos.workflow_events_history h
     where h.workflow_uuid = p_workflow and (p_steps is null or h.function_id = any (p_steps));
    delete from workflow_coordination.closed_topic c
     where c.workflow_id = p_workflow and (p_steps is null or c.step = any (p_steps));
    delete from workflow_coordination.shared_child s where s.workflow_id = p_workflow and p_steps is null;
    perform workflow_coordination.forget_transactions(array[p_workflow], p_steps);
end
$$;

-- delete_workflows deletes workflows with all their records, and returns how many there were.
-- Locks: the workflows' rows first. A worker locks that row to record a step, so it records nothing
-- once the row is gone.
create or replace function workflow_coordination.delete_workflows(p_workflows text[]) returns integer
language plpgsql set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_bitmapscan = off
set jit = off as $$
declare
    deleted integer;
begin
    if coalesce(cardinality(p_workflows), 0) = 0 then
        return 0;
    end if;
    -- This cascades to notifications, events, their history and streams, and fires note_deleted.
    delete from dbos.workflow_status w where w.workflow_uuid = any (p_workflows);
    get diagnostics deleted = row_count;
    delete from dbos.operation_outputs o where o.workflow_uuid = any (p_workflows);
    delete from dbos.workflow_input i where i.workflow_uuid = any (p_workflows);
    delete from dbos.workflow_output o where o.workflow_uuid = any (p_workflows);
    perform workflow_coordination.forget_transactions(p_workflows, null);
    delete from workflow_coordination.message m where m.workflow_id = any (p_workflows);
    delete from workflow_coordination.message_key k where k.workflow_id = any (p_workflows);
    delete from workflow_coordination.shared_child s where s.workflow_id = any (p_workflows);
    delete from workflow_coordination.shared_child s where s.child_id = any (p_workflows);
    delete from workflow_coordination.wait a where a.workflow_id = any (p_workflows);
    -- A deadline may be centuries away. Workers delete the other notices within moments.
    delete from workflow_coordination.notice n where (n.due, n.notice_id) in (
        select d.due, d.notice_id from workflow_coordination.notice d
         where d.workflow_id = any (p_workflows) and d.due > '-infinity' for update skip locked);
    delete from workflow_coordination.misfit m where m.workflow_id = any (p_workflows);
    delete from workflow_coordination.handover h where h.workflow_id = any (p_workflows);
    delete from workflow_coordination.waiting_claim c where c.workflow_id = any (p_workflows);
    delete from workflow_coordination.takeover t where t.workflow_id = any (p_workflows);
    delete from workflow_coordination.set_aside q where q.workflow_id = any (p_workflows);
    delete from workflow_coordination.failure f where f.workflow_id = any (p_workflows);
    delete from workflow_coordination.slow_step s where s.slow_step_id = any (array(
        select r.slow_step_id from workflow_coordination.slow_step r where r.workflow_id = any (p_workflows)
           for update skip locked));
    return deleted;
end
$$;

-- note_deleted deletes the records of a workflow that would hold up others, and its wait, which may hold
-- an error's text. It is a trigger because the SDK deletes workflows too, and knows none of our tables.
create or replace function workflow_coordination.note_deleted() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    perform workflow_coordination.free_place(old.workflow_uuid, old.queue_partition_key);
    delete from workflow_coordination.closed_topic c where c.workflow_id = old.workflow_uuid;
    delete from workflow_coordination.wait a where a.workflow_id = old.workflow_uuid;
    return null;
end
$$;
