-- All triggers of the journal, except the guards of the fence; see install_catalog.sql for those. None depends on
-- the order in which they fire, and only workflow_claim can skip a row.

-- install_triggers creates or enables the triggers that are missing or disabled, and returns their names. With
-- p_only, it considers only that one. To change a trigger, give it a new name and drop the old one.
-- Locks: SHARE ROW EXCLUSIVE on each table that lacks a trigger, and no other.
create or replace function workflow_coordination.install_triggers(p_only text default null) returns text[]
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    workflows constant text := 'dbos.workflow_status';
    claim constant text := $c$old.status = 'ENQUEUED' and new.status = 'PENDING'$c$;
    one record;
    enabled "char";
    installed text[] := '{}';
begin
    -- The kind deferred fires at the commit. The kind always also fires in a session whose role is replica.
    for one in select * from (values
        ('workflow_claim', 'plain', 'before update of status', workflows, 'decide_claim', claim),
        ('workflow_claim_counter', 'always', 'after update', workflows, 'count_claim', claim),
        ('workflow_key', 'plain', 'before update of status', workflows, 'release_key',
            $c$old.deduplication_id like 'kesita-key/%'$c$),
        ('workflow_admitted', 'plain', 'before update of status', workflows, 'end_admission',
            $c$old.priority < 0$c$),
        ('workflow_returned', 'plain', 'after update of status', workflows, 'request_handover',
            $c$new.status = 'ENQUEUED' and old.status not in ('ENQUEUED', 'DELAYED', 'SUSPENDED')$c$),
        ('workflow_cancelled', 'plain', 'after update of status', workflows, 'note_cancelled',
            $c$(old.status = 'CANCELLED') <> (new.status = 'CANCELLED')$c$),
        ('workflow_end_notice', 'plain', 'after update of status', workflows, 'notice_end',
            $c$new.class_name = 'Definition' and (new.status = 'CANCELLED'
              or new.parent_workflow_id is not null and new.status in ('SUCCESS', 'ERROR'))$c$),
        ('workflow_sdk_child', 'plain', 'before insert', workflows, 'name_sdk_child',
            $c$new.parent_workflow_id is not null and coalesce(new.config_name, '') = ''
              and new.status in ('ENQUEUED', 'DELAYED')$c$),
        ('workflow_deleted', 'plain', 'after delete', workflows, 'note_deleted',
            $c$old.class_name = 'Definition'$c$),
        ('announce_work', 'deferred', 'after insert or update of status', workflows, 'announce_work',
            $c$new.status = 'ENQUEUED' and new.queue_name not like 'kesita-probe-%'$c$),
        ('announce_end', 'deferred', 'after update of status', workflows, 'announce_end',
            $c$new.status in ('SUCCESS', 'ERROR', 'CANCELLED')$c$),
        ('workflow_sdk_message', 'plain', 'before insert', 'dbos.notifications', 'notice_sdk_message',
            $c$new.message_uuid not like 'kesita-moved/%' and new.topic is not null$c$),
        ('workflow_sdk_timer', 'plain', 'after insert', 'dbos.operation_outputs', 'notice_sdk_timer',
            $c$new.function_name = 'DBOS.sleep'$c$),
        ('workflow_shared_child', 'plain', 'after insert', 'dbos.operation_outputs', 'note_sdk_child',
            $c$new.child_workflow_id is not null$c$),
        -- This notice wakes the workflows that wait for the event.
        ('workflow_event_notice', 'plain', 'after insert', 'dbos.workflow_events', 'notice_end', null),
        ('attend_at_commit', 'deferred', 'after insert', 'workflow_coordination.notice', 'attend_at_commit',
            $c$new.due = '-infinity'$c$),
        ('check_receiver', 'deferred', 'after insert', 'workflow_coordination.message', 'check_receiver',
            $c$new.step is null$c$),
        ('replace_at_commit', 'deferred', 'after insert', 'workflow_coordination.replacement', 'replace_at_commit',
            null)
    ) list (name, kind, event, relation, function, condition) where list.name = coalesce(p_only, list.name)
    loop
        select t.tgenabled into enabled from pg_trigger t
         where t.tgrelid = one.relation::regclass and t.tgname = one.name
           and t.tgfoid = format('workflow_coordination.%I()', one.function)::regprocedure;
        continue when enabled = 'A' or enabled = 'O' and one.kind <> 'always';
        if enabled is null or one.kind <> 'deferred' then -- a deferred trigger cannot be replaced
            execute format('create %s trigger %I %s on %s %s for each row %s'
                           ' execute function workflow_coordination.%I()',
                case one.kind when 'deferred' then 'constraint' else 'or replace' end, one.name, one.event,
                one.relation, case one.kind when 'deferred' then 'initially deferred' end,
                'when (' || one.condition || ')', one.function);
        end if;
        execute format('alter table %s enable %s trigger %I',
            one.relation, case one.kind when 'always' then 'always' end, one.name);
        installed := installed || one.name;
    end loop;
    return installed;
end
$$;

-- Before schema version 11, each rule of decide_claim had its own trigger, which is dropped with its function.
drop function if exists workflow_coordination.skip_paused(), workflow_coordination.yield_to_priority(),
    workflow_coordination.await_move(), workflow_coordination.await_handover(), workflow_coordination.admit_start(),
    workflow_coordination.needs_admission, workflow_coordination.install_claim_counter cascade;

do $$
declare
    installed constant text[] := workflow_coordination.install_triggers();
begin
    if 'workflow_shared_child' = any (installed) then -- the checkpoints that were written without it are read once
        insert into workflow_coordination.shared_child
        select w.workflow_uuid, o.child_workflow_id
          from dbos.workflow_status w, lateral (
               select child_workflow_id from dbos.operation_outputs where workflow_uuid = w.workflow_uuid offset 0) o
         where (w.status in ('ENQUEUED', 'PENDING') or w.status = 'DELAYED'
                or w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')
           and w.class_name is distinct from 'Definition' and o.child_workflow_id is not null
           and (select c.parent_workflow_id is distinct from w.workflow_uuid from dbos.workflow_status c
                 where c.workflow_uuid = o.child_workflow_id)
        on conflict do nothing;
    end if;
end
$$;
