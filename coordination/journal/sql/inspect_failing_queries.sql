-- The statements that call the functions of inspect_failing.sql.

-- name: declare
select workflow_coordination.declare_failure_settings($1, $2)

-- name: steps
select r.workflow_id, r.step, r.try, r.fault, r.since, r.next_at from workflow_coordination.retrying_steps($1) r

-- name: ids
select array(select r.workflow_id
               from workflow_coordination.retrying_steps(workflow_coordination.retry_candidates(null)) r)

-- name: groups
select r.name, r.queue, r.step, r.fault, count(*) as workflows, max(r.try) as try, min(r.since) as since,
       min(r.next_at) as next_at, min(r.workflow_id) as example
  from workflow_coordination.retrying_steps(workflow_coordination.retry_candidates(10000)) r
 group by 1, 2, 3, 4 order by 5 desc, 1, 2, 3, 4

-- name: error
select coalesce((select r.error from workflow_coordination.retry_of($1) r), '')

-- name: shown_errors
select workflow_coordination.shown_errors($1)

-- name: panic
select f.step, f.fault from workflow_coordination.failure f
 where f.workflow_id = $1 and workflow_coordination.has_only_panicked($1)

-- name: quarantined
select array(select id from unnest($1::text[]) id
              where workflow_coordination.status_of(id) = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')

-- name: not_only_panicked
select array(select id from unnest($1::text[]) id where not workflow_coordination.has_only_panicked(id))
