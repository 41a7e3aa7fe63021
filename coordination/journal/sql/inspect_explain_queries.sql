-- The queries that tell people and monitors what state work is in. They only read, and lock no
-- rows. They run inside journal.Look, which forces index plans, so their cost depends on the
-- unfinished work and not on the number of finished workflows.
--
-- A held or parked workflow is pending without a claim time, or delayed; see recovery_set_aside.sql.

-- name: force_index_plans
-- Forces index plans for this transaction, whatever the statistics say.
select set_config('enable_seqscan', 'off', true), set_config('enable_hashjoin', 'off', true),
       set_config('enable_mergejoin', 'off', true), set_config('jit', 'off', true)

-- name: history
select w.workflow_uuid, coalesce(w.name, ''), coalesce(w.application_name, ''), w.status, coalesce(w.queue_name, ''),
       coalesce(w.executor_id, ''),
       coalesce(w.recovery_attempts, 0), to_timestamp(w.created_at / 1000.0),
       to_timestamp(w.started_at_epoch_ms / 1000.0), to_timestamp(w.completed_at / 1000.0)
  from dbos.workflow_status w
 where w.workflow_uuid = any ($1)
 order by w.created_at, w.workflow_uuid

-- name: checkpoints
-- The SDK records no end for the start of a child.
select o.workflow_uuid, o.function_id, o.function_name,
       to_timestamp(coalesce(o.started_at_epoch_ms, o.completed_at_epoch_ms, 0) / 1000.0),
       to_timestamp(coalesce(o.completed_at_epoch_ms, o.started_at_epoch_ms, 0) / 1000.0)
  from dbos.operation_outputs o
 where o.workflow_uuid = any ($1)
 order by o.workflow_uuid, o.function_id

-- name: executor
-- One executor: its lease, the work that it holds, and its open transactions.
select e.executor_id, e.application_name, e.application_version, e.state, e.worker_login::text, e.build_version,
       e.lease_ms,
       e.registered_at, e.heartbeat_at, e.expires_at, coalesce(e.revoked_at, e.released_at, e.expires_at) as ended_at,
       e.state = 'active' and e.expires_at > clock_timestamp() as live, clock_timestamp() as now,
       (select count(*) from dbos.workflow_status w
         where w.status = 'PENDING' and w.executor_id = e.executor_id::text
           and w.workflow_uuid <> 'kesita-probe-' || e.executor_id
           and (w.started_at_epoch_ms is not null or not exists (select from workflow_coordination.set_aside k
                   where k.workflow_id = w.workflow_uuid offset 0))) as pending,
       coalesce(t.transactions, 0) as transactions, coalesce(t.oldest_ms, 0) as oldest_ms
  from workflow_coordination.executor e
  left join workflow_coordination.open_transactions() t on t.executor_id = e.executor_id
 where e.executor_id = $1

-- name: count_pending
select count(*) from dbos.workflow_status w
 where w.status = 'PENDING' and w.executor_id = $1::uuid::text and w.workflow_uuid <> ''
   and (w.started_at_epoch_ms is not null or not exists (
           select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))

