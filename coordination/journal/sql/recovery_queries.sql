-- The statements with which workers take over, return, quarantine and delete work. The functions
-- that they call are defined in the recovery_*.sql files.

-- name: candidates
select array(select workflow_coordination.recovery_candidates($1, $2))

-- name: recover
select outcome, coalesce(cause, ''), reenqueued, held, quarantined, last_chance, probes_removed from workflow_coordination.recover_executor($1, $2, $3, $4)

-- name: taken_from
-- The rows were written a moment ago, so only the end of the table is read.
select array(select t.workflow_id from (select * from workflow_coordination.takeover order by takeover_id desc limit 10000) t
              where t.scanner_executor = $1 and t.lost_executor = $2 order by t.takeover_id desc limit $3)

-- name: recover_vanished
select outcome, coalesce(cause, ''), reenqueued, held, quarantined, last_chance, probes_removed from workflow_coordination.recover_vanished($1, $2, $3, $4)

-- name: expire_silent
-- Asks once more whether the peer is silent, which expire_silent() cannot see with its own rights.
select coalesce((select workflow_coordination.expire_silent($1, $2, $3, $4) from workflow_coordination.hear_peers($1) p
                  where p.peer = $2 and p.quiet >= p.silence), false)

-- name: predecessors
-- When a backend crashes, the server restarts without changing pg_postmaster_start_time(), but it
-- does reset the statistics. A promoted standby has been running since before the fail-over, so it
-- is recognised by its timeline instead.
select array(
    select e.executor_id from workflow_coordination.look_at_peers($1) p join workflow_coordination.executor e on e.executor_id = p.peer
     where e.heartbeat_at > greatest(pg_postmaster_start_time(), pg_stat_get_bgwriter_stat_reset_time())
       and e.timeline = (select own.timeline from workflow_coordination.executor own where own.executor_id = $1)
       and exists (select from dbos.workflow_status w where w.status = 'PENDING' and w.executor_id = e.executor_id::text
                      and w.workflow_uuid <> workflow_coordination.probe_queue(e.executor_id)
                      and (w.started_at_epoch_ms is not null or not exists (select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))))

-- name: check_runs
select workflow_coordination.check_runs($1, coalesce($2::text[], '{}'), $3, $4, $5, $6, $7, $8, $9, $10, $11)

-- name: note_waits
select workflow_coordination.note_waits($1, $2, $3)

-- name: note_attempt_limits
select workflow_coordination.note_attempt_limits($1, $2)

-- name: return_set_aside
select held, parked from workflow_coordination.return_set_aside($1, $2, $3, $4)

-- name: collect_probe
-- Deletes the probe $1 unless it is still on its way through its own queue. Returns whether it had
-- succeeded, and whether it is on its way. A client may have cancelled, deleted, delayed or resumed
-- it, or deleted or limited its queue. A claim from before the executor's last outage may have no run.
with done as (
    delete from dbos.workflow_status where workflow_uuid = $1
       and ((status in ('ENQUEUED', 'PENDING') and queue_name = $1) is not true
            or status = 'PENDING' and started_at_epoch_ms < (select extract(epoch from e.returned_at) * 1000 from workflow_coordination.executor e where e.executor_id = $2))
    returning workflow_uuid, status = 'SUCCESS' and queue_name is distinct from '_dbos_internal_queue' as succeeded
), input as (
    delete from dbos.workflow_input where workflow_uuid = (select workflow_uuid from done)
), output as (
    delete from dbos.workflow_output where workflow_uuid = (select workflow_uuid from done)
)
select exists (select from done where succeeded),
       not exists (table done) and exists (select from dbos.workflow_status where workflow_uuid = $1)
       and exists (select from dbos.queues where name = $1 and worker_concurrency = 1 and concurrency is null and rate_limit_max is null and not partition_queue)

-- name: remove_probe
select workflow_coordination.remove_probe($1)

-- name: own_claims
select workflow_id, coalesce(workflow_name, ''), coalesce(config_name, ''), claimed_ms, age_ms from workflow_coordination.own_claims($1::uuid)

-- name: return_claim
select coalesce(workflow_coordination.return_claim($1, $2, $3, $4, $5, $6, $7), '')

-- name: adopt_exhausted
select workflow_coordination.adopt_exhausted($1), exists (select from workflow_coordination.set_aside where signalled_at is null or settled_at is null)

-- name: take_unsignalled
select workflow_id, workflow_name, attempts, reason, lost_executor from workflow_coordination.take_unsignalled($1)

-- name: take_unsettled
select workflow_id, workflow_name, failures from workflow_coordination.take_unsettled($1)

-- name: note_settled
select workflow_coordination.note_settled($1, $2, $3)

-- name: retire
select examined, deleted, next_ms, coalesce(next_id, '') from workflow_coordination.retire_workflows($1, $2, $3, $4, $5)

-- name: unusable_data_sources
select array(select s.relation from workflow_coordination.data_sources() s where not s.usable), n.nspowner::regrole::text
  from pg_namespace n where n.nspname = 'workflow_coordination'

-- name: is_cancelled
select s.kind = 'cancelled' from workflow_coordination.set_aside s where s.workflow_id = $1
