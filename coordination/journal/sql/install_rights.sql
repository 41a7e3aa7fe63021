-- The privileges that a service's migrations give its logins, written as in a GRANT statement. They
-- are kept in a table because migrations do not know the names of the logins, and so that the
-- migration of an older release does not revoke what a newer one granted.
--
-- The row ('api', 'workflows', 'none') withholds the functions of workflow.Client, which can act on
-- every workflow. It is for a service whose own functions check who may act.
create table if not exists workflow_coordination.allowed (
    login text check (login in ('worker', 'api', 'reader')),
    object text,
    privileges text not null,
    primary key (login, object)
);

-- own_objects rewrites the object of a GRANT. It replaces "all tables in schema ...", and the same for
-- sequences and routines, by a list of those that the caller owns, without p_except. Privileges on
-- the others are not ours to change, and trying can be an error. It returns null if none is left.
create or replace function workflow_coordination.own_objects(p_object text, p_except oid[]) returns text
language sql stable set search_path = pg_catalog, pg_temp as $$
    select case when m is null then p_object else (
        select o.kind || ' ' || string_agg(o.name, ', ')
          from (select c.oid, case c.relkind when 'S' then 'sequence' else 'table' end, c.oid::regclass::text,
                       c.relnamespace, c.relowner
                  from pg_class c where c.relkind in ('r', 'p', 'v', 'm', 'f', 'S')
                union all
                select p.oid, 'routine', p.oid::regprocedure::text, p.pronamespace, p.proowner
                  from pg_proc p) o (oid, kind, name, schema, owner)
         where o.kind = lower(m[1]) and pg_has_role(o.owner, 'USAGE') and o.oid not in (select unnest(p_except))
           and o.schema in (select s[1]::regnamespace from regexp_matches(m[2], '(?:"[^"]*")+|[^\s,]+', 'g') s)
         group by o.kind) end
      from regexp_match(p_object, '^\s*all\s+(table|sequence|routine)s\s+in\s+schema\s+(.+)', 'i') m
$$;

-- grant_rights gives a service's worker, API and reader logins the privileges that they need, and
-- revokes all others from the API and the reader. While application.legacy_rights is set, those two
-- keep their existing table privileges, but get no additional ones on new tables. A worker owns
-- nothing, has no TRIGGER privilege, and cannot write to the registry.
--
-- It first guards new partitions. A worker gets no privilege on one that is still unguarded, and needs
-- none to write through the parent. A partition that another session is altering keeps its privileges,
-- because a GRANT would wait for that session.
--
-- Every migration calls it before committing, including the migration of an older release.
create or replace function workflow_coordination.grant_rights(p_schema text, p_worker text, p_api text, p_reader text)
returns void
language plpgsql set search_path = pg_catalog, pg_temp as $$
declare
    statement text;
    -- A service without tables has no schema of its own.
    own constant text := (select quote_ident(n.nspname) || ', ' from pg_namespace n where n.nspname = p_schema);
    busy oid[];
    withheld oid[];
