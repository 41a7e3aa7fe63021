-- The statements with which a test claims and finishes workflows in place of the SDK, using its own
-- clock.

-- name: unused
select a.application_name from workflow_coordination.application a where not exists (select from dbos.workflow_status)

-- name: overdue
select workflow_coordination.cancel_workflows(array(select workflow_uuid from dbos.workflow_status where workflow_deadline_epoch_ms <= $1))

-- name: ready
-- Workflows run one at a time here, so one that is still pending has crashed and is claimed again.
select workflow_uuid as id, name, queue_name as queue, coalesce(queue_partition_key, '') as partition from dbos.workflow_status
 where status in ('ENQUEUED', 'PENDING') or status = 'DELAYED' and delay_until_epoch_ms <= $1
 order by priority, workflow_uuid collate "C"

-- name: claim
update dbos.workflow_status w set status = 'PENDING', executor_id = $2, recovery_attempts = recovery_attempts + 1 where workflow_uuid = $1
returning (select decode(i.inputs, 'base64') from dbos.workflow_input i where i.workflow_uuid = w.workflow_uuid)

-- name: next
select to_timestamp(min(case when status = 'DELAYED' and delay_until_epoch_ms > $1 then delay_until_epoch_ms else workflow_deadline_epoch_ms end) / 1000.0)
  from dbos.workflow_status where status in ('ENQUEUED', 'DELAYED')

-- name: finish
with ended as (
    update dbos.workflow_status set status = case when $3 = '' then 'SUCCESS' else 'ERROR' end,
           completed_at = extract(epoch from clock_timestamp()) * 1000
     where workflow_uuid = $1 and status = 'PENDING' returning workflow_uuid
), added as (
    insert into dbos.workflow_output (workflow_uuid, output, error) select workflow_uuid, $2, nullif($3, '') from ended returning 1
) select count(*) from added
