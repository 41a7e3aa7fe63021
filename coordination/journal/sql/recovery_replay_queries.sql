-- The statements of the replay check, of the move, and of a worker that finds a misfit. The functions that
-- they call are defined in recovery_misfits.sql and recovery_move.sql.

-- name: park_misfit
select workflow_coordination.park_misfit($1, $2, nullif($3::bigint, 0), $4)

-- name: step_after
select o.function_id, o.function_name from dbos.operation_outputs o where o.workflow_uuid = $1 and o.function_id > $2 order by o.function_id limit 1

-- name: unfinished
-- The application's unfinished workflows, oldest first. Each branch matches one of the SDK's partial indexes.
select w.workflow_uuid, coalesce(w.application_version, '')
  from (select * from dbos.workflow_status where status in ('ENQUEUED', 'PENDING')
        union all select * from dbos.workflow_status where status = 'DELAYED'
        union all select * from dbos.workflow_status where status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') w
 where coalesce(w.application_name, '') in ('', $1) and w.workflow_uuid <> '' and w.name is distinct from 'kesita.probe'
   and ($2::text[] is null or w.application_version = any ($2))
 order by w.created_at, w.workflow_uuid

-- name: abandoned_versions
-- The versions that have had a worker and have none left, if $2 is the current one. A version that never
-- had a worker may be about to be deployed.
select array(select v.version_name from dbos.application_versions v
              where v.version_name <> $2 and coalesce(v.application_name, '') in ('', $1) and workflow_coordination.current_version() = $2
                and not exists (select from workflow_coordination.executor e
                                 where e.application_name = $1 and e.application_version = v.version_name and e.state = 'active'))

-- name: marks
select id, workflow_coordination.history_mark(id) from unnest($1::text[]) id

-- name: snapshot
-- One statement, so that the history and its mark are those of one moment.
select coalesce(w.name, ''), coalesce(w.config_name, ''), coalesce(w.application_version, ''), coalesce(w.queue_name, ''),
       w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
           or exists (select from workflow_coordination.set_aside s where s.workflow_id = $1 and s.kind = 'parked'
                         and (w.status = 'DELAYED' or w.status = 'PENDING' and w.started_at_epoch_ms is null)),
       coalesce((select i.inputs from dbos.workflow_input i where i.workflow_uuid = $1), w.inputs), coalesce(w.serialization, ''),
       coalesce(w.authenticated_user, ''), coalesce(w.assumed_role, ''), workflow_coordination.history_mark($1),
       (select json_build_object('Step', a.step, 'Name', a.step_name) from workflow_coordination.wait a where a.workflow_id = $1),
       (select json_object_agg(o.function_id, json_build_object('Name', o.function_name, 'Output', o.output, 'Error', nullif(o.error, ''),
                   'Serialization', o.serialization, 'Child', o.child_workflow_id, 'StartedAt', o.started_at_epoch_ms,
                   'CompletedAt', o.completed_at_epoch_ms, 'Queue', (select c.queue_name from dbos.workflow_status c where c.workflow_uuid = o.child_workflow_id)))
          from dbos.operation_outputs o where o.workflow_uuid = $1),
       (select json_agg(json_build_object('Name', c.name, 'ConfigName', c.config_name, 'Serialization', c.serialization,
                   'Output', coalesce((select o.output from dbos.workflow_output o where o.workflow_uuid = c.workflow_uuid), c.output)) order by c.name)
          from dbos.workflow_status c
         where c.status = 'SUCCESS' and c.workflow_uuid = any (array(
                   select o.child_workflow_id from dbos.operation_outputs o where o.workflow_uuid = $1
                   union select k.workflow_uuid from dbos.workflow_status k where k.parent_workflow_id = $1
                   except select o.child_workflow_id from dbos.operation_outputs o where o.workflow_uuid = $1 and o.function_name = 'DBOS.getResult')))
  from dbos.workflow_status w
 where w.workflow_uuid = $1 and w.status not in ('SUCCESS', 'ERROR', 'CANCELLED')

-- name: note_closures
select workflow_coordination.note_closures($1, $2)

-- name: recorded_workers
select c.digest, (1000 * extract(epoch from e.registered_at))::bigint, (1000 * extract(epoch from least(e.released_at, e.revoked_at, e.expires_at)))::bigint
  from workflow_coordination.closures c join workflow_coordination.executor e using (executor_id)
 where e.application_version = $1 order by e.registered_at

-- name: closures
select c.record from workflow_coordination.closures c where c.digest = $1 and c.record is not null limit 1

-- name: move_to_version
select workflow_coordination.move_to_version($1, $2, $3, $4)
