-- name: registered_workflows
select array(select distinct unnest(workflows) from workflow_coordination.executor order by 1)

-- name: application_name
select application_name from workflow_coordination.application

-- name: executor_host
select host from workflow_coordination.executor where executor_id::text = $1

-- name: process_on_host
select process_id from workflow_coordination.executor where host = $1 order by registered_at desc limit 1

-- name: taken_over
select exists (
    select from workflow_coordination.takeover where workflow_id = any($1) and lost_executor = $2
)

-- name: current_executors
-- A rollout does not replace the workers that are kept for earlier versions.
select array(
    select executor_id::text from workflow_coordination.executor
     where state = 'active' and expires_at > now()
       and application_version = workflow_coordination.current_version()
)

-- name: executor_states
select array_agg(distinct state order by state)
  from workflow_coordination.executor
 where executor_id::text = any($1)
