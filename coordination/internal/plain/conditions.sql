-- Conditions that package plain adds to statements of the SDK.

-- name: no_probe
-- For a list of workflows: the application does not see the probes.
name is distinct from 'kesita.probe'

-- name: no_probe_queue
-- For a list of queues.
name not like 'kesita-probe-%'

-- name: no_probe_queue_but
-- For the list from which the queue runner chooses: it must poll this executor's probe queue, and never a peer's.
not starts_with(name, 'kesita-probe-') or name = '%s'

-- name: own_claim
-- For an outcome. Before DBOS 1.6, the SDK records it whichever executor has claimed the workflow.
executor_id = current_setting('kesita.executor_id')

-- name: no_row
false

-- name: may_be_timer
-- is_timer for a checkpoint of a custom serializer, whose value SQL cannot read. It also matches a short sleep.
function_name = 'DBOS.sleep' and serialization not in ('', 'DBOS_JSON', 'portable_json') and completed_at_epoch_ms - started_at_epoch_ms < 5000

-- name: is_timer
-- For a checkpoint: it is the timeout of a wait for a message or an event. That has the name of a sleep,
-- but only a sleep has its own end as the time of its completion.
function_name = 'DBOS.sleep' and coalesce(serialization, '') in ('', 'DBOS_JSON', 'portable_json')
    and output not in (completed_at_epoch_ms::text, encode(convert_to(completed_at_epoch_ms::text, 'UTF8'), 'base64'))

-- name: quarantine_as_failure
-- Not a condition: it wraps the poll for a workflow's result. The SDK records no failure that lacks an output.
with poll (status, output, error, attempts, serialization) as (%s)
select * from poll where status <> 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
union all select 'ERROR', '__DBOS_NIL', $%d, attempts, 'DBOS_JSON' from poll where status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
