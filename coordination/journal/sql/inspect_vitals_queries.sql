-- The queries behind journal.Vitals, which describe a database's queues and workers. They only
-- read, and only running and waiting work and the latest moves.

-- name: clock
select clock_timestamp(), a.application_name from workflow_coordination.application a

-- name: queues
-- Each queue that is registered or has work. A workflow's waiting time starts when it last entered
-- its queue, so an earlier sleep does not count. The number of waiting workflows is capped at $1.
-- $2 lists the executors that are renewing their leases.
with recursive used (name) as (
    (select w.queue_name from dbos.workflow_status w where w.status in ('ENQUEUED', 'PENDING') order by w.queue_name limit 1)
    union all
    select (select w.queue_name from dbos.workflow_status w where w.status in ('ENQUEUED', 'PENDING') and w.queue_name > u.name
             order by w.queue_name limit 1) from used u where u.name is not null
), queue as (
    select q.name from dbos.queues q where q.name not like 'kesita-probe-%'
    union
    (select u.name from used u where u.name not like 'kesita-probe-%' limit 100)
)
select n.name, (select q.concurrency::bigint from dbos.queues q where q.name = n.name) as places,
       least(oldest.n, $1::bigint) as waiting, to_timestamp(oldest.since / 1000.0) as waiting_since, running.n as running, running.silent,
       to_timestamp(running.since / 1000.0) as running_since, claim.claims, greatest(claim.at, to_timestamp(running.last / 1000.0)) as last_claim
  from queue n
 cross join lateral (
       select count(*) as n, min(w.updated_at) as since from dbos.workflow_status w where w.queue_name = n.name and w.status = 'ENQUEUED') oldest
 cross join lateral (
       select count(*) as n, count(*) filter (where coalesce(w.executor_id, '') <> all ($2::text[])) as silent,
              min(w.started_at_epoch_ms) as since, max(w.started_at_epoch_ms) as last
         from dbos.workflow_status w where w.queue_name = n.name and w.status = 'PENDING'
          and (w.started_at_epoch_ms is not null or not exists (select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))) running
 cross join lateral (
       select coalesce(sum(c.claims), 0)::bigint as claims, max(c.claimed_at) as at
         from workflow_coordination.queue_claim c where c.queue_name = n.name) claim
 order by oldest.since nulls last, n.name

-- name: workers
-- The leases that have not been revoked or released, oldest first. An expired lease that no peer
-- revokes is left out after an hour, unless it has work.
with pending as materialized (
    select w.executor_id, count(*) as n from dbos.workflow_status w
     where w.status = 'PENDING' and w.workflow_uuid not like 'kesita-probe-%'
       and (w.started_at_epoch_ms is not null or not exists (select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))
     group by 1
)
select e.executor_id, e.application_name, e.application_version, e.state, e.worker_login::text, e.build_version, e.lease_ms, coalesce(e.host, '') as host,
       e.registered_at, e.heartbeat_at, e.expires_at, e.expires_at as ended_at, e.expires_at > now() as live, now(), coalesce(p.n, 0) as pending
  from workflow_coordination.executor e left join pending p on p.executor_id = e.executor_id::text
 where e.state = 'active' and (e.expires_at > now() - interval '1 hour' or p.n > 0)
 order by e.registered_at

-- name: moves
-- The last 500 rows of the table takeover. Rows with the same lost executor, cause and action form
-- one move. The cause is derived as in the query "takeovers" of inspect_explain_queries.sql.
select max(t.happened_at) as happened_at, t.action, t.lost_executor, t.scanner_executor, count(*) as workflows, min(t.workflow_id) as workflow_id,
       case when t.cause = 'expired' and (select e.vanished from workflow_coordination.executor e where e.executor_id = t.lost_executor) is not null
            then 'vanished' else t.cause end as cause
  from (select * from workflow_coordination.takeover order by takeover_id desc limit 500) t
 group by t.lost_executor, t.scanner_executor, t.cause, t.action, case when t.cause = 'operator' then date_trunc('minute', t.happened_at) end
 order by 1 desc limit 20

-- name: aside
-- Counts the workflows that the query "waits_for_operator" of inspect_explain_queries.sql lists.
select s.kind, count(*) as workflows, min(s.since) as since
  from workflow_coordination.set_aside s
 where (select w.status in ('MAX_RECOVERY_ATTEMPTS_EXCEEDED', 'DELAYED') or w.status = 'PENDING' and w.started_at_epoch_ms is null
          from dbos.workflow_status w where w.workflow_uuid = s.workflow_id)
   and (s.reason <> 'discarded' or s.settled_at is null)
 group by 1 order by 1

