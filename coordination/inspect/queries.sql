-- The checks of kesita doctor that do not read the journal, and the statements that test the fence
-- with executors that exist in only one transaction.

-- name: place
-- The database's name, its application and its schema version. Older schemas lack the column
-- legacy_rights.
select current_database()::text, pg_postmaster_start_time(), a.application_name, a.schema_version,
       coalesce((to_jsonb(a) ->> 'legacy_rights')::boolean, false), clock_timestamp()
  from workflow_coordination.application a

-- name: before_checks
-- The checks only read, so one savepoint serves all of them. It remains valid after a rollback to
-- it.
savepoint checks

-- name: after_failed_check
rollback to savepoint checks

-- name: faults
-- Every hole through which a worker could write without a valid lease.
select f.kind, f.object, f.detail from workflow_coordination.faults() f order by f.kind, f.object, f.detail

-- name: functions
-- The bodies of the installed coordination functions.
select p.proname::text, p.prosrc from pg_proc p where p.pronamespace = 'workflow_coordination'::regnamespace

-- name: publications
-- The publications for logical replication that include the coordination schema.
select array(select distinct quote_ident(p.pubname) from pg_publication_tables p
              where p.schemaname = 'workflow_coordination' order by 1)

-- name: session
-- What the server knows about the worker's session.
select session_login::text, is_worker, executor_id from workflow_coordination.identity()

-- name: leave_out
-- The tables that try_writes skips.
select set_config('kesita.unfenced', coalesce($1::text[], '{}')::text, true)

-- name: try_writes
-- Tries every kind of write on every table that this login may write, and stores the outcomes in a
-- setting, from which the query "answers" reads them. Of the partitions it tries only the 100 newest,
-- because thousands would exceed the statement timeout. faults() checks the guards of all.
--
-- Each statement fires the triggers but touches no row, whatever the guard does. An exception then
-- releases its locks; KF000 means that the write was admitted. TRUNCATE is left out, because it
-- would lock the whole table before the guard could refuse it.
do $$
declare
    attempt record;
    answers jsonb[] := '{}';
begin
    for attempt in
        with place as (
            select c.oid, c.oid::regclass::text as name from pg_class c join pg_namespace n on n.oid = c.relnamespace
             where c.relkind in ('r', 'p', 'f') and n.nspname not like 'pg\_%'
               and n.nspname not in ('information_schema', 'workflow_coordination')
               and has_schema_privilege(n.oid, 'USAGE')
               and format('%I.%I', n.nspname, c.relname) <> all (current_setting('kesita.unfenced')::text[])
               and c.oid not in (
                       select i.inhrelid from pg_inherits i join pg_class p
                              on p.oid = i.inhrelid and p.relkind in ('r', 'p', 'f') order by 1 desc offset 100)
        ), field as (
            select p.oid, p.name, a.attnum, quote_ident(a.attname) as field,
                   format_type(a.atttypid, a.atttypmod) as type,
                   a.attgenerated = '' and a.attidentity <> 'a' as free
              from place p join pg_attribute a on a.attrelid = p.oid and a.attnum > 0 and not a.attisdropped
        )
        select name, write, statement from (
            (select distinct on (oid) name, 'insert' as write,
                    format('insert into %s (%s) select null::%s where false', name, field, type) as statement
               from field where free and has_column_privilege(oid, attnum, 'INSERT') order by oid, attnum)
            union all
            (select distinct on (oid) name, 'update', format('update %s set %s = default where false', name, field)
               from field where has_column_privilege(oid, attnum, 'UPDATE') order by oid, attnum)
            union all
            select name, 'delete', format('delete from %s where false', name) from place
             where has_table_privilege(oid, 'DELETE')) w
         order by name, write
    loop
        begin
            execute attempt.statement;
            raise sqlstate 'KF000';
        exception when others then
            answers := array_append(answers, jsonb_build_object('table', attempt.name, 'kind', attempt.write, 'code',
                                                                sqlstate, 'message', sqlerrm));
        end;
    end loop;
    perform set_config('kesita.answers', to_jsonb(answers)::text, true);
end
$$

-- name: answers
select a."table", a.kind, a.code, a.message
  from jsonb_to_recordset(current_setting('kesita.answers')::jsonb) as a ("table" text, kind text, code text,
                                                                          message text)

-- name: identify
select set_config('kesita.executor_id', $1, true)

-- name: register
select workflow_coordination.register_executor($1, $2, 'kesita-doctor', $3, $4, 'doctor', 'doctor')

-- name: release
select workflow_coordination.release_executor($1)

-- name: expire
-- Waits until the lease has expired.
select pg_sleep_until(e.expires_at), e.expires_at < clock_timestamp() from workflow_coordination.executor e
 where e.executor_id = $1

-- name: revoke
select outcome = 'recovered' from workflow_coordination.recover_executor($1, $2, 4, 100)

-- name: without_fenced_pool
-- The live executors that have said that they have no fenced pool, if the application has tables. Older schemas
-- lack the column. $1 is the journal's schema.
select array(select e.executor_id::text from workflow_coordination.executor e
              where e.state = 'active' and e.expires_at > clock_timestamp() and to_jsonb(e) -> 'fenced_pool' = 'false'
                and exists (select from pg_class c join pg_namespace n on n.oid = c.relnamespace
                             where c.relkind in ('r', 'p') and n.nspname not like 'pg\_%'
                               and n.nspname not in ('information_schema', 'workflow_coordination', $1)
                               and not exists (select from pg_depend d
                                       where d.classid = 'pg_class'::regclass and d.objid = c.oid and d.deptype = 'e'))
              order by 1)

-- name: unendable_logins
-- The logins of live workers' sessions that the schema's owner may not end. The condition is that of may_end(), which
-- older schemas lack, and which not every login may call.
select array(
    select distinct l.rolname::text
      from workflow_coordination.executor e
      join pg_stat_activity s on s.application_name = 'kesita:' || e.executor_id
      join pg_roles l on l.oid = s.usesysid
      join pg_roles o on o.oid = (select n.nspowner from pg_namespace n where n.nspname = 'workflow_coordination')
     where e.state = 'active' and e.expires_at > clock_timestamp() and not o.rolsuper
       and not (has_function_privilege(o.oid, 'pg_terminate_backend(integer, bigint)', 'execute') and not l.rolsuper
                and (pg_has_role(o.oid, l.oid, 'usage') or pg_has_role(o.oid, 'pg_signal_backend', 'usage')))
     order by 1)

-- name: guarded
select count(*) from pg_trigger t where t.tgname = 'workflow_lease_guard'

-- name: begin_writing
-- Makes the session's transaction one that could commit writes, and describes it.
select pg_backend_pid(), workflow_coordination.session_start(), pg_current_xact_id()::text

-- name: admit_other
-- Registers the executor $1 with a lease of $3 ms, and admits the session $4 for it. This is one statement, so that the
-- lease lasts.
select workflow_coordination.register_executor($1, $2, 'kesita-doctor', $3::bigint, $3::bigint - 1, 'doctor', 'doctor'),
       workflow_coordination.record_session($1, $4, $5, false)

-- name: admits_sessions
select set_config('kesita.admits_sessions', 'on', true)

-- name: admit
select workflow_coordination.admit_session($1, workflow_coordination.session_start(), false)

-- name: end_other
-- As a peer does when the schema's owner may not end the session.
select pg_terminate_backend($1) from set_config('role', 'none', true)

-- name: rolled_back
select pg_xact_status($1::text::xid8) = 'aborted'
