-- The statements of install_adoption.go, which hand the work of plain DBOS processes to workers and
-- back. The read-only ones also run before the journal is upgraded, so they use to_jsonb to read
-- columns that an old journal may lack.

-- name: layout
select to_regclass('dbos.workflow_status') is not null, to_regclass('dbos.application_versions') is not null,
       array(select n.nspname::text from pg_class c join pg_namespace n on n.oid = c.relnamespace
              where c.relname = 'dbos_migrations' and c.relkind = 'r' and n.nspname <> 'dbos' order by 1)

-- name: applications
-- The application names of recent and unfinished workflows.
select array(select distinct n.name from (
           (select to_jsonb(w) ->> 'application_name' from (select * from dbos.workflow_status order by created_at desc limit 1000) w)
           union all
           select to_jsonb(w) ->> 'application_name' from dbos.workflow_status w where w.status in ('PENDING', 'ENQUEUED', 'DELAYED')) n (name)
        where n.name <> '' order by 1)

-- name: registered_versions
-- The names of the applications that have launched, and the latest version of $1.
select coalesce(array_agg(distinct v.name) filter (where v.name <> ''), '{}'),
       coalesce((array_agg(v.version_name order by v.version_timestamp desc) filter (where coalesce(v.name, '') in ('', $1)))[1], '')
  from (select a.*, to_jsonb(a) ->> 'application_name' as name from dbos.application_versions a) v

-- name: last_used_version
-- Used instead of registered_versions if the SDK has not registered any version.
select coalesce((select w.application_version from dbos.workflow_status w
                  where w.application_version <> '' and coalesce(to_jsonb(w) ->> 'application_name', '') in ('', $1) order by w.created_at desc limit 1), '')

-- name: unfinished
-- The unfinished work of the application $1, by version. $2 are the IDs of the registered
-- executors.
select coalesce(w.application_version, '') as version, count(*) as workflows,
       count(*) filter (where w.status = 'PENDING' and coalesce(w.executor_id, '') <> all ($2::text[])) as pending,
       count(*) filter (where n.name = '') as unnamed
  from dbos.workflow_status w, lateral (select coalesce(to_jsonb(w) ->> 'application_name', '') offset 0) n (name)
 where w.status in ('PENDING', 'ENQUEUED', 'DELAYED', 'SUSPENDED') and n.name in ('', $1)
   and w.workflow_uuid <> '' and w.workflow_uuid not like 'kesita-probe-%'
 group by 1 order by 1

-- name: plain_sessions
-- The sessions of programs that use the SDK without Kesita. They can be recognised because the SDK
-- names them after the application ($1), and puts its schema name in quotes.
--
-- A client's sessions look the same, but only a launched process polls. A session counts as polling
-- if it did more than read a result within the last $2 ms, if it froze after a poll, or if this
-- login may not see its activity.
select a.pid, coalesce(a.usename::text, '') as login, a.application_name as program, coalesce(host(a.client_addr), '') as host,
       a.state is null or a.query ~* '^rollback$|is_debounced THEN NULL|FROM "dbos"\.queues'
       or a.state_change > clock_timestamp() - $2::bigint * interval '1 ms' and a.query !~* '^\s*(select|--)' as polls
  from pg_stat_activity a
 where a.datname = current_database() and a.pid <> pg_backend_pid()
   and a.application_name !~ '^(kesita(:|-command$|-console$|-doctor$)|dbos-client$)'
   and (a.application_name = $1 or a.query ~ '"dbos"\.(workflow_status|queues|operation_outputs)')
 order by a.pid

-- name: guard
-- dbos.NewDataSource would create this table at run time, with another owner if the workers have
-- a login of their own. The definition is the SDK's.
create table if not exists dbos.transaction_completion (
    workflow_id text not null,
    step_id int4 not null,
    output text,
    error text,
    serialization text,
    created_at bigint not null default (extract(epoch from now()) * 1000)::bigint,
    primary key (workflow_id, step_id)
);
select workflow_coordination.guard_table('dbos.transaction_completion'), workflow_coordination.install_journal_guards()

-- name: writers
-- The roles, other than the owner, that have been granted the right to run workflows.
select array(select distinct r.rolname::text from pg_class c, aclexplode(c.relacl) a join pg_roles r on r.oid = a.grantee
              where c.oid = to_regclass('dbos.workflow_status') and a.privilege_type = 'UPDATE' and a.grantee <> c.relowner order by 1)

