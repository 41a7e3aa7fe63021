-- The statements of Adopt and Undo. Those about the SDK's tables are in package journal.

-- name: try_turn
-- Become the one adoption of this database. The lock ends with the session, and leaves nothing behind. It is never waited for, because a
-- waiting statement has a snapshot, for which the SDK's concurrent index builds would wait in turn.
select pg_try_advisory_lock(1801810296, 0)

-- name: place
select current_database()::text, session_user::text, has_database_privilege(current_database(), 'create')

-- name: create_database
select format('create database %I', $1::text)

-- name: take_over
update workflow_coordination.application a set application_name = $1
 where a.application_name <> $1
   and not exists (select from workflow_coordination.executor e where e.state = 'active' and e.expires_at > clock_timestamp())

-- name: executors
select array(select e.executor_id::text from workflow_coordination.executor e)

-- name: unstoppable
-- If several logins have the rights of the owner or of the roles $1, those whose sessions the owner may not end. Superusers are left out,
-- because every server has one.
with owner (oid) as (
    select coalesce((select n.nspowner from pg_namespace n where n.nspname = 'workflow_coordination'), (select r.oid from pg_roles r where r.rolname = current_user))
), login as (
    select l.oid, l.rolname::text from pg_roles l
     where l.rolcanlogin and not l.rolsuper
       and exists (select from pg_roles w where (w.oid = (table owner) or w.rolname = any ($1::text[])) and pg_has_role(l.oid, w.oid, 'usage'))
)
select array(select l.rolname from login l, owner o
              where (select count(*) from login) > 1 and not pg_has_role(o.oid, l.oid, 'usage') and not pg_has_role(o.oid, 'pg_signal_backend', 'usage') order by 1)

-- name: note
-- From its commit on, workers can register. A database that has never had triggers, or has lost them, keeps the key sessions_only; see
-- coordination/lease/sql/earlier_guards.sql. Locks: the row, if it changes.
update workflow_coordination.application a set adoption = n.adoption, granted = a.schema_version
  from (select $1::jsonb || case when x.adoption ? 'sessions_only' is not false then '{"sessions_only": true}' else '{}' end::jsonb
          from workflow_coordination.application x) n (adoption)
 where (a.adoption, a.granted) is distinct from (n.adoption, a.schema_version)

-- name: grant
-- The statements that let the roles $1 be workers. An application's pools may have any login and assume any role, so every role may have
-- its session admitted, and may run the guards that workers of earlier releases need.
select 'grant usage on schema workflow_coordination to public; grant execute on function '
       || (select string_agg('workflow_coordination.' || name, ', ')
             from unnest(array['session_start', 'admit_session', 'guard_table', 'needs_guards', 'is_guarded', 'has_portable_guard', 'guard_write', 'admit_write']) name)
       || ' to public;' || coalesce(string_agg(format('grant select on all tables in schema workflow_coordination to %1$I; '
                                                      'grant execute on all functions in schema workflow_coordination to %1$I', r.rolname), '; '), '')
  from pg_roles r
 where r.rolname = any ($1::text[]) and not r.rolsuper and r.oid <> (select n.nspowner from pg_namespace n where n.nspname = 'workflow_coordination')

-- name: with_guards
-- The tables that have the triggers of an earlier release.
select array(select distinct format('%I.%I', n.nspname, c.relname) from pg_trigger t join pg_class c on c.oid = t.tgrelid join pg_namespace n on n.oid = c.relnamespace
              where t.tgname in ('workflow_lease_guard', 'workflow_row_guard') order by 1)

-- name: earlier_workers
-- The number of executors that need those triggers and are alive, and of those that were lost within the last $1 milliseconds. A frozen
-- process has a session, unless its takeover has ended it.
with earlier as (
    select e.state = 'active' and e.expires_at > clock_timestamp() or 'kesita:' || e.executor_id = any (array(select a.application_name from pg_stat_activity a)) as alive,
           e.state <> 'released' and coalesce(e.revoked_at, e.expires_at) > clock_timestamp() - $1::bigint * interval '1 ms' as lost
      from workflow_coordination.executor e where not e.admits_sessions
)
select count(*) filter (where alive), count(*) filter (where lost) from earlier

