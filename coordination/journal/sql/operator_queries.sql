-- The statements behind the methods of Operator. They run with the login of the database's owner.

-- name: operator
-- The owner of the coordination schema, and whether this session may act as that role.
select session_user::text, r.rolname::text, pg_has_role(session_user, r.oid, 'USAGE')
  from pg_namespace n join pg_roles r on r.oid = n.nspowner
 where n.nspname = 'workflow_coordination'

-- name: expire
select workflow_coordination.operator_expire($1, $2)

-- name: bury
select workflow_coordination.operator_bury($1)

-- name: retry
select workflow_coordination.operator_retry($1)

-- name: grant
select workflow_coordination.operator_grant($1)

-- name: discard
select workflow_coordination.operator_discard($1)

-- name: cancel_many
select workflow_coordination.operator_cancel($1)

-- name: retry_failed
select workflow_coordination.operator_retry_failed($1)

-- name: retry_obstacles
select coalesce(array_agg(id) filter (where workflow_coordination.is_overdue(id) and not called_off), '{}'),
       coalesce(array_agg(id) filter (where called_off), '{}')
  from unnest($1::text[]) id, workflow_coordination.is_called_off(id) called_off

-- name: retry_doubts
select coalesce(array_agg(id)
           filter (where (workflow_coordination.failed_step(id,
                                                            workflow_coordination.workflow_error(id))).number is null
                                        and exists (select from dbos.operation_outputs o
                                                     where o.workflow_uuid = id offset 0)), '{}'),
       coalesce(array_agg(id) filter (where workflow_coordination.ambiguous_message(id, array(
                                          select f.step from workflow_coordination.forgotten_by_retry(id) f
                                           where f.succeeded)) is not null), '{}')
  from unnest($1::text[]) id where workflow_coordination.status_of(id) = 'ERROR'

-- name: overdue
select workflow_coordination.is_overdue($1)

-- name: extend_deadline
select workflow_coordination.operator_extend_deadline($1, $2)

-- name: repeated
select count(*) from unnest($1::text[]) id, workflow_coordination.forgotten_by_retry(id) f where f.succeeded
   and workflow_coordination.status_of(id) = 'ERROR'

-- name: descendants
-- Counts the other workflows that would be cancelled along with those in $1, by the rules of
-- notice_end and cancel_descendants. A cancellation continues below a workflow that has ended, and
-- below an unfinished workflow of package workflow. "offset 0" keeps each look-up on its index.
with recursive family (id, class_name, ended) as (
    select w.workflow_uuid, w.class_name, w.status in ('SUCCESS', 'ERROR', 'CANCELLED')
      from unnest($1::text[]) i (id), lateral (
               select workflow_uuid, class_name, status from dbos.workflow_status where workflow_uuid = i.id offset 0) w
    union
    select c.workflow_uuid, c.class_name, c.status in ('SUCCESS', 'ERROR', 'CANCELLED')
      from family f, lateral (select workflow_uuid, class_name, status from dbos.workflow_status
                               where parent_workflow_id = f.id offset 0) c
     where f.class_name = 'Definition' or f.ended
)
select count(*) from (select id from family where not ended except select unnest($1::text[])) added

-- name: unfinished_below
select array(select distinct d.id
           from unnest($1::text[]) i (id),
                workflow_coordination.nearest_descendants(i.id, '{SUCCESS,ERROR,CANCELLED}') d
              where d.status in ('ENQUEUED', 'PENDING', 'DELAYED', 'SUSPENDED') order by 1)

-- name: assign_to_revoked_lease
select workflow_coordination.operator_adopt($1)

-- name: session
-- The session $1 of this database, if it is in a transaction. That is read from pg_locks, which
-- every login can see, unlike xact_start.
select a.pid, coalesce(a.usename::text, '') as login, coalesce(a.application_name, '') as program
  from pg_stat_activity a
 where a.pid = $1 and a.datname = current_database() and a.pid <> pg_backend_pid()
   and exists (select from pg_locks l where l.pid = a.pid and l.virtualxid = l.virtualtransaction)

-- name: end_session
-- The change is logged first. If the signal is refused, the log entry is rolled back, whereas a
-- signal could not be undone if logging failed.
select pg_terminate_backend($1) from workflow_coordination.note_change(1)

-- name: pause
select workflow_coordination.operator_pause($1, $2)

-- name: note_change
select workflow_coordination.note_change($1)

-- name: duplicate
-- Whether another workflow has taken the deduplication ID of a quarantined one in the meantime.
select exists (select from workflow_coordination.set_aside q join dbos.workflow_status w
                  on w.queue_name = coalesce(nullif(q.queue_name, ''), '_dbos_internal_queue')
                      and w.deduplication_id = q.deduplication_id
                where q.workflow_id = $1 and w.workflow_uuid <> q.workflow_id)