-- name: name_work
-- Takeovers find work by its application name, so unfinished work must have one.
update dbos.workflow_status w set application_name = $1
 where w.status in ('PENDING', 'ENQUEUED', 'DELAYED', 'SUSPENDED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') and coalesce(w.application_name, '') = ''

-- name: clear_version
-- The SDK assigns work without a version to the latest version when it claims it. Workflows that
-- the SDK gave up on are included, because they may be resumed.
update dbos.workflow_status w set application_version = null
 where w.status in ('PENDING', 'ENQUEUED', 'DELAYED', 'SUSPENDED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') and w.application_name = $1 and w.application_version = $2

-- name: lock_foreign
-- Locks and returns the pending workflows that no registered executor owns.
select array(select w.workflow_uuid from dbos.workflow_status w
              where w.status = 'PENDING' and w.application_name = $1 and w.workflow_uuid <> ''
                and not exists (select from workflow_coordination.executor e where e.executor_id = workflow_coordination.executor_of(w.executor_id))
              order by 1 for no key update)

-- name: reset_attempts
-- The SDK counts every restart of a process as an attempt, and allows a hundred. Those restarts
-- must not use up the four attempts that Kesita allows.
update dbos.workflow_status w set recovery_attempts = 0
 where w.status in ('PENDING', 'ENQUEUED', 'DELAYED', 'SUSPENDED') and w.application_name = $1 and w.recovery_attempts > 0
   and (w.workflow_uuid = any ($2) or not exists (select from workflow_coordination.executor))

-- name: enqueue
select workflow_coordination.move_work(coalesce($1::text[], '{}'), 'operator', 'reenqueued', null)

-- name: remains
-- The work that undoing an adoption has to deal with; see Remains.
select array(select w.workflow_uuid from dbos.workflow_status w
              where w.status = 'PENDING' and w.workflow_uuid <> '' and w.workflow_uuid not like 'kesita-probe-%'
                and exists (select from workflow_coordination.executor e where e.executor_id = workflow_coordination.executor_of(w.executor_id)) order by 1),
       array(select s.workflow_id from workflow_coordination.set_aside s join dbos.workflow_status w on w.workflow_uuid = s.workflow_id
              where s.kind in ('held', 'parked') and w.status = 'DELAYED' and w.delay_until_epoch_ms is null order by 1),
       array(select s.workflow_id from workflow_coordination.set_aside s join dbos.workflow_status w on w.workflow_uuid = s.workflow_id
              where s.kind = 'quarantined' and s.reason <> 'discarded' and w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED' order by 1),
       array(select w.workflow_uuid from dbos.workflow_status w
              where w.status in ('PENDING', 'ENQUEUED', 'DELAYED', 'SUSPENDED') and w.class_name = 'Definition' and w.config_name = w.name
                and w.workflow_uuid not like 'kesita-probe-%' order by 1),
       array(select p.queue_name from workflow_coordination.paused_queue p order by 1)

-- name: lock_journal
-- Keeps clients from changing workflows between reading and moving them.
-- Locks: the table, against writes.
lock table dbos.workflow_status in share row exclusive mode

-- name: hand_back
-- Moves messages that were sent through Kesita to the table that dbos.Recv reads, and deletes the
-- probes and their queues. Deferred triggers are run at once, because triggers cannot be dropped
-- from a table that has pending trigger events.
set constraints all immediate;
select workflow_coordination.move_messages(m.workflow_id, null)
  from (select distinct workflow_id from workflow_coordination.message where step is null) m
 where workflow_coordination.status_of(m.workflow_id) is not null;
delete from dbos.workflow_input where workflow_uuid = any (array(select workflow_coordination.probe_queue(executor_id) from workflow_coordination.executor));
delete from dbos.workflow_output where workflow_uuid = any (array(select workflow_coordination.probe_queue(executor_id) from workflow_coordination.executor));
delete from dbos.operation_outputs where workflow_uuid = any (array(select workflow_coordination.probe_queue(executor_id) from workflow_coordination.executor));
delete from dbos.workflow_status where workflow_uuid = any (array(select workflow_coordination.probe_queue(executor_id) from workflow_coordination.executor));
delete from dbos.queues where name like 'kesita-probe-%'

-- name: forget_builds
-- A version that is already registered never becomes the latest again by itself. So this deletes
-- the hashes of the binaries built with Kesita, which makes the binary from before the adoption
-- ($1) the latest again.
delete from dbos.application_versions v
 where v.version_name ~ '^[0-9a-f]{64}$' and v.version_name <> $1
   and v.version_name in (select e.application_version from workflow_coordination.executor e)
