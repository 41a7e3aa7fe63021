-- One query for each check of kesita doctor, named after the check. Each row is one problem, with a
-- severity, an object, a count, an age and a detail. The column total is the number of rows before
-- @limit is applied. The queries only read, and lock no rows.

-- name: no_worker
-- The service has no live worker. This is an error if it has work. It is not reported if the
-- service has no work and has never had a worker.
select case when w.waits then 'error' else 'warning' end as severity, a.application_name as object, 0::bigint as count,
       0::bigint as age_ms,
       'no worker of this service is alive; ' || case when w.waits then 'its work is waiting, and none is lost'
           else 'it has no work' end as detail,
       1::bigint as total
  from workflow_coordination.application a,
       (select exists (select from dbos.workflow_status u
                        where u.status in ('ENQUEUED', 'PENDING') and u.workflow_uuid not like 'kesita-probe-%')
            or exists (select from dbos.workflow_status u where u.status = 'DELAYED') as waits) w
 where not exists (
           select from workflow_coordination.executor e where e.state = 'active' and e.expires_at > clock_timestamp())
   and (w.waits or exists (select from workflow_coordination.queue_limit))

-- name: blocked_step
-- A transaction whose locks are blocking slow steps. The object is the workflow whose step started
-- first.
select 'warning' as severity, (array_agg(s.workflow_id order by s.since))[1] as object, count(*) as count,
       floor(extract(epoch from clock_timestamp() - min(s.since)) * 1000)::bigint as age_ms,
       format('steps that wait for a lock of session %s (login %s, program %s): %s', a.pid, a.usename,
              coalesce(nullif(a.application_name, ''), 'unknown'), count(*)) as detail, count(*) over () as total
  from workflow_coordination.slow_step s
       join pg_locks l on l.virtualxid = s.blocker and l.virtualtransaction = s.blocker
  join pg_stat_activity a on a.pid = l.pid
 where (select e.state = 'active' and e.expires_at > clock_timestamp() from workflow_coordination.executor e
         where e.executor_id = s.executor_id)
 group by a.pid, a.usename, a.application_name order by 4 desc limit @limit

-- name: workflows_failing
-- The object is the name of the workflows.
select 'error' as severity, f.name as object, f.failed + f.retrying as count,
       floor(extract(epoch from clock_timestamp() - f.since) * 1000)::bigint as age_ms,
       format('of %s recent workflows with this name: %s failed, %s retrying', f.total, f.failed, f.retrying) as detail,
       count(*) over () as total
  from workflow_coordination.failing_workflows() f order by 3 desc, 2 limit @limit

-- name: paused_queue
select 'warning' as severity, p.queue_name as object, 1::bigint as count,
       floor(extract(epoch from clock_timestamp() - p.since) * 1000)::bigint as age_ms,
       'nothing is claimed from it; kesita log shows who paused it' as detail, count(*) over () as total
  from workflow_coordination.paused_queue p order by p.since limit @limit

-- name: expired_executor
-- An expired executor that has not been revoked. This is an error if it has a live peer and expired
-- more than @overdue lease lengths ago. A patient executor that is connected and holds no work is only paused.
with expired as (
    select e.executor_id, e.lease_ms,
           floor(extract(epoch from clock_timestamp() - e.expires_at) * 1000)::bigint as age_ms, exists (
               select from workflow_coordination.executor l
                where l.state = 'active' and l.expires_at > clock_timestamp()
                  and l.application_name = e.application_name
                  and l.application_version = e.application_version) as peer,
           (select min(t.gid) from pg_prepared_xacts t -- older schemas lack the column disconnected_at
             where t.database = current_database()
               and t.prepared between e.registered_at and (to_jsonb(e) ->> 'disconnected_at')::timestamptz) as prepared
      from workflow_coordination.executor e where e.state = 'active' and e.expires_at <= clock_timestamp()
       and not (to_jsonb(e) @> '{"patient": true, "vanished": null, "culprits": null}'
                and exists (select from pg_stat_activity s where s.application_name = 'kesita:' || e.executor_id)
                and not exists (select from dbos.workflow_status w
                                 where w.status = 'PENDING' and w.executor_id = e.executor_id::text
                                   and w.workflow_uuid <> 'kesita-probe-' || e.executor_id))
)
select case when e.peer and e.age_ms > e.lease_ms * @overdue::float8 then 'error' else 'warning' end as severity,
       e.executor_id::text as object, coalesce(t.transactions, 0) as count, e.age_ms,
       case when e.prepared is not null
           then format('the prepared transaction %L may be its own, and must first be committed or rolled back',
                       e.prepared)
            when not e.peer then 'it has no live peer that could revoke it'
            when coalesce(t.transactions, 0) > 0 then 'its open transactions: ' || t.transactions || ', the oldest for '
                || t.oldest_ms / 1000 || ' s'
            when e.age_ms > e.lease_ms * @overdue::float8 then 'its revocation is overdue'
            else 'its revocation is due' end as detail,
       count(*) over () as total
  from expired e left join workflow_coordination.open_transactions() t on t.executor_id = e.executor_id
 order by 1, e.age_ms desc limit @limit

