-- Reading a workflow's history for a replay, and the two ways in which a worker ends a history:
-- finish_workflow and continue_workflow.

-- read_history returns whether the executor has the workflow's claim, the size of the history, the
-- step in which the workflow last waited, and the time. Sizes are computed as in Record.Size.
-- octet_length does not have to read a large value.
create or replace function workflow_coordination.read_history(p_executor text, p_workflow text,
    out own boolean, out steps integer, out bytes bigint, out largest bigint, out waited json, out at timestamptz)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    own := (select w.status = 'PENDING' and w.executor_id = p_executor from dbos.workflow_status w where w.workflow_uuid = p_workflow) is true;
    select coalesce(max(o.function_id) + 1, 0), coalesce(sum(octet_length(o.function_name) + s.output + s.error), 0), coalesce(max(s.output), 0)
      into steps, bytes, largest
      from dbos.operation_outputs o,
           lateral (select coalesce(octet_length(o.output), 0) / 4 * 3 as output, coalesce(octet_length(o.error), 0) / 4 * 3 as error) s
     where o.workflow_uuid = p_workflow;
    select json_build_object('Step', a.step, 'Name', a.step_name, 'Until', a.until, 'Tries', a.tries) into waited from workflow_coordination.wait a where a.workflow_id = p_workflow;
    at := clock_timestamp();
end
$$;

-- parts splits a stored value into parts of 256 KiB, and returns each with the size of the whole.
-- The reason is that a worker's connection keeps a buffer as large as the largest row that it has
-- read. An empty value has one part.
create or replace function workflow_coordination.parts(p_value text) returns table (size integer, part bytea)
language plpgsql immutable set search_path = pg_catalog, pg_temp as $$
declare
    whole constant bytea := convert_to(coalesce(p_value, ''), 'UTF8');
begin
    size := octet_length(whole);
    for start in 1 .. greatest(size, 1) by 262144 loop
        part := substring(whole from start for 262144);
        return next;
    end loop;
end
$$;

-- read_checkpoints returns one page of a workflow's checkpoints in order, starting at step p_from,
-- with one row for each part of a result. The page ends after p_rows checkpoints, or with the
-- checkpoint that brings it to p_bytes.
create or replace function workflow_coordination.read_checkpoints(p_workflow text, p_from integer, p_rows integer, p_bytes bigint)
returns table (step integer, name text, error text, size integer, part bytea)
language plpgsql stable set search_path = pg_catalog, pg_temp set enable_seqscan = off set enable_sort = off set jit = off as $$
declare
    output text;
begin
    for step, name, output, error in
        select o.function_id, o.function_name, coalesce(o.output, ''), coalesce(o.error, '') from dbos.operation_outputs o
         where o.workflow_uuid = p_workflow and o.function_id >= p_from order by o.function_id limit p_rows
    loop
        size := octet_length(output);
        if size < p_bytes then -- the usual case, and much cheaper
            part := convert_to(output, 'UTF8');
            return next;
        else
            return query select step, name, error, p.size, p.part from workflow_coordination.parts(output) p;
        end if;
        p_bytes := p_bytes - octet_length(name) - size - octet_length(error);
        exit when p_bytes <= 0;
    end loop;
end
$$;

-- stored returns JSON in the form in which the SDK stores it. For null it returns the SDK's marker
-- for no value.
create or replace function workflow_coordination.stored(p_json bytea) returns text
language plpgsql immutable set search_path = pg_catalog, pg_temp as $$
begin
    return coalesce(replace(encode(p_json, 'base64'), e'\n', ''), '__DBOS_NIL');
end
$$;

-- stored_output is like stored, for the output of a workflow, which may use the portable form.
create or replace function workflow_coordination.stored_output(p_json bytea, p_serialization text) returns text
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
begin
    return case when p_serialization = 'portable_json' then convert_from(p_json, 'UTF8') else workflow_coordination.stored(nullif(p_json, 'null')) end;
end
$$;