begin
    perform workflow_coordination.guard_partitions();
    busy := array(select x.relation from workflow_coordination.excused_tables() x where not x.exempt and x.relation in (
        select l.relation from pg_locks l join pg_database d on d.oid = l.database and d.datname = current_database()
         where l.granted and l.mode in ('ShareLock', 'ShareRowExclusiveLock', 'AccessExclusiveLock')
           and l.pid is distinct from pg_backend_pid()));
    withheld := busy || array(select x.relation from workflow_coordination.excused_tables() x
                               where not x.exempt and not workflow_coordination.is_guarded(x.relation));
    if (select a.legacy_rights from workflow_coordination.application a) then
        execute format('revoke all on all routines in schema workflow_coordination from %I, %I', p_api, p_reader);
    else
        foreach statement in array array['schema', 'all tables in schema', 'all sequences in schema',
                                         'all routines in schema'] loop
            statement := workflow_coordination.own_objects(format('%s %s dbos, workflow_coordination', statement, own),
                                                           busy);
            continue when statement is null;
            execute format('revoke all on %s from %I, %I', statement, p_api, p_reader);
        end loop;
    end if;
    for statement in
        with login (name, kind) as (values (p_worker, 'worker'), (p_api, 'api'), (p_reader, 'reader')),
             place (name) as (select n.nspname from pg_namespace n
                               where n.nspname in (p_schema, 'dbos', 'workflow_coordination'))
        select format('grant connect on database %I to %I', current_database(), l.name) from login l
        union all
        select format('grant usage on schema %I to %I', p.name, l.name) from login l, place p
         where (l.kind, p.name) <> ('api', 'dbos')
        union all
        select format('grant select, insert, update, delete on %1$s to %2$I;'
            'revoke insert, update, delete on dbos.%5$I, dbos.%6$I from %2$I;'
            'grant select on all tables in schema workflow_coordination to %2$I, %4$I;'
            'grant select on workflow_coordination.application to %3$I;'
            'grant select (application_version, state, expires_at) on workflow_coordination.executor to %3$I;'
            'revoke select on workflow_coordination.message from %4$I',
            workflow_coordination.own_objects(format('all tables in schema %s dbos', own), withheld), p_worker, p_api,
            p_reader, 'dbos_migrations', 'event_dispatch_kv')
        union all
        select format('revoke select on %1$s from %2$I; grant select (%3$s) on %1$s to %2$I',
                      a.attrelid::regclass, p_reader, string_agg(quote_ident(a.attname), ', '))
          from pg_attribute a
         where a.attrelid = any ('{workflow_coordination.wait, workflow_coordination.slow_step}'::regclass[])
           and a.attnum > 0 and not a.attisdropped and a.attname <> 'error'
         group by a.attrelid
        union all
        select format('grant usage, select on %s to %I', o, p_worker)
          from workflow_coordination.own_objects(format('all sequences in schema %s dbos', own), '{}') o
         where o is not null
        union all
        select format('grant select (%s) on %s to %I', s.columns, s.relation, p_reader)
          from workflow_coordination.journal_states() s
        union all
        select format('grant %s on %s to %I', a.privileges, o, l.name)
          from login l join workflow_coordination.allowed a on a.login = l.kind,
               workflow_coordination.own_objects(a.object, case l.kind when 'worker' then withheld else busy end) o
         where a.privileges <> 'none' and o is not null
        union all
        select format('grant execute on function %s to %I', f.oid::regprocedure::text, l.name)
          from login l, lateral (
            select p.oid from pg_proc p
             where p.pronamespace = 'workflow_coordination'::regnamespace
               and (p.proname in ('journal_catalog', 'identity', 'faults', 'probe_queue', 'open_transactions',
                                  'executor_of', 'blocker_of', 'data_sources',
                        'current_version', 'takes_new_work')
                    or l.kind <> 'api' and p.proname in ('step_failures', 'failure_reasons', 'sleep_ends',
                                                         'unendable_sessions', 'multixact_members',
                        'retry_candidates', 'retrying_steps', 'shown_errors', 'has_only_panicked', 'failing_workflows',
                        'unread_messages', 'start_limits')
                    or l.kind <> 'reader' and p.proname in ('submit_workflow', 'send_message', 'send_message_once',
                           'cancel_workflow', 'list_workflows', 'read_result', 'read_events',
                        'submit_or_replace', 'read_outcome', 'list_versions', 'list_sdk_workflows')
                       and not exists (select from workflow_coordination.allowed a
                                        where (a.login, a.object, a.privileges) = (l.kind, 'workflows', 'none'))
                    or l.kind = 'worker'
                   and p.proname in ('register_executor', 'renew_executor', 'release_executor', 'check_lease',
                        'note_service', 'note_sdk_workflows', 'note_closures', 'await_turn', 'keep_turn',
                        'is_queue_full', 'note_phase', 'look_at_peers', 'recover_vanished',
                        'rejoin_executor', 'replace_restart_mark', 'check_runs', 'note_silence', 'quiet_sessions',
                        'hear_peers', 'expire_silent',
                        'lost_sessions', 'blocking_executors', 'end_sessions', 'verify_guards',
                        'install_journal_guards', 'guard_partitions', 'recovery_candidates', 'note_executor',
                        'recover_executor', 'remove_probe', 'return_set_aside', 'own_claims', 'return_claim',
                        'observe_queues', 'limit_queues',
                        'note_failure', 'note_slow_steps', 'note_waits', 'note_attempt_limits', 'wake_sleepers',
                        'next_due',
                        'park_misfit', 'history_mark', 'move_to_version', 'accept_handovers', 'take_handovers',
                        'confirm_handovers', 'hand_back',
                        'has_successor', 'note_sdk_process', 'note_moves',
                        'read_past', 'read_history', 'read_checkpoints', 'parts', 'stored', 'finish_workflow',
                        'continue_workflow', 'record_step', 'raise_unrecorded',
                        'read_histories', 'record_steps', 'finish_workflows', 'pause_step', 'await_children',
                        'start_workflow', 'set_event', 'take_answer', 'suspend_workflow', 'attend_notices',
                        'pass_schedule', 'declare_executor', 'declare_role',
                        'pass_named_schedule', 'define_schedules', 'close_topic', 'search_unread',
                        'declare_failure_settings', 'limits_open', 'startable_partitions',
                        'adopt_exhausted', 'take_unsignalled', 'take_unsettled', 'note_settled', 'retire_workflows'))) f
    loop
        execute statement;
    end loop;
    update workflow_coordination.application set granted = schema_version where granted <> schema_version;
end
$$;

-- PUBLIC may execute new functions by default. This revokes that for all of them, because this file
-- is installed last.
revoke all on all functions in schema workflow_coordination from public;