-- name: workflow
-- The state of one workflow, with what Kesita has recorded about it.
select coalesce(w.name, '') as name, w.status, coalesce(w.queue_name, '') as queue,
       coalesce(w.queue_partition_key, '') as partition, w.priority, coalesce(w.executor_id, '') as executor_id,
       coalesce(w.application_name, '') as application, coalesce(w.application_version, '') as version,
       coalesce(w.recovery_attempts, 0) as attempts,
       (select coalesce(sum(t.refund), 0) from workflow_coordination.takeover t
         where t.workflow_id = $1)::bigint as refunds,
       coalesce(w.parent_workflow_id, '') as parent_id, coalesce(w.forked_from, '') as forked_from,
       coalesce((select f.workflow_uuid from dbos.workflow_status f
                  where w.was_forked_from and f.forked_from = $1 and (f.status <> 'CANCELLED') is true
                  order by f.created_at + 0 desc limit 1), '') as fork,
       to_timestamp(w.created_at / 1000.0) as submitted_at, to_timestamp(w.updated_at / 1000.0) as updated_at,
       to_timestamp(w.started_at_epoch_ms / 1000.0) as claimed_at, to_timestamp(w.completed_at / 1000.0) as finished_at,
       to_timestamp(w.delay_until_epoch_ms / 1000.0) as delayed_until,
       to_timestamp(w.workflow_deadline_epoch_ms / 1000.0) as deadline,
       coalesce(q.kind, '') as kind, coalesce(q.reason, '') as reason,
       coalesce(to_jsonb(q) ->> 'difference', '') as difference,
       coalesce(q.queue_name, '') as home_queue, q.settled_at,
       coalesce(q.settle_failures, 0) as settle_failures, a.application_name as database_application,
       clock_timestamp() as now,
       (select p.since from workflow_coordination.paused_queue p where p.queue_name = w.queue_name) as paused_at,
       exists (select from workflow_coordination.executor e
                where e.state = 'active' and e.expires_at > clock_timestamp()) as any_worker,
       coalesce((select v.version_name from dbos.application_versions v
                  where coalesce(v.application_name, a.application_name) = a.application_name
                  order by v.version_timestamp desc limit 1), '') as latest_version
  from dbos.workflow_status w
 cross join workflow_coordination.application a
  left join workflow_coordination.set_aside q on q.workflow_id = w.workflow_uuid
        and (w.status in ('MAX_RECOVERY_ATTEMPTS_EXCEEDED', 'DELAYED', 'CANCELLED')
             or w.status = 'PENDING' and w.started_at_epoch_ms is null and q.kind in ('held', 'parked'))
 where w.workflow_uuid = $1

-- name: failure
-- Why a workflow failed, and whether this login may read the error itself.
select coalesce(min(f.step), ''), coalesce(min(f.fault), ''),
       has_column_privilege('dbos.workflow_output', 'error', 'select')
  from workflow_coordination.failure f where f.workflow_id = $1

-- name: error
select coalesce((select o.error from dbos.workflow_output o where o.workflow_uuid = $1), '')

-- name: slow_step
-- The slow step that the owner reported during the current claim. The blocker is identified by its
-- open transaction, because process IDs are reused.
select s.step, s.since, s.try, s.pausing, s.fault, s.host, s.called_at,
       (select jsonb_build_object('pid', a.pid, 'login', a.usename, 'program', a.application_name)
          from pg_locks l join pg_stat_activity a on a.pid = l.pid
         where l.virtualxid = s.blocker and l.virtualtransaction = s.blocker) as blocker
  from workflow_coordination.slow_step s, dbos.workflow_status w
 where s.workflow_id = $1 and w.workflow_uuid = $1 and s.executor_id::text = w.executor_id
   and s.noted_at >= to_timestamp(coalesce(w.started_at_epoch_ms, w.created_at) / 1000.0)
 order by s.since desc limit 1

-- name: awaited
select a.kind, a.subject, a.topic from workflow_coordination.wait a where a.workflow_id = $1

-- name: paused_step
-- The step that pauses between two tries, in the form of slow_step. Only a schema that has such pauses has the column.
select a.step_name as step, a.since, (a.tries ->> 'Begun')::integer as try, true as pausing,
       a.tries ->> 'Fault' as fault, '' as host,
       null::timestamptz as called_at, null::jsonb as blocker
  from workflow_coordination.wait a where a.workflow_id = $1