-- finish_workflow records a workflow's success as the SDK does. p_output is JSON. It returns '', or
-- 'taken' if the executor does not have the workflow's claim. From DBOS 1.6 on, each claim has a token,
-- which tells two claims of one executor apart. p_token is that of the run, or '' if it has none.
-- Locks: the caller's lease, then the workflow's row.
create or replace function workflow_coordination.finish_workflow(p_executor text, p_workflow text, p_output bytea, p_token text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
    now_ms constant bigint := floor(extract(epoch from clock_timestamp()) * 1000);
    form text;
begin
    update dbos.workflow_status w set status = 'SUCCESS', updated_at = now_ms, completed_at = now_ms, deduplication_id = null, owner_xid = null
     where w.workflow_uuid = p_workflow and (w.status = 'PENDING' and w.executor_id = p_executor and p_token in ('', w.owner_xid)) is true
    returning w.serialization into form;
    if not found then
        return 'taken';
    end if;
    insert into dbos.workflow_output (workflow_uuid, output, error)
    values (p_workflow, workflow_coordination.stored_output(p_output, form), '')
    on conflict (workflow_uuid) do update set output = excluded.output, error = excluded.error;
    return '';
end
$$;

-- Only workers from before schema version 7 call this form.
create or replace function workflow_coordination.finish_workflow(p_executor text, p_workflow text, p_output bytea) returns text
language sql security definer set search_path = pg_catalog, pg_temp as $$
    select workflow_coordination.finish_workflow(p_executor, p_workflow, p_output, '')
$$;

-- continue_workflow replaces a workflow's input, replaces its history with one checkpoint, and puts
-- it back into its queue. The row is kept, and with it the ID, parent, children, deadline, events
-- and unread messages. p_input and p_output are encoded as the SDK stores them.
--
-- It returns '' on success, also if an earlier call has already committed the same checkpoint. It
-- returns 'taken' if the executor does not have the workflow's claim.
--
-- With p_current, the workflow gets the current version, unless that has workers and none of them
-- has registered the workflow's name.
-- Locks: the caller's lease, then the workflow's row.
create or replace function workflow_coordination.continue_workflow(p_executor text, p_application text, p_workflow text, p_input text,
    p_name text, p_output text, p_current boolean) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
begin
    if exists (select from dbos.operation_outputs o
                where o.workflow_uuid = p_workflow and o.function_id = 0 and o.function_name = p_name and o.output = p_output) then
        return '';
    end if;
    delete from workflow_coordination.wait a where a.workflow_id = p_workflow;
    if not workflow_coordination.lock_claim(p_executor, p_workflow) then
        return 'taken';
    end if;
    perform workflow_coordination.forget_steps(p_workflow, null);
    delete from dbos.notifications n where n.destination_uuid = p_workflow and n.consumed;
    delete from workflow_coordination.message m where m.workflow_id = p_workflow and m.step is not null;
    insert into dbos.workflow_input (workflow_uuid, inputs) values (p_workflow, p_input)
    on conflict (workflow_uuid) do update set inputs = excluded.inputs;
    perform workflow_coordination.record_step(p_executor, p_application, p_workflow, 0, p_name, p_output, '');
    -- As with a wait, the claim does not count as an attempt, and a probation ends. In addition,
    -- the new history starts with all its attempts.
    perform workflow_coordination.suspend_workflow(p_executor, p_workflow, 0, '', '', '', '', null);
    update dbos.workflow_status w set status = 'ENQUEUED', delay_until_epoch_ms = null, recovery_attempts = 0, serialization = 'DBOS_JSON'
     where w.workflow_uuid = p_workflow;
    if p_current then
        update dbos.workflow_status w set application_version = v from workflow_coordination.current_version() v
         where w.workflow_uuid = p_workflow and v is not null
           and (select bool_or(w.name = any (e.workflows)) from workflow_coordination.serving_workers() s
                  join workflow_coordination.executor e using (executor_id) where s.version = v) is not false;
    end if;
    return '';
end
$$;

-- Only workers from before schema version 10 call this form.
create or replace function workflow_coordination.continue_workflow(p_executor text, p_application text, p_workflow text, p_input text,
    p_name text, p_output text) returns text
language sql security definer set search_path = pg_catalog, pg_temp as $$
    select workflow_coordination.continue_workflow(p_executor, p_application, p_workflow, p_input, p_name, p_output, false)
$$;