-- name: unendable_session
-- An expired executor whose takeover waits for a session that the schema's owner may not end. A peer with
-- the session's login ends it in its next scan, so this is an error only when the takeover is overdue.
select case when x.age_ms > e.lease_ms * @overdue::float8 then 'error' else 'warning' end as severity,
       e.executor_id::text as object,
       greatest(1, (select count(*) from dbos.workflow_status w
                     where w.status = 'PENDING' and w.executor_id = e.executor_id::text)) as count,
       x.age_ms, format('its takeover waits for sessions of %s; to end them, %I needs pg_signal_backend, or to be a superuser if they are a superuser''s',
                        s.logins, s.owner) as detail, count(*) over () as total
  from (select u.executor_id, u.owner, string_agg(quote_ident(u.login), ', ') as logins
          from workflow_coordination.unendable_sessions() u group by 1, 2) s
  join workflow_coordination.executor e on e.executor_id = s.executor_id,
       lateral (select floor(extract(epoch from clock_timestamp() - e.expires_at) * 1000)::bigint) x (age_ms)
 order by 1, x.age_ms desc limit @limit

-- name: orphaned_pending
-- An executor whose lease has ended and that still has pending workflows. This is an error if it
-- has a live peer and the takeover has been due for more than @overdue lease lengths.
with pending as (
    select w.executor_id, count(*) as n, min(coalesce(w.started_at_epoch_ms, w.created_at)) as since
      from dbos.workflow_status w
     where w.status = 'PENDING' and w.workflow_uuid <> ''
       and (w.started_at_epoch_ms is not null or not exists (
               select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))
     group by 1
), orphaned as (
    select p.n, e.executor_id, e.state, e.lease_ms, exists (
               select from workflow_coordination.executor l
                where l.state = 'active' and l.expires_at > clock_timestamp()
                  and l.application_name = e.application_name
                  and l.application_version = e.application_version) as peer,
           floor(extract(epoch from clock_timestamp()) * 1000)::bigint - greatest(p.since,
               floor(extract(epoch from coalesce(e.revoked_at, e.released_at, e.expires_at)) * 1000)::bigint) as age_ms
      from pending p join workflow_coordination.executor e
           on e.executor_id = workflow_coordination.executor_of(p.executor_id)
     where e.state <> 'active' or e.expires_at <= clock_timestamp()
)
select case when o.peer and o.age_ms > o.lease_ms * @overdue::float8 then 'error' else 'warning' end as severity,
       o.executor_id::text as object, o.n as count, o.age_ms,
       'pending workflows: ' || o.n || '; their executor is ' || case when o.state = 'active' then 'expired'
           else o.state end
           || case when not o.peer then '; no live peer can take them over'
                   when coalesce(t.transactions, 0) > 0
                       then '; the owner''s open transactions block the takeover: ' || t.transactions
                   when o.age_ms > o.lease_ms * @overdue::float8 then '; the takeover is overdue'
                   else '; the takeover is due' end as detail,
       count(*) over () as total
  from orphaned o left join workflow_coordination.open_transactions() t on t.executor_id = o.executor_id
 order by 1, o.age_ms desc limit @limit