-- name: refuse_earlier_workers
-- Locks: the row, so it waits for such a worker that is just registering.
update workflow_coordination.application set adoption = adoption || '{"sessions_only": true}' where not adoption ? 'sessions_only'

-- name: drop_guards
-- The statements that take the triggers off the table $1, or no row if it has none or the login does not own it. The application's tables
-- may have another owner than the journal, so they run with the login's own role. They wait at most $2 milliseconds.
-- Locks: the table, ACCESS EXCLUSIVE.
select format('set local role none; set local lock_timeout = %s; ', $2::bigint) || string_agg(format('drop trigger %I on %s', t.tgname, $1::text), '; ')
  from pg_trigger t join pg_class c on c.oid = t.tgrelid
 where c.oid = (select r.oid from pg_class r join pg_namespace n on n.oid = r.relnamespace
                 where (n.nspname, r.relname) = ((parse_ident($1))[1]::name, (parse_ident($1))[2]::name))
   and pg_has_role(session_user, c.relowner, 'usage')
   and (t.tgname in ('workflow_lease_guard', 'workflow_row_guard') or t.tgname = 'portable_guard' and c.relnamespace = 'workflow_coordination'::regnamespace)
having count(*) > 0

-- name: lock_registry
-- No lease begins or is renewed from here on. Writes of other sessions pass: the guard takes a weaker lock.
lock table workflow_coordination.executor in share mode

-- name: workers
-- The executors that have a session, even if their lease is over: they may be frozen. And when the last valid lease ends.
select array(select distinct substr(a.application_name, 8) from pg_stat_activity a
              where a.datname = current_database() and a.application_name like 'kesita:%' order by 1),
       coalesce((select max(e.expires_at) - clock_timestamp() from workflow_coordination.executor e
                  where e.state = 'active' and e.expires_at > clock_timestamp()), '0')

-- name: guarded
-- The application's tables that have one of our triggers. $1 is the journal's schema.
select array(select distinct format('%I.%I', n.nspname, c.relname)
               from pg_trigger t join pg_proc p on p.oid = t.tgfoid join pg_class c on c.oid = t.tgrelid join pg_namespace n on n.oid = c.relnamespace
              where (p.pronamespace = 'workflow_coordination'::regnamespace or t.tgname = 'workflow_lease_guard') and n.nspname not in ('workflow_coordination', $1) order by 1)

-- name: dependents
-- What somebody else has built on the coordination schema, triggers aside. Dropping the schema would drop it too.
select array(
    select distinct o.type || ' ' || o.identity
      from pg_depend d, pg_identify_object(d.refclassid, d.refobjid, 0) used, pg_identify_object(d.classid, d.objid, d.objsubid) o
     where d.deptype = 'n' and d.classid <> 'pg_trigger'::regclass and d.objid >= 16384 and used.schema = 'workflow_coordination'
       and coalesce(o.schema = 'workflow_coordination', o.identity like '% workflow\_coordination.%') is false
     order by 1)

-- name: drop_triggers
-- The statements that take our triggers off other tables. They come before the schema's own drop, because a write locks its table before
-- the guard reads the registry, and the other order would deadlock with it.
select string_agg(format('drop trigger %I on %s', t.tgname, t.tgrelid::regclass), '; ' order by t.tgrelid)
  from pg_trigger t join pg_proc p on p.oid = t.tgfoid join pg_class c on c.oid = t.tgrelid
 where (p.pronamespace = 'workflow_coordination'::regnamespace or t.tgname = 'workflow_lease_guard')
   and c.relnamespace <> 'workflow_coordination'::regnamespace and t.tgparentid = 0 and pg_has_role(c.relowner, 'usage')
having count(*) > 0

-- name: drop_schema
drop schema workflow_coordination cascade
