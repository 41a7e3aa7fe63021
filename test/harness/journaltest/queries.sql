-- Rows that tests put into the journal, past the guard.

-- name: insert
-- Rows from a JSON array.
with added as (
    insert into dbos.workflow_status select * from jsonb_populate_recordset(null::dbos.workflow_status, $1) returning 1
) select count(*) from added

-- name: read
select (select to_jsonb(w) from dbos.workflow_status w where w.workflow_uuid = $1)

-- name: backlog
-- Many claimed workflows of one executor.
with added as (
    insert into dbos.workflow_status (workflow_uuid, status, name, executor_id, application_name, application_version,
           queue_name, recovery_attempts, started_at_epoch_ms, created_at)
    select $4::text || '-' || n, 'PENDING', 'shop.order', $1::uuid::text, $2::text, $3::text,
           case when n % 2 = 0 then 'orders' end, 1, 1700000001000, 1700000000000 + n
      from generate_series(1, $5::integer) n
    returning 1
) select count(*) from added

-- name: records
-- A workflow's records outside the workflow table.
with i as (insert into dbos.workflow_input (workflow_uuid, inputs) values ($1, '"in"') returning 1),
     o as (insert into dbos.workflow_output (workflow_uuid, output) values ($1, '"out"') returning 1),
     s as (insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, output) values ($1, 0, 'reserve', '"step"') returning 1)
select (select count(*) from i) + (select count(*) from o) + (select count(*) from s)

-- name: count_records
select (select count(*) from dbos.workflow_input where workflow_uuid = $1)
     + (select count(*) from dbos.workflow_output where workflow_uuid = $1)
     + (select count(*) from dbos.operation_outputs where workflow_uuid = $1)