-- name: missing_registry_row
-- An executor that owns pending workflows but has no lease, or a lease for another application.
-- No scan takes over such work. Owners whose name is not an executor ID are reported by
-- foreign_owner.
with pending as (
    select w.executor_id, w.application_name, w.application_version, count(*) as n,
           min(coalesce(w.started_at_epoch_ms, w.created_at)) as since
      from dbos.workflow_status w
     where w.status = 'PENDING' and w.workflow_uuid <> '' and w.workflow_uuid not like 'kesita-probe-%'
       and (coalesce(w.executor_id, '') = '' or workflow_coordination.executor_of(w.executor_id) is not null)
     group by 1, 2, 3
), strange as (
    select p.*, e.executor_id is not null as known, e.application_name as owner_application
      from pending p left join workflow_coordination.executor e
           on e.executor_id = workflow_coordination.executor_of(p.executor_id)
     where e.executor_id is null or e.application_name is distinct from p.application_name
)
select 'error' as severity, coalesce(nullif(s.executor_id, ''), '(none)') as object, s.n as count,
       floor(extract(epoch from clock_timestamp()) * 1000)::bigint - s.since as age_ms,
       'pending workflows of ' || coalesce(s.application_name, '(no application)') || ' '
           || coalesce(s.application_version, '(no version)')
           || ': ' || s.n || case when s.known then '; their owner is registered for ' || s.owner_application
                                  else '; their owner is not in the registry' end as detail,
       count(*) over () as total
  from strange s order by s.since limit @limit

-- name: foreign_owner
-- An owner of pending work whose name is not an executor ID. It cannot have a lease, so no scan
-- takes over its work.
with strange as (
    select w.executor_id, count(*) as n, min(coalesce(w.started_at_epoch_ms, w.created_at)) as since
      from dbos.workflow_status w
     where w.status = 'PENDING' and w.workflow_uuid <> '' and w.executor_id <> ''
       and workflow_coordination.executor_of(w.executor_id) is null group by 1
)
select 'error' as severity, s.executor_id as object, s.n as count,
       floor(extract(epoch from clock_timestamp()) * 1000)::bigint - s.since as age_ms,
       'pending workflows: ' || s.n || '; their owner''s name is not an executor ID' as detail,
       count(*) over () as total
  from strange s order by s.since limit @limit

-- name: stranded_version
-- Unfinished work of an application and version that has no live executor. Probes are ignored. Only
-- the first thousand workflows of each queue are examined: live workers take their own work from
-- the front, so stranded work accumulates there. Work without a version waits for the SDK's latest.
-- The age counts from the end of the version's last worker, unless all the work is younger.
with recursive queue (name) as (
    (select w.queue_name from dbos.workflow_status w where w.status in ('ENQUEUED', 'PENDING') order by w.queue_name
      limit 1)
    union all
    select (select w.queue_name from dbos.workflow_status w
             where w.status in ('ENQUEUED', 'PENDING') and w.queue_name > q.name
             order by w.queue_name limit 1) from queue q where q.name is not null
), unfinished as (
    select w.application_name, w.application_version, w.created_at from dbos.workflow_status w
     where w.status = 'PENDING' and w.workflow_uuid <> '' and coalesce(w.queue_name, '') not like 'kesita-probe-%'
    union all
    select e.* from queue q cross join lateral (
           select w.application_name, w.application_version, w.created_at from dbos.workflow_status w
            where w.status = 'ENQUEUED' and w.queue_name = q.name and w.workflow_uuid <> ''
            order by w.priority, w.created_at limit 1000) e
     where q.name not like 'kesita-probe-%'
    union all
    (select w.application_name, w.application_version, w.created_at from dbos.workflow_status w
      where w.status = 'DELAYED'
      order by w.delay_until_epoch_ms limit 1000)
), kind as (
    select u.application_name, count(*) as n, min(u.created_at) as since, coalesce(u.application_version, (
               select v.version_name from dbos.application_versions v, workflow_coordination.application a
                where coalesce(v.application_name, a.application_name) = a.application_name
                order by v.version_timestamp desc limit 1)) as application_version
      from unfinished u group by 1, 4
)
select 'error' as severity, coalesce(k.application_name, '(any application)') || ' '
       || coalesce(k.application_version, '(any version)') as object,
       k.n as count, floor(extract(epoch from clock_timestamp()) * 1000)::bigint - greatest(k.since, (
           select floor(extract(epoch from max(least(e.released_at, e.revoked_at, e.expires_at))) * 1000)::bigint
             from workflow_coordination.executor e
            where e.application_version = k.application_version
              and e.application_name = coalesce(k.application_name, e.application_name))) as age_ms,
       'unfinished workflows: ' || k.n || case when k.n >= 1000 then ' or more'
           else '' end || '; no executor of this application and version is alive' as detail,
       count(*) over () as total
  from kind k
 where not exists (select from workflow_coordination.executor e
                    where e.state = 'active' and e.expires_at > clock_timestamp()
                      and (e.application_name = k.application_name or k.application_name is null)
                      and (e.application_version = k.application_version or k.application_version is null))
 order by k.since limit @limit

