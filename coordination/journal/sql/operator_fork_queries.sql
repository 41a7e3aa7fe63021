-- The statements behind a fork; see operator_fork.sql. They run with the login of the database's owner.

-- name: origin
-- What a fork inherits from a workflow. A workflow that is set aside may have left its queue. One
-- that waits in dbos.Recv has recorded only the timer, which has the number after its own.
select coalesce(w.name, '') as name, w.status, coalesce(nullif(w.application_version, ''), workflow_coordination.current_version(), '') as version,
       coalesce(nullif(w.queue_name, ''), (select nullif(s.queue_name, '') from workflow_coordination.set_aside s where s.workflow_id = $1), '_dbos_internal_queue') as queue,
       coalesce(w.parent_workflow_id, '') as parent_id, coalesce(w.forked_from, '') as forked_from,
       coalesce(w.workflow_timeout_ms, 0) = 0 and (w.workflow_deadline_epoch_ms <= extract(epoch from clock_timestamp()) * 1000) is true as overdue,
       workflow_coordination.is_called_off($1) as called_off,
       exists (select from workflow_coordination.set_aside s where s.workflow_id = $1 and s.reason = 'discarded') as discarded,
       coalesce((select o.function_id + case when o.function_name = 'DBOS.sleep' and o.function_id > 0 and not exists (
                            select from dbos.operation_outputs b where b.workflow_uuid = $1 and b.function_id = o.function_id - 1) then -1 else 1 end
                   from dbos.operation_outputs o where o.workflow_uuid = $1 order by o.function_id desc limit 1), 0) as next_step
  from dbos.workflow_status w where w.workflow_uuid = $1 and w.workflow_uuid not like 'kesita-probe-%'

-- name: started_children
-- The children that a workflow's steps have started, by step. The SDK records a child's ID in a
-- column, and workflow.Start records it as the step's result. A deleted child has an empty status.
-- An ordinary step may be named "start ..." too, so that child counts only if a worker knows its name.
with started as (
    select o.function_id as step, coalesce(o.child_workflow_id, convert_from(decode(o.output, 'base64'), 'UTF8')::json #>> '{}') as id,
           o.child_workflow_id is not null or exists (select from workflow_coordination.executor e where substr(o.function_name, 7) = any (e.workflows)) as certain
      from dbos.operation_outputs o
     where o.workflow_uuid = $1 and (o.child_workflow_id is not null
           or o.function_name like 'start %' and o.serialization = 'DBOS_JSON' and o.output like 'I%' and o.output !~ '[^A-Za-z0-9+/=]' and length(o.output) < 4096)
)
select min(s.step) as step, s.id, coalesce(c.status, '') as status
  from started s left join lateral (select status, parent_workflow_id from dbos.workflow_status where workflow_uuid = s.id offset 0) c on true
 where c.parent_workflow_id is not null or c.status is null and s.certain
 group by s.id, c.status order by 1

-- name: runners
-- The versions that have live workers, and whether those can run the workflow $1. Workers of older
-- releases may not have announced their workflows, and are assumed to.
select e.application_version as version,
       bool_or(workflow_coordination.can_run(e, w.name, w.config_name) or coalesce(cardinality(e.workflows), 0) = 0
               and not exists (select from workflow_coordination.sdk_workflows s where s.executor_id = e.executor_id)) as knows
  from workflow_coordination.executor e, dbos.workflow_status w
 where w.workflow_uuid = $1 and e.state = 'active' and e.expires_at > clock_timestamp() group by 1 order by max(e.registered_at) desc

-- name: queue_exists
select $1 = '_dbos_internal_queue' or exists (select from dbos.queues q where q.name = $1)

-- name: ambiguous_message
-- For a fork of $1 at the step $2.
select workflow_coordination.ambiguous_message($1, array(
           select o.function_id from dbos.operation_outputs o where o.workflow_uuid = $1 and o.function_id >= $2))

-- name: release
select workflow_coordination.operator_release_fork($1, $2, $3, $4, $5)

-- name: forked
-- Those of the workflows $1 that have a fork which was not cancelled.
select array(select i.id from unnest($1::text[]) i (id)
              where exists (select from dbos.workflow_status f where f.forked_from = i.id and (f.status <> 'CANCELLED') is true offset 0))
