-- The statements with which a worker hands over or gives up its own runs. The functions that they
-- call are defined in recovery_handover.sql and recovery_stop.sql. The last ones tell a run what its history means.

-- name: accept_handovers
select workflow_coordination.accept_handovers($1)

-- name: take_handovers
select workflow_coordination.take_handovers($1, $2)

-- name: confirm_handovers
select workflow_coordination.confirm_handovers($1, $2)

-- name: hand_back
select workflow_coordination.hand_back($1, $2, $3, 0, false, 0, 0, $4, $5)

-- name: has_successor
select workflow_coordination.has_successor($1, $2)

-- name: any_due
-- The checkpoint of a sleep has the end of the sleep as the time of its completion.
with due as materialized (
    select id from unnest($2::text[]) id, (select (extract(epoch from now()) * 1000)::bigint as ms) clock
     where exists (select from dbos.operation_outputs o
                    where o.workflow_uuid = id
                      and (o.completed_at_epoch_ms between clock.ms - $3 and clock.ms + $4
                           or (select c.completed_at >= clock.ms - $3 from dbos.workflow_status c where c.workflow_uuid = o.child_workflow_id)) offset 0))
select exists (select from due where not workflow_coordination.has_successor($1, id))

-- name: unfinished
select array(select w.workflow_uuid from dbos.workflow_status w
              where w.workflow_uuid = any ($1) and w.status not in ('SUCCESS', 'ERROR', 'CANCELLED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'))

-- name: was_put_back
-- A move records how many checkpoints the workflow had. If the steps before $2 were among them, the
-- workflow had already reached that step.
select exists (select from workflow_coordination.takeover t
                where t.workflow_id = $1 and t.cause = 'stray' and t.action = 'returned'
                  and t.checkpoints >= (select count(*) from dbos.operation_outputs o where o.workflow_uuid = $1 and o.function_id < $2))

-- name: may_end_early
-- The first move that counted the checkpoint $3 names the executor that recorded it. If there is none, that
-- executor still holds the workflow, unless the caller does.
select ((select (array_agg(t.action order by t.takeover_id desc))[1:2] = '{retried,parked}' from workflow_coordination.takeover t where t.workflow_id = $2)
        or (select s.executable = $4 from workflow_coordination.sdk_workflows s where s.executor_id::text = coalesce(
               (select t.lost_executor::text from workflow_coordination.takeover t
                 where t.workflow_id = $2 and t.checkpoints > (select count(*) from dbos.operation_outputs o where o.workflow_uuid = $2 and o.function_id < $3)
                 order by t.takeover_id limit 1),
               (select nullif(w.executor_id, $1::uuid::text) from dbos.workflow_status w where w.workflow_uuid = $2)))) is true

-- name: awaited
select (w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED') is true
           or exists (select from workflow_coordination.takeover t where t.workflow_id = $1 and t.action = 'quarantined'),
       (w.status not in ('PENDING', 'ENQUEUED', 'DELAYED')) is true
  from (select) one left join dbos.workflow_status w on w.workflow_uuid = $1