-- name: empty_workflow_id
-- The workflow with the empty ID, which no takeover moves.
select 'error' as severity, 'the workflow with the empty ID' as object, 1::bigint as count,
       floor(extract(epoch from clock_timestamp()) * 1000)::bigint - w.created_at as age_ms,
       'state ' || w.status || ', owner ' || coalesce(nullif(w.executor_id, ''), '(none)') as detail, 1::bigint as total
  from dbos.workflow_status w
 where w.workflow_uuid = '' and w.status in ('ENQUEUED', 'PENDING', 'DELAYED')

-- name: slow_pending
-- A pending workflow of a live executor that has finished no step for @stuck_ms. Either a step is
-- over its budget, or the workflow is in a durable wait.
with old as (
    select w.workflow_uuid as id, w.name, w.executor_id, coalesce(w.started_at_epoch_ms, w.created_at) as since
      from dbos.workflow_status w
           join workflow_coordination.executor e on e.executor_id = workflow_coordination.executor_of(w.executor_id)
     where w.status = 'PENDING' and w.workflow_uuid <> '' and w.workflow_uuid not like 'kesita-probe-%'
       and e.state = 'active' and e.expires_at > clock_timestamp()
       and (w.started_at_epoch_ms is not null or not exists (
               select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))
       and coalesce(w.started_at_epoch_ms, w.created_at) < floor(extract(epoch from clock_timestamp()) * 1000)
           - @stuck_ms::bigint
), slow as (
    select o.*, greatest(o.since, (
               select max(s.completed_at_epoch_ms) from dbos.operation_outputs s where s.workflow_uuid = o.id)) as last
      from old o
)
select 'warning' as severity, s.id as object, 1::bigint as count,
       floor(extract(epoch from clock_timestamp()) * 1000)::bigint - s.last as age_ms,
       coalesce(s.name, '') || ' on live executor ' || s.executor_id || ': no step has finished in this time' as detail,
       count(*) over () as total
  from slow s where s.last < floor(extract(epoch from clock_timestamp()) * 1000) - @stuck_ms::bigint
 order by s.last limit @limit

