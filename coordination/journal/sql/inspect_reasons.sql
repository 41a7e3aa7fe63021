-- What the reader's login may know of data that it cannot read: which step of a workflow failed,
-- which workflows failed for the same reason, and when a sleep ends.
--
-- The first two follow from the texts of errors. Nothing that is computed from a text leaves these
-- functions, not even a hash, which could be guessed. A reason is identified by the ID of a workflow
-- that failed for it. The functions that the reader may call take no text to compare with, and raise
-- no error that quotes one.
--
-- Nothing is stored. A failure therefore costs a worker nothing, and it does not matter which API
-- or which release recorded it.

-- gob_number reads the unsigned integer at an offset of a stream of Go's encoding/gob, and returns
-- it together with the offset after it.
create or replace function workflow_coordination.gob_number(p_stream bytea, p_at integer) returns integer[]
language plpgsql immutable set search_path = pg_catalog, pg_temp as $$
declare
    first constant integer := get_byte(p_stream, p_at);
    number bigint := 0;
begin
    if first < 128 then
        return array[first, p_at + 1];
    end if;
    for i in 1 .. 256 - first loop
        number := least(number * 256 + get_byte(p_stream, p_at + i), 1000000000); -- only lengths matter
    end loop;
    return array[number, p_at + 257 - first];
end
$$;

-- error_text returns the text of a stored error. The SDK stores an error as a gob in base64 if its
-- type is registered, and otherwise as text. The errors of Kesita and of the SDK have their text in
-- their first field. For any other type, the result is its name and the strings among its fields.
--
-- Binary data in a field is taken for many small fields, so both loops have a limit.
create or replace function workflow_coordination.error_text(p_stored text) returns text
language plpgsql immutable set search_path = pg_catalog, pg_temp as $$
declare
    stream bytea;
    read integer[];
    start integer := 0;
    at integer := 0;
    type_name text;
    field bytea;
    fields text := '';
    most constant integer := 64;
begin
    if length(p_stored) % 4 <> 0 or strpos(p_stored, ' ') > 0 then
        return p_stored;
    end if;
    begin
        stream := decode(p_stored, 'base64');
        read := workflow_coordination.gob_number(stream, (workflow_coordination.gob_number(stream, 0))[2] + 2);
        type_name := encode(substring(stream from read[2] + 1 for read[1]), 'escape');
        for i in 1 .. most loop -- the last message holds the value, and the others describe types
            exit when at >= length(stream);
            start := at;
            read := workflow_coordination.gob_number(stream, at);
            at := read[1] + read[2];
        end loop;
        if at <> length(stream) then
            return p_stored;
        end if;
        at := case when start = 0 then (workflow_coordination.gob_number(stream, 0))[2] + 3 + length(type_name)
                   else (workflow_coordination.gob_number(stream, start))[2] end;
        -- Past the type and the size.
        at := (workflow_coordination.gob_number(stream, (workflow_coordination.gob_number(stream, at))[2]))[2];
        for i in 1 .. most loop
            exit when at >= length(stream) - 1;
            read := workflow_coordination.gob_number(stream, at + 1);
            field := substring(stream from read[2] + 1 for read[1]);
            if type_name in ('*workflow.Failure', '*dbos.DBOSError') then
                return convert_from(field, 'UTF8');
            end if;
            at := read[2];
            -- Otherwise the field is a number.
            if length(field) = read[1] and encode(substring(field for 2000), 'escape') !~ '[\x01-\x08]|\\000' then
                fields := fields || ' ' || convert_from(field, 'UTF8');
                at := at + read[1];
            end if;
        end loop;
        return type_name || fields;
    exception when others then -- it is not a gob, or not valid UTF-8
        return coalesce(ltrim(fields || ' ') || encode(substring(field for 2000), 'escape'), p_stored);
    end;
end
$$;

-- text_shape returns what is left of a text without the parts that differ between occurrences of
-- one fault. It removes, in the order of the pattern:
--
--   - e-mail addresses;
--   - words that contain a digit, which covers numbers, times, UUIDs and most other IDs;
--   - prefixed IDs without a digit, such as cus_NffrFeUfNVHhib;
--   - a single quoted word that follows a word, as in: no customer "alice".
--
-- It keeps the first HTTP status, SQLSTATE or name of a database object, because those tell faults
-- apart.
create or replace function workflow_coordination.text_shape(p_text text) returns text
language plpgsql immutable set search_path = pg_catalog, pg_temp as $$
declare
    head constant text collate "C" := left(p_text, 2000);
begin
    return left(regexp_replace(head,
                    '(?:[ -/:-@[-`{-~\n]*(?:[\w.+-]+@[\w.-]+|[\w-]*\d[\w-]*|[a-z]+_[a-z]*[A-Z][A-Za-z]{7,})[ -/:-@[-`{-~\n]*)+'
                    '|[a-z] (?:"[^" ]*"|''[^'' ]*'')', ' ', 'g'), 600)
        || coalesce(substring(head
            from '(?:HTTP|http|[Ss]tatus|[Cc]ode|answered)[ :=]+[1-5]\d\d\M|SQLSTATE \w{5}|(?:relation|constraint|column) "[^"]*"'), '');
end
$$;

