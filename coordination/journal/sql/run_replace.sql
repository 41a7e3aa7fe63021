-- Submissions with a key, which replace the workflow with that key if it has not begun. The key is
-- kept as the SDK's deduplication ID, and is removed by the first claim. The SDK's debouncer is not
-- used, because it cannot replace a workflow that waits for a slot.

-- A replacement that has not committed. The workflow's row is changed only at the commit, because
-- every claim from its queue would contend with the lock. No row outlives its transaction.
create table if not exists workflow_coordination.replacement (
    replacement_id bigint generated always as identity primary key,
    holder text not null,
    deduplication_id text not null,
    version text,
    input text not null,
    options jsonb not null
);

-- submit_or_replace takes the arguments of submit_workflow, and a key that applies to one queue and
-- one name. id is the workflow that the outcome refers to, which is one of:
--
--   - added: no workflow with the key was waiting.
--   - replaced: one was. At the commit it gets this version, input and options.
--   - duplicate: nothing has changed, because p_id belongs to any other workflow of this name.
--   - in_use or refused: nothing has changed, for the reasons for which add_workflow returns null or false.
create or replace function workflow_coordination.submit_or_replace(
    p_application text, p_version text, p_queue text, p_name text, p_id text,
    p_input json, p_options jsonb, p_key text, out outcome text, out id text)
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off
set lock_timeout = '5s' as $$
declare
    -- A digest, because a key may contain user data and the reader's login can see the column.
    digest constant text := 'kesita-key/'
        || encode(sha256(convert_to(json_build_array(p_name, p_key)::text, 'UTF8')), 'hex');
    due constant bigint := p_options ->> 'due';
    deadline constant bigint := p_options ->> 'deadline';
    holder text;
    known boolean;
    called_off boolean;
begin
    if not exists (select from workflow_coordination.application a where a.application_name = p_application) then
        raise exception 'database belongs to another application' using errcode = 'KF006';
    end if;
    id := p_id;
    if not workflow_coordination.acceptable(array[coalesce(p_version, 'current'), p_queue, p_name, p_id,
                                                  coalesce(p_options ->> 'partition', 'none')], p_input)
       or (p_options ->> 'priority')::integer < 0 or least(due, deadline) <= 0 or greatest(due, deadline) > 1e14
       or (octet_length(p_key) between 1 and 500) is not true then
        outcome := 'refused';
        return;
    end if;
    for try in 1 .. 10 loop
        select (select w.workflow_uuid from dbos.workflow_status w
                 where w.queue_name = p_queue and w.deduplication_id = digest),
               (select w.name is not distinct from p_name from dbos.workflow_status w where w.workflow_uuid = p_id)
                   into holder, known;
        called_off := holder is not null and exists (select from workflow_coordination.notice n
            where n.due = '-infinity' and n.cancel and n.workflow_id = holder);
        if known is not null and (holder is distinct from p_id or called_off) then
            outcome := case when known then 'duplicate' else 'in_use' end;
            return;
        elsif called_off then
            -- The caller has cancelled it, so a replacement could never commit. This is the only
            -- case in which a client locks a workflow before its commit.
            update dbos.workflow_status w set deduplication_id = null where w.workflow_uuid = holder;
        elsif holder is not null then
            insert into workflow_coordination.replacement (holder, deduplication_id, version, input, options)
            values (holder, digest, p_version, workflow_coordination.encoded(p_input), coalesce(p_options, '{}'));
            select 'replaced', holder into outcome, id;
            return;
        end if;
        begin
            perform workflow_coordination.add_workflow(p_application, p_version, p_queue, p_name, p_id, p_input,
                                                       p_options, null);
            -- If another transaction has just added this ID, the next round decides.
            update dbos.workflow_status w set deduplication_id = digest
             where w.workflow_uuid = p_id and ((w.name, w.queue_name, w.executor_id) = (p_name, p_queue, '')
                                               and w.deduplication_id is null) is true
               and (select i.inputs = workflow_coordination.encoded(p_input) from dbos.workflow_input i
                     where i.workflow_uuid = p_id);
            if found then
                outcome := 'added';
                return;
            end if;
        exception when unique_violation then
            null; -- another transaction has just committed this key
        end;
    end loop;
    -- An old snapshot hides it.
    raise serialization_failure using message = 'another transaction has submitted this key';
end
$$;

-- replace_at_commit is a deferred trigger that carries a replacement out. If the workflow has begun
-- or was cancelled in the meantime, the commit fails, because the caller was told otherwise.
-- Locks: the workflow's row.
create or replace function workflow_coordination.replace_at_commit() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off
set lock_timeout = '5s' as $$
declare
    due constant bigint := new.options ->> 'due';
    deadline constant bigint := new.options ->> 'deadline';
begin
    delete from workflow_coordination.replacement r where r.replacement_id = new.replacement_id;
    update dbos.workflow_status w
       set status = case when due is null then 'ENQUEUED' else 'DELAYED' end,
           updated_at = extract(epoch from clock_timestamp()) * 1000,
           delay_until_epoch_ms = case when due is not null then least(due, deadline) end,
           workflow_deadline_epoch_ms = deadline,
           application_version = coalesce(new.version, workflow_coordination.current_version()),
           priority = coalesce(new.options ->> 'priority', '0')::integer,
           queue_partition_key = coalesce(new.options ->> 'partition', (
               select '-' from dbos.queues q where q.name = w.queue_name and q.partition_queue))
     where w.workflow_uuid = new.holder and (w.deduplication_id = new.deduplication_id) is true;
    if not found then
        raise serialization_failure using message = 'the workflow that was to be replaced is no longer waiting',
            constraint = 'replace_at_commit';
    end if;
    update dbos.workflow_input i set inputs = new.input where i.workflow_uuid = new.holder;
    insert into workflow_coordination.notice (workflow_id, due) select new.holder, to_timestamp(deadline / 1000.0)
        where deadline is not null;
    return null;
end
$$;

-- release_key is a trigger that removes the key from a workflow that is claimed.
create or replace function workflow_coordination.release_key() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp as $$
begin
    if new.status = 'PENDING' then
        new.deduplication_id := null;
    end if;
    return new;
end
$$;