-- name: blocked_queue
-- A queue or partition that has waiting work and is full, with slots occupied by executors that
-- have ended. This is an error if no live executor occupies any slot.
with limited as (
    select q.name, case when q.partition_queue and q.partition_concurrency is null
       and q.partition_worker_concurrency is null
                             and q.partition_rate_limit_max is null then null else q.concurrency end as global_limit,
           case when q.partition_queue and q.partition_concurrency is null and q.partition_worker_concurrency is null
                     and q.partition_rate_limit_max is null then q.concurrency
                         else q.partition_concurrency end as part_limit
      from dbos.queues q where q.name not like 'kesita-probe-%'
), active as (
    select w.queue_name, w.queue_partition_key as part, e.state = 'active' and e.expires_at > clock_timestamp()
           -- A held or parked workflow keeps its slot on purpose, and has a symptom of its own.
           or not (w.started_at_epoch_ms is not null or not exists (select from workflow_coordination.set_aside k
                  where k.workflow_id = w.workflow_uuid offset 0)) as alive
      from dbos.workflow_status w
      left join workflow_coordination.executor e on e.executor_id = workflow_coordination.executor_of(w.executor_id)
     where w.status = 'PENDING'
), use as (
    select a.queue_name, null::text as part, l.global_limit as places, count(*) as taken,
           count(*) filter (where a.alive) as alive
      from active a join limited l on l.name = a.queue_name where l.global_limit is not null group by 1, 3
    union all
    select a.queue_name, a.part, l.part_limit, count(*), count(*) filter (where a.alive)
      from active a join limited l on l.name = a.queue_name where l.part_limit is not null and a.part is not null
     group by 1, 2, 3
), blocked as materialized (
    -- Materialized, so that the waiting work, which may be a million rows, is counted only for
    -- blocked queues.
    select * from use u where u.taken >= u.places and u.alive < u.taken
)
select case when b.alive = 0 then 'error' else 'warning' end as severity,
       b.queue_name || coalesce(', partition ' || b.part, '') as object, w.waiting as count,
       floor(extract(epoch from clock_timestamp()) * 1000)::bigint - w.since as age_ms,
       'waiting workflows: ' || w.waiting || '; slots occupied: ' || b.taken || ' of ' || b.places
           || ', by live executors: ' || b.alive
           || ', by executors that have ended: ' || (b.taken - b.alive) as detail,
       count(*) over () as total
  from blocked b cross join lateral (
       select count(*) as waiting, min(e.updated_at) as since from dbos.workflow_status e
        where e.status = 'ENQUEUED' and e.queue_name = b.queue_name
          and (b.part is null or e.queue_partition_key = b.part)) w
 where w.waiting > 0
 order by 1, w.since limit @limit

-- name: long_wait
-- A queue with workflows that entered it long ago. Only workers run this query, for their log; the
-- console has the same age as a metric. It examines the first thousand workflows of each queue, and the
-- first thousand of its least urgent priority, which newer work may keep from ever reaching the front.
with recursive queue (name) as (
    (select w.queue_name from dbos.workflow_status w where w.status in ('ENQUEUED', 'PENDING') order by w.queue_name
      limit 1)
    union all
    select (select w.queue_name from dbos.workflow_status w
             where w.status in ('ENQUEUED', 'PENDING') and w.queue_name > q.name
             order by w.queue_name limit 1) from queue q where q.name is not null
)
select 'warning' as severity, q.name as object, count(*) as count,
       floor(extract(epoch from now()) * 1000)::bigint - min(w.updated_at) as age_ms, '' as detail,
       count(*) over () as total
  from queue q cross join lateral (
       (select e.workflow_uuid, e.updated_at from dbos.workflow_status e
         where e.status = 'ENQUEUED' and e.queue_name = q.name order by e.priority, e.created_at limit 1000)
       union
       (select e.workflow_uuid, e.updated_at from dbos.workflow_status e
         where e.status = 'ENQUEUED' and e.queue_name = q.name
           and e.priority >= (select l.priority from dbos.workflow_status l -- "=" would allow the index on created_at
                               where l.status = 'ENQUEUED' and l.queue_name = q.name order by l.priority desc limit 1)
         order by e.priority, e.created_at limit 1000)) w
 where q.name not like 'kesita-probe-%'
   and w.updated_at < floor(extract(epoch from now()) * 1000)::bigint - @long_wait_ms::bigint
 group by q.name order by min(w.updated_at) limit @limit