-- name: cancelled_runs
-- The cancelled workflows of a queue ($1) whose steps are still running on a live worker, where they keep their slots.
-- The SDK's cancellation clears the queue name, so such a workflow counts against every queue. As a join, the
-- subquery could read the whole history.
select distinct s.workflow_id
  from workflow_coordination.slow_step s join workflow_coordination.executor e using (executor_id)
 where e.state = 'active' and e.expires_at > clock_timestamp()
   and (select w.status = 'CANCELLED' and coalesce(w.queue_name, $1) = $1 from dbos.workflow_status w
         where w.workflow_uuid = s.workflow_id)
 order by 1

-- name: sdk_wait
-- What a plain DBOS workflow ($1) seems to be waiting for. There is no row if it seems to be
-- working. The query "waiting" explains the signs.
with last as (
    select o.function_id, o.function_name, o.child_workflow_id, to_timestamp(o.completed_at_epoch_ms / 1000.0) as until
      from dbos.workflow_status w join dbos.operation_outputs o on o.workflow_uuid = w.workflow_uuid
     where w.workflow_uuid = $1 and w.class_name is distinct from 'Definition' order by o.function_id desc limit 1
)
select '' as child, gap.found as receives, case when l.until > now() then l.until end as until
  from last l, lateral (select l.function_id > 0 and not exists (
       select from dbos.operation_outputs b
        where b.workflow_uuid = $1 and b.function_id = l.function_id - 1) as found) gap
 where l.function_name = 'DBOS.sleep' and (gap.found or l.until > now())
union all
(select c.workflow_uuid, false, null
   from last l, dbos.operation_outputs o join dbos.workflow_status c on c.workflow_uuid = o.child_workflow_id
  where l.child_workflow_id is not null and o.workflow_uuid = $1
    and c.status in ('ENQUEUED', 'PENDING', 'DELAYED', 'SUSPENDED')
  order by o.function_id limit 1)

-- name: blockers
select a.pid, coalesce(a.usename::text, '') as login, coalesce(a.application_name, '') as program
  from pg_locks l join pg_stat_activity a on a.pid = l.pid
 where l.virtualxid = l.virtualtransaction and l.virtualxid = (
           select workflow_coordination.blocker_of(array[$1::integer]))

-- name: peers
-- The live executors of an application ($1) and a version ($2, or any version if that is empty).
select count(*) as live, coalesce(max(e.lease_ms), 0) as lease_ms
  from workflow_coordination.executor e
 where e.state = 'active' and e.expires_at > clock_timestamp() and e.application_name = $1
   and (e.application_version = $2 or $2 = '')