-- failed_step returns the step at which a failed workflow failed, or nulls if its own code did.
-- That is the step that the worker recorded. For a plain DBOS workflow none is recorded, so it is the
-- latest step whose error is a part of p_error, or else the last step if that failed. The timer that
-- follows a wait of the SDK does not count as a step. Only the last 50 steps are searched.
create or replace function workflow_coordination.failed_step(
    p_workflow text, p_error text, out number integer, out name text)
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
    one record;
begin
    select f.step_number, f.step into number, name from workflow_coordination.failure f
     where f.workflow_id = p_workflow and f.step_number is not null;
    if found then
        return;
    end if;
    for one in select * from (
            select o.function_id, o.function_name, o.error, row_number() over (order by o.function_id desc) as place
                                from dbos.operation_outputs o where o.workflow_uuid = p_workflow
                               order by o.function_id desc limit 50) recent
                where recent.error <> ''
    loop
        if one.place = 1 or one.place = 2 and one.function_name in ('DBOS.recv', 'DBOS.getEvent')
           and number is null then
            number := one.function_id;
            name := one.function_name;
        end if;
        if strpos(p_error, left(workflow_coordination.error_text(one.error), 2000)) > 0 then
            number := one.function_id;
            name := one.function_name;
            return;
        end if;
    end loop;
end
$$;

-- workflow_error returns the text of the error of a workflow, or null if it has not failed. Older
-- releases of the SDK kept the error in workflow_status.
create or replace function workflow_coordination.workflow_error(p_workflow text) returns text
language plpgsql stable set search_path = pg_catalog, pg_temp as $$
declare
    stored text;
begin
    select coalesce((select o.error from dbos.workflow_output o where o.workflow_uuid = p_workflow), w.error, '')
      into stored
      from dbos.workflow_status w where w.workflow_uuid = p_workflow and (w.status = 'ERROR') is true;
    return workflow_coordination.error_text(stored);
end
$$;

-- step_failures returns the steps of a workflow that ended with an error. fatal marks the step at
-- which the workflow failed.
create or replace function workflow_coordination.step_failures(p_workflow text)
returns table (number integer, name text, fatal boolean)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set jit = off as $$
declare
    error_text constant text := workflow_coordination.workflow_error(p_workflow);
    last constant integer := case when error_text is not null
        then (workflow_coordination.failed_step(p_workflow, error_text)).number end;
begin
    return query select o.function_id, o.function_name, (o.function_id = last) is true
                   from dbos.operation_outputs o where o.workflow_uuid = p_workflow and o.error <> '';
end
$$;

-- failure_reasons returns those of the given workflows that have failed, timed out or only panicked. Those with the same
-- reason get the same value of same_as, which is the first of them in p_workflows. They have the same
-- reason if they have the same name, and the same shape of their step's name, fault and error.
create or replace function workflow_coordination.failure_reasons(p_workflows text[])
returns table (workflow_id text, step text, fault text, same_as text)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set jit = off as $$
begin
    return query
    with failed as materialized (
        select i.id, i.place, workflow_coordination.workflow_error(i.id) as error
          from unnest(p_workflows) with ordinality i (id, place)
    ), described as materialized (
        select d.id, d.place, d.error, coalesce(s.name, '') as step,
               (select w.name from dbos.workflow_status w where w.workflow_uuid = d.id) as name,
               coalesce((select f.fault from workflow_coordination.failure f where f.workflow_id = d.id), '') as fault
          from failed d, workflow_coordination.failed_step(d.id, d.error) s where d.error is not null
        union all
        select d.id, d.place, '', f.step, (select w.name from dbos.workflow_status w where w.workflow_uuid = d.id),
               f.fault
          from failed d, lateral (select * from workflow_coordination.failure p where p.workflow_id = d.id offset 0) f
         where d.error is null and workflow_coordination.has_only_panicked(d.id)
        union all
        select d.id, d.place, '', '', w.name, 'timed out'
          from failed d, lateral (select * from dbos.workflow_status where workflow_uuid = d.id offset 0) w
         where d.error is null
           and workflow_coordination.has_timed_out(w.status, w.completed_at, w.workflow_deadline_epoch_ms)
    )
    select d.id, d.step, d.fault, first_value(d.id) over (
               -- An ID of letters alone may also be an ordinary word, so it is not removed.
               partition by d.name, workflow_coordination.text_shape(concat_ws(' in ', d.step, d.fault,
                   case when d.id ~ '[-/_:.]' then replace(d.error, d.id, '0') else d.error end)) collate "C"
               order by d.place)
      from described d order by d.place;
end
$$;

-- sleep_ends returns when each workflow.Sleep of a workflow ends. The SDK's own sleeps have that time
-- in a column that the reader may see, but workflow.Sleep records it as the step's result.
create or replace function workflow_coordination.sleep_ends(p_workflow text)
returns table (number integer, until timestamptz)
language plpgsql stable security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off
set jit = off as $$
begin
    return query
    select s.function_id, to_timestamp(s.result::bigint / 1000.0)
      from (select o.function_id, encode(decode(o.output, 'base64'), 'escape') as result from dbos.operation_outputs o
             where o.workflow_uuid = p_workflow and o.function_name = 'DBOS.sleep'
               and o.started_at_epoch_ms = o.completed_at_epoch_ms
               and o.output ~ '^[A-Za-z0-9+/]{18}(==|[A-Za-z0-9+/]=)$' offset 0) s
     where s.result ~ '^\d{13,14}$';
end
$$;