-- name: unserved_queue
-- A queue with waiting work that nobody polls. Either it is not registered, or it has a free slot
-- and a live executor but has had no claim for @stall_ms.
with kind as materialized (
    select coalesce(w.queue_name, '') as queue_name, w.application_name, w.application_version, count(*) as n,
           min(w.updated_at) as since
      from dbos.workflow_status w
     where w.status = 'ENQUEUED' and coalesce(w.queue_name, '') not like 'kesita-probe-%'
     group by 1, 2, 3
), waiting as (
    select w.queue_name, sum(w.n)::bigint as n, min(w.since) as since
      from kind w
     where exists (select from workflow_coordination.executor e
                    where e.state = 'active' and e.expires_at > clock_timestamp()
                      and (e.application_name = w.application_name or w.application_name is null)
                      and (e.application_version = w.application_version or w.application_version is null))
     group by 1
), judged as (
    select w.*, q.name is not null or w.queue_name = '_dbos_internal_queue' as registered,
           q.rate_limit_max is null and q.partition_rate_limit_max is null and not coalesce(q.partition_queue, false)
               and coalesce(q.concurrency > (select count(*) from dbos.workflow_status p
                       where p.status = 'PENDING' and p.queue_name = w.queue_name), true) as room,
           (select max(r.started_at_epoch_ms) from dbos.workflow_status r
             where r.started_at_epoch_ms > floor(extract(epoch from now()) * 1000)::bigint - @stall_ms::bigint
               and r.queue_name = w.queue_name) as last_claim,
           floor(extract(epoch from clock_timestamp()) * 1000)::bigint - w.since as age_ms
      from waiting w left join dbos.queues q on q.name = w.queue_name
)
select case when j.registered then 'warning' else 'error' end as severity,
       coalesce(nullif(j.queue_name, ''), '(none)') as object, j.n as count, j.age_ms,
       'waiting workflows: ' || j.n || case when j.registered then '; a slot is free, but no worker claims them'
           else '; the queue is not registered' end as detail,
       count(*) over () as total
  from judged j
 where not j.registered or j.room and j.last_claim is null and j.age_ms > @stall_ms::bigint
   and j.queue_name not in (select p.queue_name from workflow_coordination.paused_queue p)
 order by 1, j.age_ms desc limit @limit

-- name: quarantined
-- A quarantined workflow that is settled and waits for an operator.
select 'warning' as severity, q.workflow_id as object, w.recovery_attempts as count,
       floor(extract(epoch from clock_timestamp() - q.since) * 1000)::bigint as age_ms,
       coalesce(q.workflow_name, '') || ' lost ' || w.recovery_attempts || ' workers (' || q.reason
           || '), settled by its service' as detail,
       count(*) over () as total
  from workflow_coordination.set_aside q join dbos.workflow_status w on w.workflow_uuid = q.workflow_id
 where w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED' and q.settled_at is not null and q.reason <> 'discarded'
 order by q.since limit @limit

-- name: unsettled
-- A quarantined or cancelled workflow whose business state is not settled, or one that the SDK gave
-- up on and no scan has found yet. This is an error after a failed settlement, or after
-- @unsettled_ms.
with open as (
    select q.workflow_id as id, coalesce(q.workflow_name, '') as name, q.settle_failures as failures,
           floor(extract(epoch from clock_timestamp() - q.since) * 1000)::bigint as age_ms,
           case when q.settle_failures > 0 then 'settling it failed ' || q.settle_failures || ' times'
                when q.signalled_at is null then 'not signalled and not settled' else 'not settled' end as detail
      from workflow_coordination.set_aside q where q.settled_at is null and q.returned_at is null
       and not exists (select from dbos.workflow_status w where w.workflow_uuid = q.workflow_id
                          and w.status not in ('MAX_RECOVERY_ATTEMPTS_EXCEEDED', 'CANCELLED'))
    union all
    select w.workflow_uuid, coalesce(w.name, ''), 0,
           floor(extract(epoch from clock_timestamp()) * 1000)::bigint - coalesce(w.completed_at, w.updated_at),
           'given up by the SDK, and no worker has found it yet'
      from dbos.workflow_status w
     where w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
       and not exists (select from workflow_coordination.set_aside q where q.workflow_id = w.workflow_uuid)
)
select case when o.failures > 0 or o.age_ms > @unsettled_ms::bigint then 'error' else 'warning' end as severity,
       o.id as object, o.failures::bigint as count, o.age_ms, trim(o.name || ' ' || o.detail) as detail,
       count(*) over () as total
  from open o order by 1, o.age_ms desc limit @limit