-- name: queue
-- The limits of a queue ($1) and of its partition ($2), and their current use. Also the number of
-- workflows ahead of one with a given priority ($3) and submission time ($4). The limits are
-- resolved in the same way as in the SDK. The runs of cancelled_runs ($5) count against the limit per worker.
with queue as (
    select q.polling_interval_sec, q.partition_queue,
           case when not legacy then q.concurrency end as global_limit,
           case when not legacy then q.worker_concurrency end as worker_limit,
           case when not legacy then q.rate_limit_max end as rate_max,
           coalesce(q.rate_limit_period_sec, 0) as rate_period,
           case when legacy then q.concurrency else q.partition_concurrency end as part_limit,
           case when legacy then q.worker_concurrency else q.partition_worker_concurrency end as part_worker_limit,
           case when legacy then q.rate_limit_max else q.partition_rate_limit_max end as part_rate_max,
           coalesce(case when legacy then q.rate_limit_period_sec else q.partition_rate_limit_period_sec end,
                    0) as part_rate_period
      from (select *, partition_queue and partition_concurrency is null and partition_worker_concurrency is null
                      and partition_rate_limit_max is null as legacy from dbos.queues) q
     where q.name = $1
    union all
    select 1.0, false, null, null, null, 0, null, null, null, 0 where $1 = '_dbos_internal_queue'
), pending as (
    select w.executor_id, w.queue_partition_key is not distinct from nullif($2, '') as same_part, count(*) as n
      from dbos.workflow_status w where w.status = 'PENDING' and w.queue_name = $1 group by 1, 2
), live as (
    select e.executor_id::text as id, coalesce(sum(p.n) filter (where p.same_part), 0) as part_used,
           coalesce(sum(p.n), 0) + (select count(*) from workflow_coordination.slow_step s
                                     where s.executor_id = e.executor_id and s.workflow_id = any ($5)) as used
      from workflow_coordination.executor e left join pending p on p.executor_id = e.executor_id::text
     where e.state = 'active' and e.expires_at > clock_timestamp() group by e.executor_id
), started as (
    select w.queue_partition_key is not distinct from nullif($2, '') as same_part, w.started_at_epoch_ms as at
      from dbos.workflow_status w
     where w.rate_limited and w.queue_name = $1 and w.status not in ('ENQUEUED', 'DELAYED')
       and w.started_at_epoch_ms > (
               select floor(extract(epoch from now()) * 1000
                          - greatest(max(greatest(q.rate_period, q.part_rate_period)), 0) * 1000)::bigint from queue q)
), rate as (
    select count(s.at) as used, min(s.at) + q.rate_period * 1000 as free_ms from queue q left join started s
        on s.at > floor(extract(epoch from now()) * 1000) - q.rate_period * 1000 group by q.rate_period
), part_rate as (
    select count(s.at) as used, min(s.at) + q.part_rate_period * 1000 as free_ms from queue q left join started s
        on s.same_part and s.at > floor(extract(epoch from now()) * 1000) - q.part_rate_period * 1000
            group by q.part_rate_period
)
select (q.polling_interval_sec * 1000)::bigint as poll_ms, q.partition_queue as partitioned,
       q.global_limit, (select coalesce(sum(p.n), 0) from pending p)::bigint as global_used,
       q.worker_limit * (select count(*) from live) as worker_limit, (
           select coalesce(sum(least(l.used, q.worker_limit)), 0) from live l)::bigint as worker_used,
       q.rate_max as rate_limit, (select r.used from rate r) as rate_used,
       to_timestamp((select r.free_ms from rate r) / 1000.0) as rate_free_at,
       q.part_limit, (select coalesce(sum(p.n), 0) from pending p where p.same_part)::bigint as part_used,
       q.part_worker_limit * (select count(*) from live) as part_worker_limit,
       (select coalesce(sum(least(l.part_used, q.part_worker_limit)), 0) from live l)::bigint as part_worker_used,
       q.part_rate_max as part_rate_limit,
       (select r.used from part_rate r) as part_rate_used,
       to_timestamp((select r.free_ms from part_rate r) / 1000.0) as part_rate_free_at,
       (select count(*) from dbos.workflow_status w where w.status = 'ENQUEUED' and w.queue_name = $1
           and (w.priority, w.created_at) < ($3::integer, $4::bigint)) as ahead,
       to_timestamp((select max(w.started_at_epoch_ms) from dbos.workflow_status w
         where w.queue_name = $1 and w.started_at_epoch_ms > floor(extract(epoch from now()) * 1000)::bigint
               - 600000) / 1000.0) as last_claim_at
  from queue q

-- name: may_call
-- Whether the function $1 is installed. A command may be newer than the schema.
select coalesce(has_function_privilege(to_regproc('workflow_coordination.' || $1::text)::oid, 'execute'), false)

-- name: start_limits
select kind, allowed::bigint, used, to_timestamp(free_ms / 1000.0) as free_at
  from workflow_coordination.start_limits($1, $2)

-- name: unread
select messages, topics from workflow_coordination.unread_messages($1)