-- name: takeovers
-- The takeovers of the last hour that moved work, by how the lease ended. Only the last 5000 rows
-- of the table takeover are read. A row has the cause expired only if its own transaction revoked
-- the lease, so the executors that vanished are among those that were revoked recently.
with recent as materialized (
    select case when t.cause = 'expired' and t.lost_executor in (
                    select e.executor_id from workflow_coordination.executor e
                     where e.state = 'revoked' and e.revoked_at > now() - interval '2 hours' and e.vanished is not null)
                then 'vanished' else t.cause end collate "C" as cause, count(distinct t.lost_executor) as executors, count(*) as workflows
      from (select cause, lost_executor, happened_at from workflow_coordination.takeover order by takeover_id desc limit 5000) t
     where t.happened_at > (select now() - interval '1 hour') group by 1
)
select c.cause, coalesce(r.executors, 0) as executors, coalesce(r.workflows, 0) as workflows
  from unnest('{expired, vanished, revoked, released}'::text[]) c (cause) left join recent r on r.cause = c.cause order by 1

-- name: unmoved
-- The earliest time at which any running workflow last made progress. Progress means being claimed,
-- being started without a queue, or recording a step.
select to_timestamp(min(greatest(coalesce(w.started_at_epoch_ms, w.created_at), (
           select o.completed_at_epoch_ms from dbos.operation_outputs o where o.workflow_uuid = w.workflow_uuid order by o.function_id desc limit 1))) / 1000.0)
  from dbos.workflow_status w where w.status = 'PENDING' and w.workflow_uuid not like 'kesita-probe-%'
   and (w.started_at_epoch_ms is not null or not exists (select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))

-- name: has_retention
-- An older schema lacks some of what the next statement reads.
select to_regclass('workflow_coordination.shared_child') is not null

-- name: retention
-- The workflows that retire_workflows should have deleted at least $2 milliseconds ago. $1 is the
-- retention period if none was declared.
--
-- To bound the cost, only the 500 that ended first and the 500 that ended last are read. Workflows
-- that must be kept accumulate at the old end, so the other end is needed to show that deletion is
-- behind.
with period as materialized (
    select ms, floor(extract(epoch from now()) * 1000)::bigint - ms as before_ms
      from coalesce((select r.retention_ms from workflow_coordination.retention r), $1::bigint) ms
), expired as not materialized (
    select w.workflow_uuid, w.status, w.application_name, w.parent_workflow_id, w.completed_at from dbos.workflow_status w
     where w.completed_at < (select before_ms - $2::bigint from period)
), sample as materialized (
    (select * from expired order by completed_at limit 500) union (select * from expired order by completed_at desc limit 500)
)
select (select ms from period), count(*), coalesce((select before_ms from period) - min(w.completed_at), 0)
  from sample w
 where w.status in ('SUCCESS', 'ERROR', 'CANCELLED')
   and (w.application_name = (select a.application_name from workflow_coordination.application a) or w.application_name is null)
   and not (w.status = 'CANCELLED' and exists (select from workflow_coordination.set_aside q
                                                where q.workflow_id = w.workflow_uuid and q.settled_at is null and q.returned_at is null offset 0))
   and (coalesce((select p.status from dbos.workflow_status p where p.workflow_uuid = w.parent_workflow_id), 'SUCCESS') in ('SUCCESS', 'ERROR', 'CANCELLED')
        or (select o.function_name = 'kesita.continued' and o.completed_at_epoch_ms > w.completed_at from dbos.operation_outputs o
             where o.workflow_uuid = w.parent_workflow_id and o.function_id = 0))
   and not exists (select from workflow_coordination.shared_child s where s.child_id = w.workflow_uuid
                      and (select u.status from dbos.workflow_status u where u.workflow_uuid = s.workflow_id) not in ('SUCCESS', 'ERROR', 'CANCELLED') offset 0)
   and not exists (select from (select c.status from dbos.workflow_status c where c.parent_workflow_id = w.workflow_uuid offset 0) c
                    where c.status not in ('SUCCESS', 'ERROR', 'CANCELLED') offset 0)