-- name: parked
-- A workflow whose name no worker had registered, or whose history does not fit the code.
select 'warning' as severity, p.workflow_id as object, 1::bigint as count,
       floor(extract(epoch from clock_timestamp() - p.since) * 1000)::bigint as age_ms,
       case when p.reason = 'code_changed'
           then 'its history does not fit the code: ' || coalesce(to_jsonb(p) ->> 'difference', '')
            else 'no worker had registered the name ' || coalesce(w.name, '(none)') end || '; its queue is '
                || coalesce(nullif(w.queue_name, ''), '(none)') as detail,
       count(*) over () as total
  from workflow_coordination.set_aside p join dbos.workflow_status w on w.workflow_uuid = p.workflow_id
 where p.workflow_id <> '' and p.kind = 'parked'
   and (w.status = 'DELAYED' or w.status = 'PENDING' and w.started_at_epoch_ms is null)
 order by p.since limit @limit

-- name: held_suspect
-- The workflows that are held because they lost two or more attempts, by application and version.
select 'warning' as severity, concat_ws(' ', w.application_name, w.application_version) as object, count(*) as count,
       floor(extract(epoch from clock_timestamp() - min(s.since)) * 1000)::bigint as age_ms,
       'workflows held back: ' || count(*) as detail, count(*) over () as total
  from workflow_coordination.set_aside s join dbos.workflow_status w on w.workflow_uuid = s.workflow_id
 where s.kind = 'held' and (w.status = 'DELAYED' or w.status = 'PENDING' and w.started_at_epoch_ms is null)
 group by 2 order by 4 desc limit @limit

-- name: last_attempt
-- A workflow that will be quarantined if it loses one more worker, because it is on its last
-- attempt or its last allowed claim. One that has had all its attempts refunded is examined only among
-- the first thousand of its queue. It is usually there, because a returned workflow keeps its place.
with recursive queue (name) as (
    (select w.queue_name from dbos.workflow_status w where w.status in ('ENQUEUED', 'PENDING') order by w.queue_name
      limit 1)
    union all
    select (select w.queue_name from dbos.workflow_status w
             where w.status in ('ENQUEUED', 'PENDING') and w.queue_name > q.name
             order by w.queue_name limit 1) from queue q where q.name is not null
), head as (
    select e.workflow_uuid from queue q cross join lateral (
           select w.workflow_uuid from dbos.workflow_status w
            where w.status = 'ENQUEUED' and w.queue_name = q.name order by w.priority, w.created_at limit 1000) e
     where exists (select from workflow_coordination.takeover t
                    where t.workflow_id = e.workflow_uuid and t.refund > 0 offset 0)
)
select 'warning' as severity, w.workflow_uuid as object, w.recovery_attempts as count,
       floor(extract(epoch from clock_timestamp()) * 1000)::bigint - w.created_at as age_ms,
       coalesce(w.name, '') || ': ' || case when n.attempts >= l.attempts - n.more
           then n.attempts || ' of ' || l.attempts || ' attempts'
           else n.claims || ' of ' || l.claims || ' claims' end || ' used, '
           || case when w.status = 'PENDING' then 'the last one is running'
               else 'the next one is the last' end as detail,
       count(*) over () as total
  from dbos.workflow_status w
 cross join lateral (
     select coalesce(w.recovery_attempts, 0) as attempts,
            coalesce(w.recovery_attempts, 0) + coalesce(sum(t.refund), 0) as claims,
                            case when w.status = 'ENQUEUED' then 1 else 0 end as more
                       from workflow_coordination.takeover t where t.workflow_id = w.workflow_uuid) n
 cross join lateral ( -- to_jsonb, because schemas before version 6 lack the column
       select coalesce(min(own.n), @max_attempts::bigint) as attempts,
              greatest(min(own.n), @claim_ceiling::bigint) as claims
         from workflow_coordination.sdk_workflows d,
              lateral (select (to_jsonb(d) -> 'max_attempts' ->> concat_ws('/', w.name,
                                                                           nullif(w.config_name, '')))::bigint as n) own
        where n.claims > 0 and d.executor_id = workflow_coordination.executor_of(w.executor_id)) l
 where w.status in ('ENQUEUED', 'PENDING') and w.workflow_uuid <> ''
   and (w.status = 'PENDING' or w.recovery_attempts > 0 or w.workflow_uuid in (select unnest(array(table head))))
   and (w.status = 'ENQUEUED' or w.started_at_epoch_ms is not null or not exists (
           select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))
   and (n.attempts >= l.attempts - n.more or n.claims >= l.claims - n.more)
 order by w.created_at + 0 limit @limit -- "+ 0" avoids that column's index, which covers all finished workflows