-- name: holders
-- The executors that occupy the slots of a queue ($1), or of one of its partitions ($2).
select coalesce(w.executor_id, '') as executor_id,
       case when not (w.started_at_epoch_ms is not null or not exists (
           select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0))
            then 'set aside'
            when e.executor_id is null then 'unregistered' when e.state <> 'active' then e.state
            when e.expires_at > clock_timestamp() then 'live' else 'expired' end as lease,
       count(*) as workflows
  from dbos.workflow_status w
  left join workflow_coordination.executor e on e.executor_id = workflow_coordination.executor_of(w.executor_id)
 where w.status = 'PENDING' and w.queue_name = $1 and ($2::text is null or w.queue_partition_key = $2)
 group by 1, 2 order by 3 desc, 1 limit 20

-- name: turn
-- How many workflows of an application ($1) and a version ($2) are held, and how many are on
-- probation.
select count(*) filter (where w.status = 'DELAYED' or w.status = 'PENDING' and w.started_at_epoch_ms is null) as held,
       count(s.returned_at) as on_probation
  from workflow_coordination.set_aside s join dbos.workflow_status w on w.workflow_uuid = s.workflow_id
 where s.kind = 'held' and w.application_name = $1 and w.application_version = $2

-- name: takeovers
-- The table records an early takeover as expired. Only the lost executor's row shows the
-- difference.
select t.happened_at, t.action, t.lost_executor, t.scanner_executor, coalesce(t.queue_name, '') as queue, t.attempts,
       t.checkpoints,
       case when t.cause = 'expired' and (select e.vanished from workflow_coordination.executor e
                                           where e.executor_id = t.lost_executor) is not null
            then 'vanished' else t.cause end as cause
  from workflow_coordination.takeover t where t.workflow_id = $1
 order by t.takeover_id desc limit 20

-- name: unfinished
-- The unfinished workflows, in groups that mostly wait for the same thing, with the oldest workflow
-- of each group.
with unfinished as (
    select w.workflow_uuid, case when w.status = 'ENQUEUED' or w.started_at_epoch_ms is not null or not exists (
               select from workflow_coordination.set_aside k where k.workflow_id = w.workflow_uuid offset 0)
                                 -- Held and parked workflows form their own groups.
                                 then w.status else 'DELAYED' end as status,
           w.queue_name, w.application_name, w.application_version, w.executor_id, w.created_at
      from dbos.workflow_status w
     where w.status in ('ENQUEUED', 'PENDING') and coalesce(w.queue_name, '') not like 'kesita-probe-%'
    union all
    select w.workflow_uuid, w.status, w.queue_name, w.application_name, w.application_version, w.executor_id,
           w.created_at
      from dbos.workflow_status w where w.status = 'DELAYED'
    union all
    select w.workflow_uuid, w.status, w.queue_name, w.application_name, w.application_version, w.executor_id,
           w.created_at
      from dbos.workflow_status w where w.status = 'MAX_RECOVERY_ATTEMPTS_EXCEEDED'
       and not exists (select from workflow_coordination.set_aside d
                        where d.workflow_id = w.workflow_uuid and d.reason = 'discarded' offset 0)
), grouped as (
    select count(*) as workflows, min(u.created_at) as since,
           -- Encodes (creation time, ID) as text, so that min() finds the oldest workflow.
           min(lpad(u.created_at::text, 20, '0') || u.workflow_uuid collate "C") as oldest
      from unfinished u
      left join workflow_coordination.executor e on e.executor_id = case when u.status = 'PENDING'
          then workflow_coordination.executor_of(u.executor_id) end
      left join workflow_coordination.set_aside s on s.workflow_id = case when u.status = 'DELAYED'
          then u.workflow_uuid end
     group by u.status, u.queue_name, u.application_name, u.application_version, u.workflow_uuid = '',
              e.state, e.expires_at > clock_timestamp(), s.kind,
              case when u.status = 'DELAYED' and s.kind is null then -- no wait row: asleep if it has ever run
                   coalesce((select a.kind from workflow_coordination.wait a where a.workflow_id = u.workflow_uuid),
                            (u.executor_id <> '')::text) end,
              u.status = 'PENDING' and u.workflow_uuid in (
                  select r.workflow_id from workflow_coordination.slow_step r where r.fault <> ''),
              u.status = 'PENDING' and u.workflow_uuid in (
                  select b.workflow_id from workflow_coordination.slow_step b where b.blocker is not null)
)
select g.workflows, to_timestamp(g.since / 1000.0) as since, substr(g.oldest, 21) as oldest
  from grouped g order by g.since, g.oldest limit $1