-- name: abandoned_queue
-- The private queue or probe of an executor that has ended. A scan removes these when it takes over
-- the executor. This is an error if the executor is not in the registry, because then no scan will.
with private as (
    select substr(q.name, 14) as executor from dbos.queues q where q.name like 'kesita-probe-%'
    union
    select substr(w.queue_name, 14) from dbos.workflow_status w
     where w.status in ('ENQUEUED', 'PENDING') and w.queue_name like 'kesita-probe-%'
), judged as (
    select p.executor, e.executor_id is not null as known,
           floor(extract(epoch from clock_timestamp()
                         - coalesce(e.revoked_at, e.released_at, e.expires_at)) * 1000)::bigint as age_ms
      from private p left join workflow_coordination.executor e
           on e.executor_id = workflow_coordination.executor_of(p.executor)
     where e.executor_id is null or e.state <> 'active' or e.expires_at <= clock_timestamp()
)
select case when j.known then 'warning' else 'error' end as severity, 'kesita-probe-' || j.executor as object,
       1::bigint as count,
       coalesce(j.age_ms, 0) as age_ms,
       case when j.known then 'its executor has ended; a peer''s next scan removes the queue'
            else 'its executor is not in the registry' end as detail,
       count(*) over () as total
  from judged j order by 1, 2 limit @limit

-- name: multixact_age
-- The age of the oldest multixact. Each write of a worker shares the lock on its executor's row
-- with other writes, so busy workers consume multixact IDs. Vacuum reclaims them unless something
-- holds it back. This is a warning when the server forces a vacuum, and an error when it reaches
-- the failsafe age.
with oldest as (
    select c.oid::regclass::text as name, mxid_age(c.relminmxid)::bigint as age
      from pg_class c where c.relkind in ('r', 't', 'm') and c.relminmxid <> '0' order by 2 desc, 1 limit 1
), limits as (
    select current_setting('autovacuum_multixact_freeze_max_age')::bigint as forced,
           coalesce(current_setting('vacuum_multixact_failsafe_age', true)::bigint, 1600000000) as failsafe
)
select case when o.age > l.failsafe then 'error' else 'warning' end as severity, o.name as object, o.age as count,
       0::bigint as age_ms,
       'multixacts since its oldest one: ' || o.age || '; the server forces a vacuum above ' || l.forced as detail,
       count(*) over () as total
  from oldest o cross join limits l where o.age > l.forced limit @limit

-- name: multixact_members
-- A multixact has one member for each transaction that shares the lock, so concurrent writers can
-- use up the members long before the IDs. This is a warning at half of the space, where the server
-- forces vacuums, and an error at three quarters. The object is the database with the oldest
-- multixact. Fewer than 100,000 multixacts cannot fill half of the space.
select case when m.members > 0.75 * 2 ^ 32 then 'error' else 'warning' end as severity,
       (select d.datname::text from pg_database d order by mxid_age(d.datminmxid) desc, 1 limit 1) as object,
       m.members as count, 0::bigint as age_ms,
       format('about %s%% of the server''s space for multixact members is in use; when it is full, the writes of workers fail',
              round(100 * m.members / 2 ^ 32)) as detail, 1::bigint as total
  from workflow_coordination.multixact_members(100000) m (members) where m.members > 0.5 * 2 ^ 32