-- name: waits_for_operator
-- The quarantined, parked and held workflows, starting with the one that has been set aside
-- longest. A discarded workflow is listed until it is settled.
select s.kind, s.workflow_id, coalesce(w.name, '') as name, coalesce(w.queue_name, s.queue_name, '') as queue,
       coalesce(w.recovery_attempts, 0) as attempts,
       s.reason, coalesce(w.executor_id, '') as executor_id, s.since, s.settled_at, s.settle_failures
  from workflow_coordination.set_aside s join dbos.workflow_status w on w.workflow_uuid = s.workflow_id
 where (w.status in ('MAX_RECOVERY_ATTEMPTS_EXCEEDED', 'DELAYED')
        or w.status = 'PENDING' and w.started_at_epoch_ms is null)
   and (s.reason <> 'discarded' or s.settled_at is null)
 order by since, workflow_id limit $1

-- name: waiting
-- Those of the workflows $1 that the journal shows to be waiting. The four conditions are:
--
--   - It is in a durable sleep, whose checkpoint ends in the future, or it has a checkpoint that
--     ended within its grace period. $4 holds those periods, in milliseconds.
--   - It waits for a message or an event. The SDK records the timeout as a sleep, and leaves the
--     step before it unrecorded until the wait ends.
--   - A child that it started is unfinished.
--   - A child that it enqueued is unfinished. $2 holds the parents and $3 the children.
select w.id from unnest($1::text[], $4::bigint[]) w (id, grace_ms)
 where exists (select from dbos.operation_outputs o
                where o.workflow_uuid = w.id and o.completed_at_epoch_ms
                      > floor(extract(epoch from clock_timestamp()) * 1000)::bigint - w.grace_ms)
    or exists (select from dbos.operation_outputs o
                where o.workflow_uuid = w.id and o.function_name = 'DBOS.sleep' and o.function_id > 0
                  and not exists (select from dbos.operation_outputs b
                                   where b.workflow_uuid = w.id and b.function_id = o.function_id - 1)
                  and not exists (select from dbos.operation_outputs a
                                   where a.workflow_uuid = w.id and a.function_id > o.function_id))
    or exists (select from dbos.operation_outputs o join dbos.workflow_status c on c.workflow_uuid = o.child_workflow_id
                where o.workflow_uuid = w.id and c.status in ('ENQUEUED', 'PENDING', 'DELAYED', 'SUSPENDED'))
    or exists (select from unnest($2::text[], $3::text[]) p (parent, child)
                      join dbos.workflow_status c on c.workflow_uuid = p.child
                where p.parent = w.id and c.status in ('ENQUEUED', 'PENDING', 'DELAYED', 'SUSPENDED'))

-- name: lockers
-- The sessions, other than Kesita's, that hold locks on a table ($1) or on its rows. Claims skip
-- locked rows, so these sessions never show up as blocking anybody.
select distinct l.pid, coalesce(a.usename::text, '') as login, coalesce(a.application_name, '') as program
  from pg_locks l join pg_stat_activity a on a.pid = l.pid
 where l.relation = $1::text::regclass and l.database = (
           select d.oid from pg_database d where d.datname = current_database())
   and l.granted and l.mode in ('RowShareLock', 'RowExclusiveLock', 'ShareLock', 'ShareRowExclusiveLock',
                                'ExclusiveLock', 'AccessExclusiveLock')
   and l.pid <> pg_backend_pid() and coalesce(a.application_name, '') not like 'kesita%'
 order by l.pid limit 5
